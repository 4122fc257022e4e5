package io.skep.simulation.invariants;

import io.skep.store.ClusterState;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.PortConfig;
import io.skep.wire.Resources;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a task which is still pending after convergence has a reason that still holds, so that no retry was
 * missed.
 */
public final class PendingTaskCheck {
    private final ClusterState state;
    private final Set<String> taken;

    /**
     * Creates a check of one state.
     *
     * @param taken all allocated addresses and published ports
     */
    public PendingTaskCheck(ClusterState state, Set<String> taken) {
        this.state = state;
        this.taken = taken;
    }

    /** Describes the problem if a task is pending without a valid reason; otherwise returns null. */
    @Nullable
    public String missing(Service service, Task task) {
        if (task.getStatus().getState() == TaskState.NEW) {
            return lacksAddress(service, task)
                    ? null
                    : "task " + task.getId() + " waits for addresses although some are free: "
                            + task.getStatus().getErr();
        }
        if (task.getHeld()) {
            return StartOrderRules.isBlocked(state, service, _ -> true)
                    ? null
                    : "task " + task.getId() + " is held although " + StartOrderRules.entries(service) + " are met: "
                            + task.getStatus().getErr();
        }
        for (Node node : state.nodes().values()) {
            if ((task.getNodeId().isEmpty() || task.getNodeId().equals(node.getId())) && canRun(state, node, task)) {
                return "task " + task.getId() + " is pending although " + node.getId() + " can take it: "
                        + task.getStatus().getErr();
            }
        }
        return null;
    }

    /** Uses the task's own networks, because it may predate an update that never reaches it. */
    private boolean lacksAddress(Service service, Task task) {
        List<String> asked = task.getSpec().getNetworksList().stream()
                .map(NetworkAttachmentConfig::getTarget)
                .toList();
        for (Network network : state.networks().values()) {
            boolean used = network.getSpec().getIngress() || asked.contains(network.getId());
            if (used && AddressRules.isFull(network, taken)) {
                return true;
            }
        }
        boolean networkIsGone = asked.stream().anyMatch(id -> state.networks().get(id) == null);
        return networkIsGone || AllocationRules.mayWait(state, service, taken);
    }

    /** Returns whether a node meets all requirements of a task. */
    static boolean canRun(ClusterState state, Node node, Task task) {
        if (node.getStatus().getState() != NodeStatus.State.READY
                || node.getSpec().getAvailability() != Availability.ACTIVE
                || node.getDescription().getConditionsCount() > 0
                || !TaskPredicates.fits(node, task.getSpec().getPlacement())
                || !VolumePredicates.allow(state, node.getId(), task)) {
            return false;
        }
        Resources asked = task.getSpec().getResources().getReservations();
        long nanoCpus = node.getDescription().getResources().getNanoCpus() - asked.getNanoCpus();
        long memoryBytes = node.getDescription().getResources().getMemoryBytes() - asked.getMemoryBytes();
        long ofService = 0;
        List<PortConfig> ports = hostPorts(task);
        for (Task other : state.tasksOfNode(node.getId())) {
            int reached = other.getStatus().getStateValue();
            if (reached < TaskState.ASSIGNED_VALUE || reached > TaskState.RUNNING_VALUE) {
                continue;
            }
            Resources used = other.getSpec().getResources().getReservations();
            nanoCpus -= used.getNanoCpus();
            memoryBytes -= used.getMemoryBytes();
            ofService += other.getServiceId().equals(task.getServiceId()) ? 1 : 0;
            if (hostPorts(other).stream()
                    .anyMatch(port -> ports.stream()
                            .anyMatch(mine -> mine.getPublishedPort() == port.getPublishedPort()
                                    && mine.getProtocol() == port.getProtocol()))) {
                return false;
            }
        }
        long limit = task.getSpec().getPlacement().getMaxReplicas();
        return nanoCpus >= 0 && memoryBytes >= 0 && (limit == 0 || ofService < limit);
    }

    private static List<PortConfig> hostPorts(Task task) {
        return task.getEndpoint().getPortsList().stream()
                .filter(port -> port.getPublishMode() == PortConfig.PublishMode.HOST && port.getPublishedPort() != 0)
                .toList();
    }
}
