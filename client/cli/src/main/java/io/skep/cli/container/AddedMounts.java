package io.skep.cli.container;

import io.skep.cli.command.CommandContext;
import io.skep.compose.deploy.CommandSites;
import io.skep.compose.deploy.RunSpec;
import io.skep.compose.deploy.StackApi;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** The mounts of {@code run --volume}. A host path is one of this computer if that is a node. */
public final class AddedMounts {
    private final RunSpec options;

    /** Empty if the command may run anywhere. */
    private final String nodeId;

    AddedMounts(CommandContext context, StackApi api, List<String> volumes) throws IOException {
        this.options = RunSpec.ofOptions(volumes, List.of(), context.environment());
        List<String> paths = options.sources("bind");
        Path here = Path.of("").toAbsolutePath();
        this.nodeId = paths.isEmpty() ? "" : CommandSites.nodeWith(api, here.toString());
        for (String path : nodeId.isEmpty() ? paths : List.<String>of()) {
            // $PWD may lead here through a symbolic link.
            boolean personal = volumes.stream().noneMatch(given -> given.startsWith(path))
                    || Stream.of(
                                    here.toString(),
                                    context.environment().get("PWD"),
                                    context.environment().get("HOME"))
                            .anyMatch(base -> base != null
                                    && base.length() > 1
                                    && Path.of(path).startsWith(base));
            if (personal) {
                throw new IOException("--volume: " + path
                        + " is on this computer, which is not a node; run the command on a node, or " + alternatives());
            }
            context.err()
                    .println("WARNING: " + path + " is a path of the node that runs the command, not of this computer");
        }
    }

    /** Returns the names of the volumes, as given. */
    public List<String> volumes() {
        return options.sources("volume");
    }

    /** See {@link RunSpec#withMounts}. */
    public RunSpec addTo(RunSpec spec, UnaryOperator<String> names, List<RunSpec> users) {
        RunSpec mounted = spec.withMounts(options, names, users);
        return nodeId.isEmpty() ? mounted : mounted.onNode(nodeId);
    }

    boolean needsThisNode() {
        return !nodeId.isEmpty();
    }

    static String alternatives() {
        return "pipe the files through the command's standard input or output, or use skep volume export or skep volume import";
    }
}
