package io.skep.apitypes.finding;

import io.skep.apitypes.json.JsonEnums;
import io.skep.common.TaskErrors;
import java.util.Objects;

/**
 * Why a task has ended.
 *
 * @param subject for {@link TaskEndReason#BIND_SOURCE_MISSING}, the path; otherwise empty
 */
public record TaskEnd(TaskEndReason reason, String subject) {
    public static final TaskEnd OTHER = new TaskEnd(TaskEndReason.OTHER, "");
    public static final TaskEnd HOST_SHUTDOWN = new TaskEnd(TaskEndReason.HOST_SHUTDOWN, "");

    /** Reads a peer's reason, whose code is empty if that is a Docker Engine . */
    public static TaskEnd of(String code, String subject, String text) {
        return code.isEmpty()
                ? ofDockerEngine(text)
                : new TaskEnd(Objects.requireNonNull(JsonEnums.find(TaskEndReason.class, code)), subject);
    }

    private static TaskEnd ofDockerEngine(String text) {
        // First, because this can end with any output of the health check.
        if (text.contains(TaskErrors.UNHEALTHY)) {
            return new TaskEnd(TaskEndReason.UNHEALTHY, "");
        }
        String missing = "bind source path does not exist: ";
        int start = text.indexOf(missing);
        return start < 0
                ? OTHER
                : new TaskEnd(TaskEndReason.BIND_SOURCE_MISSING, text.substring(start + missing.length()));
    }

    public static TaskEnd ofExit(boolean unhealthy, boolean outOfMemory) {
        if (unhealthy) {
            return new TaskEnd(outOfMemory ? TaskEndReason.UNHEALTHY_OUT_OF_MEMORY : TaskEndReason.UNHEALTHY, "");
        }
        return outOfMemory ? new TaskEnd(TaskEndReason.OUT_OF_MEMORY, "") : OTHER;
    }
}
