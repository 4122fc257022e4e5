package io.skep.control.service.rotation;

import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.Service;
import io.skep.wire.Task;

/** The progress of one service in a rotation. */
public enum RotationProgress {
    UPDATING,
    UPDATED,
    FAILED;

    /** Returns the progress of a service towards a version. */
    public static RotationProgress of(ClusterState state, Service service, DataVersion version) {
        if (version.otherVersionIn(state, service.getSpec().getTask()) != null) {
            return FAILED;
        }
        if (TaskStates.isJob(service) || !version.isUsedBy(service.getSpec().getTask())) {
            return UPDATED;
        }
        return switch (service.getUpdateStatus().getState()) {
            case PAUSED, ROLLBACK_PAUSED -> FAILED;
            case UPDATING, ROLLBACK_STARTED -> UPDATING;
            case COMPLETED, ROLLBACK_COMPLETED -> UPDATED;
            // The updater has not had its turn yet, or has found no task to replace.
            case UNKNOWN, UNRECOGNIZED ->
                state.tasksOfService(service.getId()).stream()
                                .anyMatch(task -> awaitsUpdate(state, service, task, version))
                        ? UPDATING
                        : UPDATED;
        };
    }

    private static boolean awaitsUpdate(ClusterState state, Service service, Task task, DataVersion version) {
        Node node = state.nodes().get(task.getNodeId());
        // The task of a global service is not replaced while its node is paused.
        boolean replaceable = !TaskStates.isGlobal(service)
                || (node != null && node.getSpec().getAvailability() == NodeSpec.Availability.ACTIVE);
        return replaceable && TaskStates.isDesired(task) && version.otherVersionIn(state, task.getSpec()) != null;
    }
}
