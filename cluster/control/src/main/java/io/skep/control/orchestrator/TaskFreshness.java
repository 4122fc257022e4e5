package io.skep.control.orchestrator;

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
     * Returns whether a task must be replaced to become what its service asks for.
     *
     * @param node the node of the task, or null if it has none: a change of nothing but the placement needs no
     *     replacement as long as that node fits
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
        // A placement that asks for nothing is as good as none.
        return !wanted.getPlacement().equals(task.getSpec().getPlacement())
                && (node == null || !Constraints.match(Constraints.of(wanted.getPlacement()), node));
    }

    /** Returns whether a task must be replaced, by the node that it has now. */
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
        // Before it is allocated a task has neither, and after its end they do not matter.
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

    /** Returns the spec that the service asks for, with the pull options of a task that has its image already. */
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
