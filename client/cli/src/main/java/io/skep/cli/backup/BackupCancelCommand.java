package io.skep.cli.backup;

import io.skep.apitypes.backup.BackupCancellation;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.volume.VolumeNames;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep backup cancel}: cancels running backups. */
@Command(
        name = "cancel",
        description = "End the running backups and checks, with their dump commands. Paused or stopped tasks continue.",
        footer = "skep backup cancel shop_data",
        mixinStandardHelpOptions = true)
final class BackupCancelCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(arity = "0..1", paramLabel = "VOLUME", description = "End only the backup of this volume")
    private String volume = "";

    BackupCancelCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        var _ = daemon.api()
                .call(BackupRoutes.CANCEL
                        .at()
                        .withBody(new BackupCancellation(
                                volume.isEmpty() ? "" : new VolumeNames(terminal, daemon.api()).resolve(volume))));
        terminal.out()
                .println(
                        volume.isEmpty()
                                ? "Cancelled any running backups."
                                : "Cancelled the backup of volume " + volume + ".");
        return CommandLine.ExitCode.OK;
    }
}
