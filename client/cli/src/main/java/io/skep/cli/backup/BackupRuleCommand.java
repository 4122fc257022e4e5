package io.skep.cli.backup;

import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.BackupRuleChange;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep backup include} and {@code exclude}: decide about data without a change to its Compose file. */
abstract class BackupRuleCommand implements Callable<Integer> {
    private final CommandContext terminal;
    private final BackupRuleChange.Choice choice;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "PATH", description = "An absolute host path, a volume, or VOLUME/PATH")
    private String source = "";

    @Option(names = "--node", paramLabel = "NODE", description = "The node that has it, if several might")
    private String node = "";

    @Option(names = "--reset", description = "Take an earlier decision back, so that the labels and the defaults apply")
    private boolean reset;

    private BackupRuleCommand(CommandContext terminal, BackupRuleChange.Choice choice) {
        this.terminal = terminal;
        this.choice = choice;
    }

    @Command(
            name = "include",
            description = "Back up a path that is left out, such as a library or a network share, or that no app uses.",
            footer = "skep backup include /srv/photos",
            mixinStandardHelpOptions = true)
    static final class Include extends BackupRuleCommand {
        Include(CommandContext terminal) {
            super(terminal, BackupRuleChange.Choice.INCLUDE);
        }
    }

    @Command(
            name = "exclude",
            description = "Leave a volume, a host path or a directory inside one out of the backups.",
            footer = {"skep backup exclude /srv/films", "skep backup exclude photos_data/thumbnails"},
            mixinStandardHelpOptions = true)
    static final class Exclude extends BackupRuleCommand {
        Exclude(CommandContext terminal) {
            super(terminal, BackupRuleChange.Choice.EXCLUDE);
        }
    }

    @Override
    public Integer call() throws IOException {
        daemon.api()
                .call(BackupRoutes.SET_RULE
                        .at()
                        .withBody(
                                new BackupRuleChange(source, node, reset ? BackupRuleChange.Choice.DEFAULT : choice)));
        terminal.out()
                .println(
                        reset
                                ? "The labels and the defaults decide about " + JsonFields.printable(source) + " again."
                                : "From the next run on, the backups "
                                        + (choice == BackupRuleChange.Choice.INCLUDE ? "include " : "leave out ")
                                        + JsonFields.printable(source) + ".");
        return CommandLine.ExitCode.OK;
    }
}
