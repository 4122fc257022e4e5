package io.skep.agent.task;

import io.skep.wire.TaskStatus;

/** Accepts task status updates for delivery to a manager. */
@FunctionalInterface
public interface StatusReporter {
    /** Reports the latest status of a task. Never blocks. Thread-safe. */
    void report(String taskId, TaskStatus status);
}
