package io.skep.control.model;

import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Queries about network modes and fixed addresses.
 *
 * <p>A <i>companion</i> is a service or task that joins the network namespace of another one, its <i>provider</i>.
 */
public final class NetworkModes {

    private NetworkModes() {}

    /** Returns the name of the provider, or the empty string if the spec is not a companion's. */
    public static String providerName(TaskSpec spec) {
        return spec.getContainer().getHostOptions().getNetworkService();
    }

    public static boolean isCompanion(TaskSpec spec) {
        return !providerName(spec).isEmpty();
    }

    /** Returns the provider of a companion, or null if it does not exist. */
    public static @Nullable Service provider(ClusterState state, TaskSpec spec) {
        return isCompanion(spec) ? state.services().byName(providerName(spec)) : null;
    }

    /** Returns whether a task is a companion or a provider. */
    public static boolean sharesNamespace(ClusterState state, Task task) {
        return isCompanion(task.getSpec())
                || !state.companionsOf(task.getServiceAnnotations().getName()).isEmpty();
    }

    public static boolean hasFixedAddress(TaskSpec spec) {
        return spec.getContainer().getHostOptions().getFixedAddressesCount() > 0;
    }

    /**
     * Returns whether a task must stop before its replacement starts. Two tasks cannot have one address, two companions
     * would listen on the same ports, and a new provider would serve without its companions.
     */
    public static boolean requiresStopFirst(ClusterState state, Service service) {
        TaskSpec spec = service.getSpec().getTask();
        return isCompanion(spec)
                || hasFixedAddress(spec)
                || !state.companionsOf(DisplayFormat.serviceName(service)).isEmpty();
    }

    /** Returns whether a task is on a node, and has neither terminated nor been told to stop. */
    public static boolean isLive(Task task) {
        return TaskStates.isDesired(task)
                && !TaskStates.isTerminal(task)
                && task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE;
    }

    /** Returns the newest live task of a service on a node, or null. */
    public static @Nullable Task liveTaskOn(ClusterState state, Service service, String nodeId) {
        return state.tasksOfNode(nodeId).stream()
                .filter(task -> task.getServiceId().equals(service.getId()) && isLive(task))
                .max(NetworkGroups.OLDEST_FIRST)
                .orElse(null);
    }

    /** Returns the task that created the namespace which a task is in. */
    public static Task namespaceOwner(ClusterState state, Task task) {
        // A task can only join one that was assigned before it, so there is no cycle.
        Task owner = task;
        for (Task next = task; next != null; next = state.tasks().get(owner.getNetworkTaskId())) {
            owner = next;
        }
        return owner;
    }

    /** Returns an assigned task and the live tasks that are in the same network namespace. */
    public static List<Task> inNamespace(ClusterState state, Task task) {
        if (!sharesNamespace(state, task)) {
            return List.of(task);
        }
        String ownerId = namespaceOwner(state, task).getId();
        return state.tasksOfNode(task.getNodeId()).stream()
                .filter(other -> other.getId().equals(task.getId())
                        || (isLive(other)
                                && namespaceOwner(state, other).getId().equals(ownerId)))
                .toList();
    }
}
