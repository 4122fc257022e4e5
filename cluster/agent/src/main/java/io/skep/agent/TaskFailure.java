package io.skep.agent;

/** Why an operation on a task failed; the message is for users. */
public final class TaskFailure extends Exception {
    private enum Kind {
        FATAL,
        TEMPORARY,
        WAITING,
        HOST_SHUTDOWN
    }

    private final Kind kind;

    private TaskFailure(String message, Kind kind) {
        super(message);
        this.kind = kind;
    }

    /** Another try would not help: the task has failed. */
    public static TaskFailure fatal(String message) {
        return new TaskFailure(message, Kind.FATAL);
    }

    /** Another try may help. */
    public static TaskFailure temporary(String message) {
        return new TaskFailure(message, Kind.TEMPORARY);
    }

    /** As {@link #temporary}, but it may last until somebody helps, so the status of the task tells it. */
    public static TaskFailure waiting(String message) {
        return new TaskFailure(message, Kind.WAITING);
    }

    /**
     * The task ended by itself or was ended.
     *
     * @param exitCode 0 where the task took being ended for its usual end
     * @param reason more about it, or empty
     */
    public static TaskFailure exited(int exitCode, String reason) {
        return new TaskFailure(
                exitCode == 0 && !reason.isEmpty()
                        ? "task: " + reason
                        : "task: non-zero exit (" + exitCode + ")" + (reason.isEmpty() ? "" : ": " + reason),
                Kind.FATAL);
    }

    /** The task was stopped because its host shut down: it has neither failed nor completed. */
    public static TaskFailure hostShutdown() {
        return new TaskFailure("stopped because the host shut down", Kind.HOST_SHUTDOWN);
    }

    public boolean isTemporary() {
        return kind == Kind.TEMPORARY || kind == Kind.WAITING;
    }

    boolean isHostShutdown() {
        return kind == Kind.HOST_SHUTDOWN;
    }

    boolean isWaiting() {
        return kind == Kind.WAITING;
    }
}
