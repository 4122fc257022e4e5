package io.skep.control.command;

import io.skep.control.access.CommandPolicy;
import io.skep.control.access.login.DashboardLogins;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.store.ClusterState;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;

/** Enforces access control on commands by turning a denial into a {@link CommandException}. */
public final class CommandAuthorizer {
    private CommandAuthorizer() {}

    /**
     * Checks that a command's caller may run it.
     *
     * @throws CommandException NOT_FOUND if the object is hidden from the caller, otherwise PERMISSION_DENIED
     */
    public static void require(ClusterState state, Command command) {
        ApiCaller caller = command.getCaller();
        if (!caller.getLoginId().isEmpty() && !DashboardLogins.isCurrent(state, caller)) {
            throw new CommandException(
                    Code.PERMISSION_DENIED,
                    "access denied: the login of " + caller.getName() + " was revoked; ask for a new invitation");
        }
        CommandPolicy.Denial refusal = CommandPolicy.denial(state, command);
        if (refusal != null) {
            throw new CommandException(refusal.hidden() ? Code.NOT_FOUND : Code.PERMISSION_DENIED, refusal.text());
        }
    }
}
