package io.skep.common;

/** The phrases in a task's error by which managers recognize what a node observed. */
public final class TaskErrors {
    /** Matches Docker Engine's message. */
    public static final String UNHEALTHY = "dockerexec: unhealthy container";

    public static final String OUT_OF_MEMORY = "out of memory: the kernel killed a process of the container";

    private TaskErrors() {}
}
