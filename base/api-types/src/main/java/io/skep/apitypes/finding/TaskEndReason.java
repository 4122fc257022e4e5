package io.skep.apitypes.finding;

/** Why a task has ended. A code keeps its name and meaning in later releases, which may add others. */
public enum TaskEndReason {
    /** The kernel killed one of its processes for lack of memory. */
    OUT_OF_MEMORY,
    /** Its health check failed. */
    UNHEALTHY,
    /** Its health check failed, and the kernel killed one of its processes for lack of memory. */
    UNHEALTHY_OUT_OF_MEMORY,
    /** The source of a bind mount does not exist on its node. */
    BIND_SOURCE_MISSING,
    /** Its host shut down. */
    HOST_SHUTDOWN,
    /** A cause without a code of its own. */
    OTHER,
    /** A value of a newer release. */
    UNKNOWN;

    public boolean isUnhealthy() {
        return this == UNHEALTHY || this == UNHEALTHY_OUT_OF_MEMORY;
    }

    public boolean isOutOfMemory() {
        return this == OUT_OF_MEMORY || this == UNHEALTHY_OUT_OF_MEMORY;
    }
}
