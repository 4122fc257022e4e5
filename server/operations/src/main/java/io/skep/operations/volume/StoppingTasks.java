package io.skep.operations.volume;

import io.skep.control.data.DataUsers;
import io.skep.control.model.TaskStates;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.Task;
import java.time.Duration;
import java.util.List;

/** Lets an import or export directly follow {@code docker service scale NAME=0}, which does not wait for the tasks. */
public final class StoppingTasks {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private StoppingTasks() {}

    /**
     * Waits a while for the tasks that are shutting down and mount a volume or a host path. Reads all tasks once.
     *
     * @param path empty for none
     * @return the latest state
     */
    public static ClusterState await(ClusterAccess cluster, String volume, String path) throws InterruptedException {
        ClusterState state = cluster.read();
        List<String> ids = DataUsers.stoppingTasks(state, volume, path).stream()
                .map(Task::getId)
                .toList();
        return ids.isEmpty()
                ? state
                : cluster.awaitLocalState(
                        each -> ids.stream()
                                .map(each.tasks()::get)
                                .allMatch(task -> task == null || TaskStates.isStopped(each, task)),
                        TIMEOUT);
    }
}
