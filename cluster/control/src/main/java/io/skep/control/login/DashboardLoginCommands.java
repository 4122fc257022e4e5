package io.skep.control.login;

import io.skep.control.model.Lookups;
import io.skep.store.Transaction;
import io.skep.wire.CommandResult;
import io.skep.wire.UpdateDashboardLogins;
import java.time.Instant;

/** Handles the command {@link UpdateDashboardLogins}. */
public final class DashboardLoginCommands {
    private DashboardLoginCommands() {}

    public static CommandResult update(Transaction transaction, Instant now, UpdateDashboardLogins change) {
        throw Lookups.invalidArgument();
    }
}
