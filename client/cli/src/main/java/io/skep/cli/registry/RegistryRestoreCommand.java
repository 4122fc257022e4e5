package io.skep.cli.registry;

import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.RestoredSnapshot;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.TimeConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import java.io.IOException;
import java.time.Instant;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep registry restore}: loads the content of the registry's images from a backup. */
@Command(
        name = "restore",
        description = "Load the images that the registry lists, but has lost, from the backup repository.",
        footer = "skep registry restore --at 36h",
        mixinStandardHelpOptions = true)
public final class RegistryRestoreCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(names = "--at", paramLabel = "TIME", converter = TimeConverter.class, description = TimeConverter.HELP)
    private @Nullable Instant at;

    RegistryRestoreCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        RestoredSnapshot response = daemon.api()
                .call(BackupRoutes.RESTORE_REGISTRY
                        .at()
                        .withBody(new RestoredSnapshot.Request(at == null ? "" : at.toString())));
        terminal.out()
                .println("Restored the registry's images from "
                        + ResponseText.describeSnapshot(response.snapshot(), response.time()) + ".");
        ResponseText.printWarnings(terminal, response.warnings());
        return CommandLine.ExitCode.OK;
    }
}
