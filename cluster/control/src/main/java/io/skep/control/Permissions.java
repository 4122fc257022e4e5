package io.skep.control;

import io.skep.control.CommandException.Code;
import io.skep.control.access.CommandRules;
import io.skep.store.ClusterState;
import io.skep.wire.Command;

/** Enforces access control on commands by turning a denial into a {@link CommandException}. */
public final class Permissions {
    private Permissions() {}

    /**
     * Lets a command pass, or does not.
     *
     * @throws CommandException NOT_FOUND when the caller may not know of the object, else PERMISSION_DENIED
     */
    public static void require(ClusterState state, Command command) {
        CommandRules.Refusal refusal = CommandRules.refusal(state, command);
        if (refusal != null) {
            throw new CommandException(refusal.hidden() ? Code.NOT_FOUND : Code.PERMISSION_DENIED, refusal.text());
        }
    }
}
