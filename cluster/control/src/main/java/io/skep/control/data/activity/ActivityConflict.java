package io.skep.control.data.activity;

import io.skep.apitypes.ErrorCode;
import io.skep.control.data.activity.ConflictTable.Decision;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;

/** The reason why an operation cannot begin now. */
public record ActivityConflict(Decision decision, Activity blocker) {
    public boolean isRefusal() {
        return decision == Decision.REFUSED;
    }

    /** Returns the cause, and what to do about it. */
    public String text() {
        String name = blocker.data().isEmpty() ? "" : blocker.data().getFirst();
        return blocker.title() + " is in progress; "
                + switch (blocker.kind()) {
                    case MOVE -> "wait, or run \"skep volume move " + name + " --cancel\"";
                    case BACKUP -> "wait, or run \"skep backup cancel " + name + "\"";
                    default -> "try again afterwards";
                };
    }

    public CommandException toException() {
        return new CommandException(
                Code.FAILED_PRECONDITION, isRefusal() ? ErrorCode.CONFLICT : ErrorCode.BUSY, text());
    }
}
