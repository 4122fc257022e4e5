package io.skep.control.service.orchestrator;

import io.skep.control.model.Constraints;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Endpoint;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Decides whether a task is up to date with its service or must be replaced. */
public final class TaskFreshness {
    private TaskFreshness() {}

    /**
     * Returns whether a task must be replaced to match its service's spec.
     *
     * @param node the task's node, or null if it has none. If only the placement has changed and this node satisfies
     *     it, the task is not dirty
     */
    public static boolean isDirty(Service service, Task task, @Nullable Node node) {
        if (servesElsewhere(service, task)) {
            return true;
        }
        // A task keeps its version when it adopts other constraints, and a rollback may return to that version.
        if (service.hasSpecVersion()
                && task.hasSpecVersion()
                && service.getSpecVersion().equals(task.getSpecVersion())
                && service.getSpec()
                        .getTask()
                        .getPlacement()
                        .equals(task.getSpec().getPlacement())) {
            return false;
        }
        if (task.hasEndpoint()
                && !service.getSpec().getEndpoint().equals(task.getEndpoint().getSpec())) {
            return true;
        }
        TaskSpec wanted = wanted(service, task);
        if (wanted.equals(task.getSpec())) {
            return false;
        }
        TaskSpec.Builder elsewhere = wanted.toBuilder().clearPlacement();
        if (task.getSpec().hasPlacement()) {
            elsewhere.setPlacement(task.getSpec().getPlacement());
        }
        if (!elsewhere.build().equals(task.getSpec())) {
            return true;
        }
        // An empty placement equals an absent one.
        return !wanted.getPlacement().equals(task.getSpec().getPlacement())
                && (node == null || !Constraints.match(Constraints.of(wanted.getPlacement()), node));
    }

    /** Returns whether a task must be replaced, given its current node. */
    public static boolean isDirty(ClusterState state, Service service, Task task) {
        return isDirty(service, task, state.nodes().get(task.getNodeId()));
    }

    /**
     * Returns whether a task has other ports or virtual IPs than its service, whatever its spec version. That happens
     * after a rollback: another service took them in the meantime, or the task was allocated during the update.
     */
    private static boolean servesElsewhere(Service service, Task task) {
        Endpoint now = service.getEndpoint();
        Endpoint then = task.getEndpoint();
        // A task has no ports or virtual IPs before allocation, and they do not matter after it terminates.
        boolean holds = task.getStatus().getStateValue() >= TaskState.PENDING_VALUE && !TaskStates.isTerminal(task);
        if (!holds || !task.hasEndpoint()) {
            return false;
        }
        if (!service.getSpec().getEndpoint().equals(then.getSpec())) {
            return true;
        }
        if (now.equals(then) || !now.getSpec().equals(then.getSpec())) {
            return false;
        }
        // The service's VIPs are final for this task once they cover exactly the task's networks.
        Set<String> vipNetworks = vipNetworks(now);
        if (!vipNetworks.equals(vipNetworks(then)) && vipNetworks.equals(addressedNetworks(task))) {
            return true;
        }
        return !now.getPortsList().equals(then.getPortsList())
                || then.getVirtualIpsList().stream()
                        .anyMatch(old -> now.getVirtualIpsList().stream()
                                .anyMatch(address ->
                                        address.getNetworkId().equals(old.getNetworkId()) && !address.equals(old)));
    }

    /** Returns the service's task spec, but with the task's own pull options if it already has its image. */
    private static TaskSpec wanted(Service service, Task task) {
        TaskSpec wanted = service.getSpec().getTask();
        boolean hasImage = task.getStatus().getStateValue() >= TaskState.READY_VALUE
                && task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE
                && task.getDesiredStateValue() <= TaskState.RUNNING_VALUE;
        if (!hasImage || !wanted.hasContainer() || !task.getSpec().hasContainer()) {
            return wanted;
        }
        ContainerSpec running = task.getSpec().getContainer();
        if (running.getPullOptions().equals(wanted.getContainer().getPullOptions())
                && running.hasPullOptions() == wanted.getContainer().hasPullOptions()) {
            return wanted;
        }
        ContainerSpec.Builder container = wanted.getContainer().toBuilder().clearPullOptions();
        if (running.hasPullOptions()) {
            container.setPullOptions(running.getPullOptions());
        }
        return wanted.toBuilder().setContainer(container).build();
    }

    private static Set<String> vipNetworks(Endpoint endpoint) {
        return endpoint.getVirtualIpsList().stream()
                .map(Endpoint.VirtualIP::getNetworkId)
                .collect(Collectors.toSet());
    }

    private static Set<String> addressedNetworks(Task task) {
        return task.getNetworksList().stream()
                .filter(attachment -> attachment.getAddressesCount() > 0)
                .map(attachment -> attachment.getNetwork().getId())
                .collect(Collectors.toSet());
    }
}
