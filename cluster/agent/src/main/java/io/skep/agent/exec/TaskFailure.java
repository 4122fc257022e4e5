package io.skep.agent.exec;

import io.skep.apitypes.finding.TaskEnd;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.TaskErrors;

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
    private final transient TaskEnd end;

    private TaskFailure(String message, Kind kind) {
        this(message, kind, TaskEnd.OTHER);
    }

    private TaskFailure(String message, Kind kind, TaskEnd end) {
        this(message, kind, WaitingReason.UNKNOWN, end);
    }

    private TaskFailure(String message, Kind kind, WaitingReason waitingReason, TaskEnd end) {
        super(message);
        this.end = end;
        this.waitingReason = waitingReason;
        this.kind = kind;
    }

    /** Returns a permanent failure. */
    public static TaskFailure fatal(String message) {
        return fatal(message, TaskEnd.OTHER);
    }

    public static TaskFailure fatal(String message, TaskEnd end) {
        return new TaskFailure(message, Kind.FATAL, end);
    }

    /** Returns a failure that is retried. */
    public static TaskFailure temporary(String message) {
        return new TaskFailure(message, Kind.TEMPORARY);
    }

    /** Like {@link #temporary}, but may need an operator's help, so it is shown in the task status. */
    public static TaskFailure waiting(WaitingReason reason, String message) {
        return new TaskFailure(message, Kind.WAITING, reason, TaskEnd.OTHER);
    }

    /**
     * Returns the failure of a task that exited or was killed.
     *
     * @param exitCode 0 if the task exited cleanly when it was stopped
     * @param reason further detail, or empty
     */
    public static TaskFailure exited(int exitCode, String reason) {
        return exited(exitCode, reason, TaskEnd.OTHER);
    }

    public static TaskFailure exited(int exitCode, String reason, TaskEnd end) {
        return new TaskFailure(
                exitCode == 0 && !reason.isEmpty()
                        ? TaskErrors.EXIT_PREFIX + reason
                        : TaskErrors.EXIT_PREFIX + "non-zero exit (" + exitCode + ")"
                                + (reason.isEmpty() ? "" : ": " + reason),
                Kind.FATAL,
                end);
    }

    /** The task was stopped because its host shut down: it has neither failed nor completed. */
    public static TaskFailure hostShutdown() {
        return new TaskFailure("stopped because the host shut down", Kind.HOST_SHUTDOWN, TaskEnd.HOST_SHUTDOWN);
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

    /** Returns the code of a failure that ends the task. */
    public TaskEnd end() {
        return end;
    }

    public boolean isWaiting() {
        return kind == Kind.WAITING;
    }
}
