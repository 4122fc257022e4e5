package io.skep.cli;

import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import java.io.IOException;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep volume restore}: replaces a volume's data with a backup. */
@Command(
        name = "restore",
        description = {
            "Restore a volume from the backup repository, and restart its tasks on that data.",
            "Data that the node had before is kept as the volume NAME.replaced-TIME."
        },
        mixinStandardHelpOptions = true)
final class VolumeRestoreCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", description = "Volume name")
    private String name = "";

    @Option(names = "--at", paramLabel = "TIME", converter = TimeConverter.class, description = TimeConverter.HELP)
    private @Nullable Instant at;

    @Option(names = "--to", paramLabel = "NODE", description = "Node that gets the volume (default: its owner)")
    private String node = "";

    VolumeRestoreCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Map<?, ?> response = daemon.post(
                VolumeCommand.path(name) + "/restore", Map.of("Node", node, "At", at == null ? "" : at.toString()));
        terminal.out()
                .println("Restored volume " + name + " on node " + JsonFields.text(response, "Node") + " from "
                        + BackupCommand.describeSnapshot(response) + ".");
        return CommandLine.ExitCode.OK;
    }
}
