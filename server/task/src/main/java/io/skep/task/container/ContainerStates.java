package io.skep.task.container;

import io.skep.engine.container.Container;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import org.jspecify.annotations.Nullable;

/** Reads a container's state as its task sees it. */
public final class ContainerStates {
    private ContainerStates() {}

    /** Returns whether the task goes on, which includes a pause and a restart by a user. */
    public static boolean isRunning(ContainerState state) {
        return switch (state.getStatus()) {
            case RUNNING, PAUSED, RESTARTING -> true;
            case CREATED, REMOVING, EXITED, DEAD, UNRECOGNIZED -> false;
        };
    }

    public static boolean isRunning(@Nullable Container container) {
        return container != null && isRunning(container.record().getState());
    }

    public static boolean hasStarted(@Nullable Container container) {
        return container != null && container.record().getState().getStatus() != ContainerStatus.CREATED;
    }

    public static boolean isStarting(ContainerState state) {
        return state.hasHealth() && state.getHealth().getStatus().equals("starting");
    }

    public static boolean isUnhealthy(ContainerState state) {
        return state.hasHealth() && state.getHealth().getStatus().equals("unhealthy");
    }
}
