package io.skep.apitypes.finding;

import io.skep.apitypes.json.JsonEnums;
import java.util.Objects;

/**
 * Why a task cannot start yet: a code for decisions, and the text of its status.
 *
 * @param subject for {@link WaitingReason#DEPENDENCY}, {@code SERVICE:CONDITION}; otherwise empty
 */
public record TaskWait(WaitingReason reason, String subject, String text) {
    /** Removes the reason from a status. */
    public static final TaskWait NONE = new TaskWait(WaitingReason.UNKNOWN, "");

    public TaskWait(WaitingReason reason, String text) {
        this(reason, "", text);
    }

    /** Reads a peer's reason, whose code is empty if that is a Docker Engine . */
    public static TaskWait of(String code, String subject, String text) {
        return code.isEmpty()
                ? new TaskWait(
                        text.startsWith("no suitable node") ? WaitingReason.NO_SUITABLE_NODE : WaitingReason.UNKNOWN,
                        text)
                : new TaskWait(Objects.requireNonNull(JsonEnums.find(WaitingReason.class, code)), subject, text);
    }

    public boolean isEmpty() {
        return text.isEmpty();
    }

    /** Returns whether the wait may well end soon. */
    public boolean isTemporary() {
        return reason == WaitingReason.UNKNOWN ? text.startsWith("wait") : reason.isTemporary();
    }

    /** Returns the text as a clause that follows a task's name. */
    public String asClause() {
        return text.startsWith("waits") ? text : (text.startsWith("waiting") ? "is " : "is waiting: ") + text;
    }

    /** Returns the text without its advice, for a message that gives other advice. */
    public String cause() {
        return text.replaceFirst("^waits: ", "").split("; ", 2)[0];
    }
}
