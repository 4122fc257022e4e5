package io.skep.cli.backup;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.JsonView;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep backup check}: verifies that the repository can be restored from. */
@Command(
        name = "check",
        description =
                "Verify the repository, read the next tenth of its data, and open the latest cluster state in it.",
        footer = "skep backup check",
        mixinStandardHelpOptions = true)
final class BackupCheckCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    BackupCheckCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView result = daemon.api().post(BackupCommand.PATH + "/check", Map.of());
        if (format.isJson()) {
            terminal.printJson(result);
            return CommandLine.ExitCode.OK;
        }

        terminal.out().println("The repository is consistent.");
        terminal.out()
                .println("Part " + JsonFields.text(result, "Part") + " of " + JsonFields.text(result, "Parts")
                        + " of its data is intact.");
        terminal.out().println("The cluster state in snapshot " + JsonFields.text(result, "Snapshot") + " opens.");
        return CommandLine.ExitCode.OK;
    }
}
