package io.skep.cli.volume;

import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.EngineException;
import io.skep.common.HostIdentity;
import io.skep.common.json.JsonView;
import io.skep.common.template.Template;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep volume inspect}: prints a volume's record and copies. */
@Command(
        name = "inspect",
        description = "Show a volume's owner, mount point, generation, copies, services and last backup as JSON.",
        footer = "skep volume inspect shop_data",
        mixinStandardHelpOptions = true)
final class VolumeInspectCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Option(
            names = {"-f", "--format"},
            paramLabel = "FORMAT",
            description = "Output format: json, or a Go template such as '{{.Mountpoint}}' (default: json)")
    private String format = "json";

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(
            arity = "1..*",
            paramLabel = "NAME",
            description = "Volume name or host path; each is printed on one line")
    private List<String> names = List.of();

    VolumeInspectCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        boolean json = format.equalsIgnoreCase("json");
        if (!json && !format.contains("{{")) {
            throw new ParameterException(
                    spec.commandLine(), "invalid --format \"" + format + "\": expected json or a template");
        }
        for (String name : names) {
            JsonView volume = daemon.api()
                    .json(VolumeRoutes.INSPECT
                            .at(new VolumeNames(terminal, daemon.api()).resolve(name))
                            .withQuery(new VolumeDetails.Query(json || format.contains("Size"))));
            if (json) {
                terminal.printJson(volume);
            } else {
                print(volume);
            }
        }
        return CommandLine.ExitCode.OK;
    }

    private void print(JsonView volume) throws IOException {
        if (format.contains("Mountpoint")) {
            // A script would go on with an empty path.
            if (volume.text("Mountpoint").isEmpty()) {
                throw new IOException("the mount point of volume " + volume.text("Name")
                        + " is unknown: it needs one copy, on a running Skep node; see \"skep volume ls\"");
            } else if (!List.of("", HostIdentity.hostname()).contains(volume.text("Node"))) {
                terminal.err().println("WARNING: this is a path on node " + volume.text("Node"));
            }
        }
        Map<String, Object> fields = new TreeMap<>(Map.of("Labels", Map.of(), "Options", Map.of(), "Scope", "local"));
        volume.fields().forEach((key, value) -> {
            if (value != null) {
                fields.put(key, value);
            }
        });
        try {
            terminal.out()
                    .println(Template.expand(
                            format, fields, Map.of("json", values -> JsonText.compact(values.getFirst()))));
        } catch (EngineException e) {
            throw new IOException("invalid --format: " + e.text(), e);
        }
    }
}
