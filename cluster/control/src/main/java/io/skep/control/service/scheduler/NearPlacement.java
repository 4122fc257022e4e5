package io.skep.control.service.scheduler;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.NodeSelection;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Constraint;
import io.skep.control.model.Constraints;
import io.skep.control.model.NearGroups;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Narrows the nodes for a task to that of its {@link NearGroups group}. This is a preference: a task that cannot run
 * there runs elsewhere.
 *
 * <p>Each of these rules applies if it leaves a node: the anchor's node, a node with the group's pinned volumes, a node
 * of another member, one of its own service, the group's constraints, a node with pinned volumes of the stack. The last
 * two serve the first task of a new stack, whose other services may not exist yet.
 */
final class NearPlacement {
    private final ClusterState state;
    private final Task task;
    private final List<Service> members;

    NearPlacement(ClusterState state, Task task, List<Service> members) {
        this.state = state;
        this.task = task;
        this.members = members;
    }

    /** Selects among the nodes that could run the task. */
    NodeSelection select(List<String> candidateIds) {
        Service own = state.services().get(task.getServiceId());
        if (own == null) {
            return NodeSelection.ANY;
        }
        List<Service> others = members.stream()
                .filter(member -> !member.getId().equals(own.getId()) && !TaskStates.isGlobal(member))
                .toList();
        Set<String> withOthers = nodesOf(others.stream());
        Set<String> withContainer = NearGroups.containerNodes(state, own);
        if (Stream.concat(withContainer.stream(), withOthers.stream())
                .anyMatch(nodeId -> !candidateIds.contains(nodeId) && isAboutToBeFree(nodeId))) {
            return NodeSelection.none(new VolumeObstacle(
                    WaitingReason.PREVIOUS_TASK,
                    "waiting for the previous task to stop, to run near the same services",
                    List.of()));
        }
        String anchor = NearGroups.anchorName(own);
        String stack = StackUpdates.stackOf(own);
        List<Constraint> constraints = NearGroups.constraints(own.getSpec());
        List<Predicate<String>> rules = List.of(
                withContainer::contains,
                nodesOf(others.stream()
                        .filter(other -> DisplayFormat.serviceName(other).equalsIgnoreCase(anchor)))::contains,
                owners(others.stream().flatMap(this::volumesOf))::contains,
                withOthers::contains,
                nodesOf(Stream.of(own))::contains,
                nodeId -> matches(constraints, nodeId),
                owners(state.volumes().values().stream()
                        .filter(volume -> volume.getStack().equals(stack)))::contains);
        List<String> chosen = candidateIds;
        for (Predicate<String> rule : rules) {
            List<String> preferred = chosen.stream().filter(rule).toList();
            chosen = preferred.isEmpty() ? chosen : preferred;
        }
        return NodeSelection.of(chosen);
    }

    /**
     * Names each member that the task would run apart from on a node.
     *
     * @param moving the IDs of the services that move with it
     */
    Stream<String> separations(Set<String> moving, String nodeId) {
        Service own = state.services().get(task.getServiceId());
        if (own != null && !NearGroups.containerNodes(state, own).isEmpty()) {
            return NearGroups.containerNodes(state, own).contains(nodeId)
                    ? Stream.empty()
                    : Stream.of("service " + DisplayFormat.serviceName(own) + " will run apart from container "
                            + NearGroups.anchorName(own) + " (" + SkepLabel.NEAR.key() + ")");
        }
        return members.stream()
                .filter(member -> !moving.contains(member.getId()) && !TaskStates.isGlobal(member))
                .filter(member -> {
                    Set<String> nodes = futureNodes(member);
                    return !nodes.isEmpty() && !nodes.contains(nodeId);
                })
                .map(member -> "service " + task.getServiceAnnotations().getName() + " will run apart from service "
                        + DisplayFormat.serviceName(member) + " (" + SkepLabel.NEAR.key() + ")");
    }

    /** Returns the available nodes on which a member runs, or will run after a move or a failover. */
    private Set<String> futureNodes(Service member) {
        Set<String> nodes = new HashSet<>(nodesOf(Stream.of(member)));
        nodes.addAll(owners(volumesOf(member)));
        volumesOf(member)
                .filter(volume -> volume.getNodeId().equals(task.getNodeId()))
                .forEach(volume -> nodes.add(Replicas.pair(volume).getStandbyId()));
        nodes.removeIf(id -> !Nodes.isAvailable(state.nodes().get(id)));
        return nodes;
    }

    private Stream<VolumeRecord> volumesOf(Service service) {
        return NamedMount.of(service, 1).stream()
                .flatMap(mount -> Stream.ofNullable(state.volumes().get(mount.name())));
    }

    private boolean matches(List<Constraint> constraints, String nodeId) {
        Node node = state.nodes().get(nodeId);
        return node != null && Constraints.match(constraints, node);
    }

    private Set<String> nodesOf(Stream<Service> services) {
        return services.flatMap(service -> state.tasksOfService(service.getId()).stream())
                .filter(other -> TaskStates.isDesired(other) && !TaskStates.isStopped(state, other))
                .map(Task::getNodeId)
                .collect(Collectors.toSet());
    }

    private static Set<String> owners(Stream<VolumeRecord> volumes) {
        return volumes.filter(volume -> volume.getKind() == VolumeRecord.Kind.PINNED)
                .map(volume -> VolumeRecords.isMoving(volume) ? volume.getMove().getTargetId() : volume.getNodeId())
                .collect(Collectors.toSet());
    }

    /** The previous task may still hold a host port or memory there. */
    private boolean isAboutToBeFree(String nodeId) {
        return Nodes.isAvailable(state.nodes().get(nodeId))
                && state.tasksOfService(task.getServiceId()).stream()
                        .anyMatch(other -> other.getNodeId().equals(nodeId)
                                && !TaskStates.isDesired(other)
                                && !TaskStates.isStopped(state, other));
    }
}
