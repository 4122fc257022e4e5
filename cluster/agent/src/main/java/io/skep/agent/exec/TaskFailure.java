package io.skep.agent.exec;

import io.skep.apitypes.finding.WaitingReason;

/** The failure of a task operation. The message is shown to users. */
public final class TaskFailure extends Exception {
    private enum Kind {
        FATAL,
        TEMPORARY,
        WAITING,
        HOST_SHUTDOWN,
        COMPLETED
    }

    private final Kind kind;
    private final WaitingReason waitingReason;

    private TaskFailure(String message, Kind kind) {
        this(message, kind, WaitingReason.UNKNOWN);
    }

    private TaskFailure(String message, Kind kind, WaitingReason waitingReason) {
        super(message);
        this.waitingReason = waitingReason;
        this.kind = kind;
    }

    /** Returns a permanent failure. */
    public static TaskFailure fatal(String message) {
        return new TaskFailure(message, Kind.FATAL);
    }

    /** Returns a failure that is retried. */
    public static TaskFailure temporary(String message) {
        return new TaskFailure(message, Kind.TEMPORARY);
    }

    /** Like {@link #temporary}, but may need an operator's help, so it is shown in the task status. */
    public static TaskFailure waiting(WaitingReason reason, String message) {
        return new TaskFailure(message, Kind.WAITING, reason);
    }

    /**
     * Returns the failure of a task that exited or was killed.
     *
     * @param exitCode 0 if the task exited cleanly when it was stopped
     * @param reason further detail, or empty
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

    /** The node stopped the task for an external reason. As with {@link #hostShutdown}, the task has not failed. */
    public static TaskFailure shutDown(String reason) {
        return new TaskFailure(reason, Kind.HOST_SHUTDOWN);
    }

    /** The task exited with 0 before its health check passed, so it completes without ever being running. */
    public static TaskFailure completedWhileStarting() {
        return new TaskFailure("finished", Kind.COMPLETED);
    }

    public boolean isCompleted() {
        return kind == Kind.COMPLETED;
    }

    public boolean isTemporary() {
        return kind == Kind.TEMPORARY || kind == Kind.WAITING;
    }

    public boolean isHostShutdown() {
        return kind == Kind.HOST_SHUTDOWN;
    }

    /** Returns the code of a failure that {@link #isWaiting}. */
    public WaitingReason waitingReason() {
        return waitingReason;
    }

    public boolean isWaiting() {
        return kind == Kind.WAITING;
    }
}
