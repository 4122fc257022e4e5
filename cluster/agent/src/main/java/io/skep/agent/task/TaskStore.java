package io.skep.agent.task;

import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.wire.Task;
import io.skep.wire.TaskStatus;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Persists the tasks and network configuration of a node across agent restarts. Called on the agent's serial executor.
 * A failed write is logged, and the agent continues.
 */
public interface TaskStore {
    /** Returns all tasks with their latest status, in insertion order. */
    List<Task> load();

    /** Stores or replaces a task and its status. */
    void put(Task task);

    /** Updates the status of a stored task. */
    void putStatus(String taskId, TaskStatus status);

    /** Deletes a task. */
    void remove(String taskId);

    /** Returns the stored cluster network configuration, or null if there is none. */
    @Nullable
    ClusterNetworkConfig networkConfig();

    /** Replaces the stored cluster network configuration. */
    void putNetworkConfig(ClusterNetworkConfig networking);
}
