package io.skep.control.command;

import io.skep.control.model.Lookups;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.time.Instant;

/** Handles the commands of deployment from git. */
final class FollowedStackCommands {
    private FollowedStackCommands() {}

    static CommandResult execute(Transaction transaction, Instant now, Command command) {
        throw Lookups.invalidArgument();
    }
}
