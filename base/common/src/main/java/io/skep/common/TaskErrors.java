package io.skep.common;

/** The phrases in a task's error that several modules use. */
public final class TaskErrors {
    /** Matches Docker Engine's message. */
    public static final String UNHEALTHY = "dockerexec: unhealthy container";

    /** Starts the error of a task that goes on although its health check has never passed. */
    public static final String NOT_HEALTHY_YET = "waiting for its health check to pass";

    public static final String OUT_OF_MEMORY = "out of memory: the kernel killed a process of the container";

    /** Begins the error of a container that has started and then exited, also on a Docker Engine. */
    public static final String EXIT_PREFIX = "task: ";

    private TaskErrors() {}
}
