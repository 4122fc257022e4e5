package io.skep.engine.container;

import io.skep.common.Times;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.HostConfig;
import java.time.Instant;

/**
 * Decides what a starting engine does with a stored container that has no containerd task. The decisions are pure
 * functions of the record; {@link Container#recover} applies them.
 */
final class ContainerRecovery {
    /** The exit code of a run whose exit was not recorded. */
    private static final int UNKNOWN_CODE = 255;

    /** The next step for a container that is not running. */
    enum Action {
        NONE,
        RESTART,
        REMOVE
    }

    private ContainerRecovery() {}

    /**
     * Returns the state of a container that should be running but has no task. Either the engine died while it handled
     * the exit, which is then already recorded, or the host was rebooted, or the task was deleted outside the engine.
     */
    static ContainerState stateAfterLostTask(ContainerState stored, Instant now) {
        ContainerState.Builder state = stored.toBuilder()
                .setStatus(ContainerStatus.EXITED)
                .setSupposedToRun(false)
                .setPid(0);
        if (!stored.getEndKnown()) {
            state.setExitCode(UNKNOWN_CODE).setFinishedAt(Times.of(now));
        }
        return state.build();
    }

    /** Returns the action for a record that has its {@link #stateAfterLostTask}. */
    static Action afterLostTask(ContainerRecord record) {
        ContainerState state = record.getState();
        // For on-failure, a run that the host's shutdown stopped has failed, even with exit code 0.
        int exitCode = state.getStoppedAtShutdown() ? UNKNOWN_CODE : state.getExitCode();
        return RestartManager.shouldRestart(record, exitCode) ? Action.RESTART : whenStopped(record);
    }

    /** Returns the action for a stopped container. The policy {@code always} restarts it even after a user's stop. */
    static Action whenStopped(ContainerRecord record) {
        HostConfig host = record.getHostConfig();
        ContainerState state = record.getState();
        if (host.getRestartPolicy().getName().equals("always")
                && state.getStatus() == ContainerStatus.EXITED
                && state.hasStartedAt()) {
            return Action.RESTART;
        }
        return host.getAutoRemove() ? Action.REMOVE : Action.NONE;
    }
}
