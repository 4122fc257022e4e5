package io.skep.api.volume;

import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.TaskStates;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.Task;
import java.time.Duration;
import java.util.List;

/** Lets an import or export directly follow {@code docker service scale NAME=0}, which does not wait for the tasks. */
final class StoppingTasks {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private StoppingTasks() {}

    /**
     * Waits a while for the tasks that are shutting down and mount a volume or a host path. Reads all tasks once.
     *
     * @param path empty for none
     * @return the latest state
     */
    static ClusterState await(ClusterAccess cluster, String volume, String path) throws InterruptedException {
        ClusterState state = cluster.read();
        List<String> ids = state.tasks().values().stream()
                .filter(task -> !TaskStates.isDesired(task) && isRunning(state, task) && mounts(task, volume, path))
                .map(Task::getId)
                .toList();
        return ids.isEmpty()
                ? state
                : cluster.awaitLocalState(
                        each -> ids.stream()
                                .map(each.tasks()::get)
                                .noneMatch(task -> task != null && isRunning(each, task)),
                        TIMEOUT);
    }

    private static boolean isRunning(ClusterState state, Task task) {
        return !task.getNodeId().isEmpty() && !TaskStates.isStopped(state, task);
    }

    private static boolean mounts(Task task, String volume, String path) {
        return NamedMount.of(task).stream().anyMatch(mount -> mount.name().equals(volume))
                || (!path.isEmpty()
                        && task.getSpec().getContainer().getMountsList().stream()
                                .anyMatch(mount -> mount.getSource().startsWith("/")
                                        && MountLabels.normalized(mount.getSource())
                                                .equals(MountLabels.normalized(path))));
    }
}
