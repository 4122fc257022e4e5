package io.skep.control.service.job;

import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;

/**
 * Decides whether a service's version has already passed the jobs that it waits for. A later run of such a job prepares
 * the next version, so it must not keep this one from being restarted, moved or rolled back to.
 */
public final class EarlierStart {
    private EarlierStart() {}

    /**
     * Returns whether the service's version has started before.
     *
     * @param label the key of the dependency label, which must have had the same value on the earlier task
     */
    public static boolean exists(ClusterState state, Service service, String label) {
        if (TaskStates.isJob(service)) {
            return false;
        }
        return switch (service.getUpdateStatus().getState()) {
            // The tasks of the version may have left the task history.
            case ROLLBACK_STARTED, ROLLBACK_PAUSED, ROLLBACK_COMPLETED -> true;
            default -> hasReleasedTask(state, service, label);
        };
    }

    private static boolean hasReleasedTask(ClusterState state, Service service, String label) {
        String dependencies = service.getSpec().getAnnotations().getLabelsOrDefault(label, "");
        TaskSpec version = version(service.getSpec().getTask());
        return state.tasksOfService(service.getId()).stream()
                .filter(EarlierStart::wasAssigned)
                .anyMatch(
                        task -> dependencies.equals(task.getServiceAnnotations().getLabelsOrDefault(label, ""))
                                && version.equals(version(task.getSpec())));
    }

    private static boolean wasAssigned(Task task) {
        return !task.getHeld()
                && !task.getNodeId().isEmpty()
                && task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE;
    }

    /** Leaves out the fields that only restart or move a task. */
    private static TaskSpec version(TaskSpec spec) {
        TaskSpec.Builder version = spec.toBuilder().clearForceUpdate().clearPlacement();
        version.getContainerBuilder().clearPullOptions();
        return version.build();
    }
}
