package io.skep.cli.backup;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.backup.BackupCheckReport;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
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

    @Mixin
    private RepositoryName name = new RepositoryName();

    BackupCheckCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        if (format.isJson()) {
            terminal.printJson(daemon.api().json(BackupRoutes.CHECK.at().withQuery(name.query())));
            return CommandLine.ExitCode.OK;
        }
        BackupCheckReport result = daemon.api().call(BackupRoutes.CHECK.at().withQuery(name.query()));

        terminal.out().println("The repository is consistent.");
        terminal.out().println("Part " + result.part() + " of " + result.parts() + " of its data is intact.");
        terminal.out().println("The cluster state in snapshot " + printable(result.snapshot()) + " opens.");
        if (name.status(daemon.api()).appendOnly()) {
            terminal.out().println("It is append-only: it has refused to delete a test snapshot.");
        }
        return CommandLine.ExitCode.OK;
    }
}
