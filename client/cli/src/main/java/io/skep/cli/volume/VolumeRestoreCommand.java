package io.skep.cli.volume;

import io.netty.handler.codec.http.QueryStringEncoder;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.TimeConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.ResponseText;
import io.skep.common.JsonView;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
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
            "Data that the node had before is kept as the volume NAME.replaced-TIME, or beside a bind's source.",
            VolumeTasks.HELP
        },
        footer = "skep volume restore shop_data --at 2026-03-01 --to elm",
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

    @Option(
            names = "--cluster",
            paramLabel = "ID",
            description = "The cluster that made the backup (default: this one)")
    private String cluster = "";

    VolumeRestoreCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        warnAboutTarget();
        JsonView response = daemon.api()
                .post(
                        VolumeCommand.path(name) + "/restore",
                        Map.of("Node", node, "At", at == null ? "" : at.toString(), "Cluster", cluster));
        terminal.out()
                .println("Restored volume " + name + " on node " + JsonFields.text(response, "Node") + " from "
                        + ResponseText.describeSnapshot(response) + ".");
        VolumeTasks.awaitOrWarn(terminal, daemon, List.of(name));
        return CommandLine.ExitCode.OK;
    }

    private void warnAboutTarget() throws IOException {
        if (node.isEmpty()) {
            return;
        }
        QueryStringEncoder request = new QueryStringEncoder(VolumeCommand.path(name) + "/restore");
        request.addParam("node", node);
        try {
            ResponseText.printWarnings(terminal, daemon.api().get(request.toString()));
            terminal.err().flush();
        } catch (IOException _) {
            // Skep 0.2 has no preview, and the restore itself reports any other cause.
        }
    }
}
