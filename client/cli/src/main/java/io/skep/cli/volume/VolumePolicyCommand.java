package io.skep.cli.volume;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.ResponseText;
import io.skep.common.JsonView;
import java.io.IOException;
import java.util.Map;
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
    private static final String PATH = "/skep/volume-policy";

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
        JsonView response =
                policy == null ? daemon.api().get(PATH) : daemon.api().post(PATH, Map.of("Policy", policy));
        if (format.isJson()) {
            terminal.printJson(response);
            return CommandLine.ExitCode.OK;
        }

        terminal.out().println(JsonFields.text(response, "Policy"));
        if (policy != null) {
            for (JsonView volume : response.list("Volumes")) {
                String node = JsonFields.text(volume, "Node");
                if (!node.isEmpty() && !volume.flag("Ambiguous")) {
                    terminal.out()
                            .println("Volume " + JsonFields.text(volume, "Name") + " is pinned to node " + node + ".");
                }
            }
        }
        ResponseText.printWarnings(terminal, response);
        return CommandLine.ExitCode.OK;
    }
}
