package io.skep.control.deployment.isolation;

import io.skep.control.model.Constraints;
import io.skep.control.model.Lookups;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.PlatformMatcher;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Placement;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Finds the reasons why a stack cannot be isolated. */
public final class IsolationCheck {
    /** Each task receives the addresses of all others. */
    static final int TASKS_MAX = 500;

    private final ClusterState state;
    private final List<String> members;
    private final Set<String> obstacles = new LinkedHashSet<>();

    private IsolationCheck(ClusterState state, List<String> members) {
        this.state = state;
        this.members = members;
    }

    /**
     * Returns each cause with its fix. The current specs count too, because a restore starts them in isolation.
     *
     * @param updated the stack's specs after the update, with their host options resolved
     */
    public static List<String> obstacles(ClusterState state, String stack, Collection<ServiceSpec> updated) {
        List<ServiceSpec> current = StackUpdates.services(state, stack).stream()
                .map(Service::getSpec)
                .toList();
        IsolationCheck check = new IsolationCheck(
                state,
                Stream.concat(current.stream(), updated.stream())
                        .map(spec -> spec.getAnnotations().getName())
                        .toList());
        check.checkVersion(current);
        check.checkVersion(updated);
        return List.copyOf(check.obstacles);
    }

    private void checkVersion(Collection<ServiceSpec> specs) {
        long tasks = 0;
        for (ServiceSpec spec : specs) {
            List<Node> nodes = eligibleNodes(spec.getTask().getPlacement());
            checkNamespace(spec);
            checkNodes(spec, nodes);
            tasks += isGlobal(spec)
                    ? nodes.size()
                    : spec.getReplicated().getReplicas()
                            + spec.getReplicatedJob().getMaxConcurrent();
        }
        if (tasks > TASKS_MAX) {
            obstacles.add("the stack has more than " + TASKS_MAX + " tasks, which is the limit for isolation; "
                    + "move services without data to another stack");
        }
    }

    private void checkNamespace(ServiceSpec spec) {
        String name = spec.getAnnotations().getName();
        if (Lookups.networksOf(spec).stream()
                .map(config -> Lookups.network(state, config.getTarget()))
                .anyMatch(network -> network != null
                        && network.getSpec().getAnnotations().getName().equals("host"))) {
            obstacles.add("service " + name + " uses the host's network, where it cannot be isolated; "
                    + "publish its ports instead, or use a macvlan network");
        }
        Stream.concat(
                        Stream.of(NetworkModes.providerName(spec.getTask())),
                        state.companionsOf(name).stream().map(DisplayFormat::serviceName))
                .filter(other -> !other.isEmpty() && members.stream().noneMatch(other::equalsIgnoreCase))
                .forEach(other -> obstacles.add("service " + name + " shares a network namespace with " + other
                        + ", and cannot be isolated from it; put both in one stack"));
    }

    private void checkNodes(ServiceSpec spec, List<Node> eligible) {
        List<String> unsupported = eligible.stream()
                .filter(node -> !NodeCapabilities.isSkep(node))
                .map(node -> node.getDescription().getHostname())
                .sorted()
                .toList();
        int supported = eligible.size() - unsupported.size();
        long perNode = spec.getTask().getPlacement().getMaxReplicas();
        boolean needsMore = isGlobal(spec)
                || supported == 0
                || (perNode > 0 && supported * perNode < spec.getReplicated().getReplicas());
        if (needsMore && eligible.stream().anyMatch(NodeCapabilities::isWindows)) {
            obstacles.add(
                    "service " + spec.getAnnotations().getName()
                            + " needs a Windows node, which cannot isolate tasks; move it to a stack without safe updates, or constrain it to node.platform.os==linux");
        } else if (needsMore && !unsupported.isEmpty()) {
            obstacles.add("service " + spec.getAnnotations().getName() + " needs node " + unsupported.getFirst()
                    + ", which cannot isolate tasks; install Skep there, or change the service's placement");
        }
    }

    private List<Node> eligibleNodes(Placement placement) {
        var constraints = Constraints.of(placement);
        return state.nodes().values().stream()
                .filter(node -> !TaskStates.evictsTasks(node)
                        && Nodes.withoutExecutor(node).isEmpty()
                        && Constraints.match(constraints, node)
                        && PlatformMatcher.match(
                                placement.getPlatformsList(),
                                node.getDescription().getPlatform()))
                .toList();
    }

    private static boolean isGlobal(ServiceSpec spec) {
        return spec.hasGlobal() || spec.hasGlobalJob();
    }
}
