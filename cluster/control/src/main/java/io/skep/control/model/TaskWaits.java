package io.skep.control.model;

import io.skep.apitypes.finding.TaskEnd;
import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.apitypes.json.JsonEnums;
import io.skep.wire.Task;
import io.skep.wire.TaskReasonCode;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Instant;

/** Reads and writes the reason for waiting in a task's status, and reads the reason for its end. */
public final class TaskWaits {
    private TaskWaits() {}

    /** Returns {@link TaskWait#NONE} if the task gives no reason, runs or has ended. */
    public static TaskWait of(TaskStatus status) {
        String text = status.getErr();
        if (text.isEmpty() || status.getStateValue() >= TaskState.RUNNING_VALUE) {
            return TaskWait.NONE;
        }
        TaskReasonCode code = status.getReasonCode();
        return TaskWait.of(reasonFor(code, text), code.getSubject(), text);
    }

    /** Returns {@link TaskEnd#OTHER} if the task has not ended. */
    public static TaskEnd end(TaskStatus status) {
        if (status.getStateValue() <= TaskState.RUNNING_VALUE) {
            return TaskEnd.OTHER;
        }
        String text = status.getErr().isEmpty() ? status.getMessage() : status.getErr();
        TaskReasonCode code = status.getReasonCode();
        return TaskEnd.of(reasonFor(code, text), code.getSubject(), text);
    }

    /** Code that rewrites a status may change the text and keep the code. */
    private static String reasonFor(TaskReasonCode code, String text) {
        return code.getErrHash() == text.hashCode() ? code.getReason() : "";
    }

    public static boolean waitsFor(Task task, WaitingReason reason) {
        return of(task.getStatus()).reason() == reason;
    }

    /** Returns a task with another reason, or with none. */
    public static Task with(Task task, TaskWait wait, Instant now) {
        TaskStatus.Builder status = task.getStatus().toBuilder()
                .setTimestamp(ProtoTimes.timestamp(now))
                .setErr(wait.text())
                .clearReasonCode();
        if (!wait.isEmpty()) {
            status.getReasonCodeBuilder()
                    .setReason(JsonEnums.name(wait.reason()))
                    .setSubject(wait.subject())
                    .setErrHash(wait.text().hashCode());
        }
        return task.toBuilder().setStatus(status).build();
    }
}
