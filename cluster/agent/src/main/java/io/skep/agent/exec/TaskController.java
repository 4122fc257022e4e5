package io.skep.agent.exec;

import io.skep.wire.Task;
import io.skep.wire.TaskStatus;

/**
 * Controls one task on this node, like SwarmKit's {@code exec.Controller}. The task manager runs one operation at a
 * time.
 *
 * <p>Methods are called on the agent's serial executor; they start the work and return. An operation completes on any
 * thread, with a {@link TaskFailure} if it failed. Any other exception is an internal error and is not retried. The
 * next operation starts after the previous one has completed, except that a cancelled operation is abandoned after 30 s
 * and may then overlap with the next.
 *
 * <p>Operations must be idempotent: they are repeated after a temporary failure and after an agent restart. Work that
 * is already done is skipped and is not an error.
 */
public interface TaskController {
    /** Prepares everything up to a container that can be started. The secrets and configs are available. */
    TaskOperation prepare();

    /**
     * Starts the task. Completes when it is running and, if it has a health check, healthy. A failure leaves nothing
     * running.
     */
    TaskOperation start();

    /** Completes when the task exits: normally on success, otherwise with {@link TaskFailure#exited}. */
    TaskOperation await();

    /** Stops the task gracefully, and kills it after its grace period. */
    TaskOperation shutdown();

    /** Kills the task immediately. */
    TaskOperation terminate();

    /** Returns whether the task has exited and waits for its cleanup, which killing it would not hasten. */
    default boolean isCleaningUp() {
        return false;
    }

    /** Removes all resources of the task, which has been stopped as far as possible. */
    TaskOperation remove();

    /** Called at any time when fields other than the desired state have changed. */
    default void update(Task task) {
        // Few changes affect an existing task.
    }

    /** Sets the one listener that is called, on any thread, when {@link #populateStatus} of a running task changes. */
    default void setStatusListener(Runnable listener) {}

    /** Adds the container and port status to a status that is about to be reported. */
    default void populateStatus(TaskStatus.Builder status) {
        // A task without a container has nothing to add.
    }
}
