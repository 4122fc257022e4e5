package io.skep.agent.exec;

import io.skep.wire.Task;

/** A view of the tasks during a container runtime outage, when no exits are reported. */
public interface RuntimeOutage {
    /** Returns the cause of the outage, for task statuses. */
    String reason();

    /**
     * Abandons a task if it has no process and is not being started. Its container is then never started.
     *
     * @param task the task with its local status
     * @return false if the task is or may be running
     */
    boolean abandon(Task task);
}
