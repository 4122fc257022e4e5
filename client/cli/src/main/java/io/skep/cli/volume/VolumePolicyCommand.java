package io.skep.cli.volume;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.RouteCall;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.volume.VolumePolicyStatus;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import java.io.IOException;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep volume policy}: shows or sets whether volumes are pinned by default. */
@Command(
        name = "policy",
        description = {
            "Show or set the cluster's default for local named volumes.",
            "With \"pinned\", a volume with one writer keeps its task on the node that has the data. With \"docker\","
                    + " a rescheduled task starts with an empty volume. Volumes that are pinned stay pinned."
        },
        footer = "skep volume policy pinned",
        mixinStandardHelpOptions = true)
final class VolumePolicyCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(arity = "0..1", paramLabel = "POLICY", description = "pinned or docker")
    private @Nullable String policy;

    VolumePolicyCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        RouteCall<?, ?, VolumePolicyStatus> call = policy == null
                ? VolumeRoutes.POLICY.at()
                : VolumeRoutes.SET_POLICY.at().withBody(new VolumePolicyStatus.Change(policy));
        if (format.isJson()) {
            terminal.printJson(daemon.api().json(call));
            return CommandLine.ExitCode.OK;
        }
        VolumePolicyStatus response = daemon.api().call(call);

        terminal.out().println(JsonEnums.name(response.policy()));
        if (policy != null) {
            for (VolumePolicyStatus.Volume volume : response.volumes()) {
                String node = printable(volume.node());
                if (!node.isEmpty() && !volume.ambiguous()) {
                    terminal.out().println("Volume " + printable(volume.name()) + " is pinned to node " + node + ".");
                }
            }
        }
        ResponseText.printWarnings(terminal, response.warnings());
        return CommandLine.ExitCode.OK;
    }
}
