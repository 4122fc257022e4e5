package io.skep.api.backend;

import io.skep.apitypes.ApiException;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.status.explain.Explainer;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Resolves a container reference to a task on any node, using the cluster state. */
public final class TaskContainers {
    private TaskContainers() {}

    /**
     * The container of a task.
     *
     * @param id the container ID, which is known once the container has started
     */
    public record TaskContainer(Task task, Node node, String id) {}

    /**
     * Resolves a container reference.
     *
     * <p>A task ID does not match, because {@code docker inspect} must resolve it to the task.
     *
     * @param reference a container's ID, ID prefix or name, or a task name without its ID, such as {@code web.2}
     * @return null if no task has such a container
     * @throws ApiException 400 if the prefix is ambiguous, 404 if the task has no container yet
     */
    public static @Nullable TaskContainer find(ClusterState state, String reference) {
        String name = reference.startsWith("/") ? reference.substring(1) : reference;
        if (name.isEmpty()) {
            return null;
        }
        List<Task> byId = state.tasks().values().stream()
                .filter(task -> idOf(task).startsWith(name))
                .toList();
        if (byId.size() > 1) {
            throw new ApiException(400, "multiple IDs found with provided prefix: " + reference);
        }
        Task task = byId.isEmpty() ? byName(state, name) : byId.getFirst();
        if (task == null) {
            return null;
        }
        Node node = state.nodes().get(task.getNodeId());
        if (node != null
                && idOf(task).isEmpty()
                && NodeCapabilities.isSkep(node)
                && task.getStatus().getState() == TaskState.STARTING) {
            // Until its health check passes, a running container is known only by its name.
            return new TaskContainer(task, node, ObjectLookup.taskName(state, task));
        }
        if (node == null || idOf(task).isEmpty()) {
            throw new ApiException(
                    404, "task " + name + " has no container yet; run \"skep why " + name + "\" for the reason");
        }
        return new TaskContainer(task, node, idOf(task));
    }

    private static String idOf(Task task) {
        return task.getStatus().getContainer().getContainerId();
    }

    private static @Nullable Task byName(ClusterState state, String name) {
        int dot = name.lastIndexOf('.');
        if (dot < 0) {
            return null;
        }
        Task task = state.tasks().get(name.substring(dot + 1));
        return task != null && ObjectLookup.taskName(state, task).equals(name)
                ? task
                : Explainer.newestTaskNamed(state, name);
    }
}
