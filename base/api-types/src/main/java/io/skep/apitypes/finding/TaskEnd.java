package io.skep.apitypes.finding;

import io.skep.apitypes.json.JsonEnums;
import java.util.Objects;

/**
 * Why a task has ended.
 *
 * @param subject for {@link TaskEndReason#BIND_SOURCE_MISSING}, the path; otherwise empty
 */
public record TaskEnd(TaskEndReason reason, String subject) {
    public static final TaskEnd OTHER = new TaskEnd(TaskEndReason.OTHER, "");
    public static final TaskEnd HOST_SHUTDOWN = new TaskEnd(TaskEndReason.HOST_SHUTDOWN, "");

    /** Reads a peer's reason, whose code is empty if that is a Docker Engine or a Skep before 0.5.0. */
    public static TaskEnd of(String code, String subject, String text) {
        return code.isEmpty()
                ? OlderPeerReasons.parseEnd(text)
                : new TaskEnd(Objects.requireNonNull(JsonEnums.find(TaskEndReason.class, code)), subject);
    }

    public static TaskEnd ofExit(boolean unhealthy, boolean outOfMemory) {
        if (unhealthy) {
            return new TaskEnd(outOfMemory ? TaskEndReason.UNHEALTHY_OUT_OF_MEMORY : TaskEndReason.UNHEALTHY, "");
        }
        return outOfMemory ? new TaskEnd(TaskEndReason.OUT_OF_MEMORY, "") : OTHER;
    }
}
