package io.skep.agent.task;

import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.wire.Task;
import io.skep.wire.TaskStatus;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** An in-memory task store, for nodes that run no real containers. */
public final class MemoryTaskStore implements TaskStore {
    private final Map<String, Task> tasks = new LinkedHashMap<>();
    private @Nullable ClusterNetworkConfig networking;

    @Override
    public List<Task> load() {
        return List.copyOf(tasks.values());
    }

    @Override
    public void put(Task task) {
        tasks.put(task.getId(), task);
    }

    @Override
    public void putStatus(String taskId, TaskStatus status) {
        tasks.computeIfPresent(
                taskId, (id, task) -> task.toBuilder().setStatus(status).build());
    }

    @Override
    public void remove(String taskId) {
        tasks.remove(taskId);
    }

    @Override
    public @Nullable ClusterNetworkConfig networkConfig() {
        return networking;
    }

    @Override
    public void putNetworkConfig(ClusterNetworkConfig next) {
        networking = next;
    }
}
