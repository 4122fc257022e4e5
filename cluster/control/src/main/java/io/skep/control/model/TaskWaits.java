package io.skep.control.model;

import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.apitypes.json.JsonEnums;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.TaskWaitCode;
import java.time.Instant;

/** Reads and writes the reason for waiting in a task's status. */
public final class TaskWaits {
    private TaskWaits() {}

    /** Returns {@link TaskWait#NONE} if the task gives no reason, runs or has ended. */
    public static TaskWait of(TaskStatus status) {
        String text = status.getErr();
        if (text.isEmpty() || status.getStateValue() >= TaskState.RUNNING_VALUE) {
            return TaskWait.NONE;
        }
        TaskWaitCode code = status.getWaitCode();
        // An older leader or node changes the text without the code.
        return TaskWait.of(code.getErrHash() == text.hashCode() ? code.getReason() : "", code.getSubject(), text);
    }

    public static boolean waitsFor(Task task, WaitingReason reason) {
        return of(task.getStatus()).reason() == reason;
    }

    /** Returns a task with another reason, or with none. */
    public static Task with(Task task, TaskWait wait, Instant now) {
        TaskStatus.Builder status = task.getStatus().toBuilder()
                .setTimestamp(ProtoTimes.timestamp(now))
                .setErr(wait.text())
                .clearWaitCode();
        if (!wait.isEmpty()) {
            status.getWaitCodeBuilder()
                    .setReason(JsonEnums.name(wait.reason()))
                    .setSubject(wait.subject())
                    .setErrHash(wait.text().hashCode());
        }
        return task.toBuilder().setStatus(status).build();
    }
}
