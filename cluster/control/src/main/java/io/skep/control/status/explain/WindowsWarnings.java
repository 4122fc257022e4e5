package io.skep.control.status.explain;

import io.skep.control.access.RegistryAddresses;
import io.skep.control.model.Constraint;
import io.skep.control.model.Constraints;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.PlatformMatcher;
import io.skep.control.model.WindowsLimit;
import io.skep.store.ClusterState;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.NetworkSpec;
import io.skep.wire.Node;
import io.skep.wire.Placement;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Tells the client that deploys a service for Windows nodes what will not work there. */
public final class WindowsWarnings {
    static final String NO_REGISTRY =
            "Windows nodes do not have the cluster registry at localhost; name the image MANAGER:2376/NAME and give their Docker Engine a client certificate, or use another registry";

    private WindowsWarnings() {}

    public static List<String> of(ClusterState state, ServiceSpec spec) {
        TaskSpec task = spec.getTask();
        if (!runsOnlyOnWindows(state, task.getPlacement())) {
            return List.of();
        }
        List<NetworkSpec> networks = Stream.concat(
                        Lookups.networksOf(spec).stream()
                                .flatMap(config -> Stream.ofNullable(Lookups.network(state, config.getTarget()))),
                        Stream.ofNullable(Lookups.needsIngress(spec) ? Lookups.ingress(state) : null))
                .map(Network::getSpec)
                .toList();
        List<String> warnings = new ArrayList<>();
        WindowsLimit.of(task, networks)
                .forEach(limit -> warnings.add("no task will start, because " + limit.reason() + "; " + limit.fix()));
        if (networks.stream().anyMatch(NetworkSpec::getIpv6Enabled)) {
            warnings.add("Windows containers have no IPv6; use networks without it");
        }
        if (pullsFromLoopback(task)) {
            warnings.add(NO_REGISTRY);
        }
        for (Mount mount : task.getContainer().getMountsList()) {
            String fix = fix(mount);
            if (!fix.isEmpty()) {
                warnings.add("Windows rejects the mount at " + mount.getTarget() + "; " + fix);
            }
        }
        return warnings;
    }

    /** Returns the empty string for a mount that needs none. */
    private static String fix(Mount mount) {
        if (mount.getType() == Mount.Type.NPIPE) {
            return mount.getReadonly() ? "a named pipe cannot be read-only" : "";
        }
        if (mount.getTarget().startsWith("/")) {
            return "use a path with a drive, such as C:\\data";
        }
        // With any option, the swarm agent also sets a propagation mode.
        return mount.hasBindOptions() ? "remove its bind options, such as create_host_path" : "";
    }

    static boolean pullsFromLoopback(TaskSpec task) {
        String image = task.getContainer().getImage();
        int slash = image.indexOf('/');
        return slash > 0 && RegistryAddresses.isLoopback(image.substring(0, slash));
    }

    private static boolean runsOnlyOnWindows(ClusterState state, Placement placement) {
        List<Constraint> constraints = Constraints.of(placement);
        boolean found = false;
        for (Node node : state.nodes().values()) {
            if (Constraints.match(constraints, node)
                    && PlatformMatcher.match(
                            placement.getPlatformsList(), node.getDescription().getPlatform())) {
                if (!NodeCapabilities.isWindows(node)) {
                    return false;
                }
                found = true;
            }
        }
        return found || PlatformMatcher.requiresWindows(placement);
    }
}
