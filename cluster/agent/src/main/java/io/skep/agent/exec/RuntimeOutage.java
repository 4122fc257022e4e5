package io.skep.agent.exec;

import io.skep.wire.Task;

/** What a node knows about its tasks while its container runtime does not work, and so reports no exits. */
public interface RuntimeOutage {
    /** Returns what is wrong, for the status of a task. */
    String reason();

    /**
     * Gives up a task if it has no process and no start is under way. Its container is then never started.
     *
     * @param task with its status on this node
     * @return false if the task runs, or may
     */
    boolean abandon(Task task);
}
