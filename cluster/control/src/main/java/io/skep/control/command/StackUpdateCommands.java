package io.skep.control.command;

import io.skep.control.model.Lookups;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.time.Instant;

/** Handles the commands of safe updates. */
final class StackUpdateCommands {
    private StackUpdateCommands() {}

    static CommandResult execute(Transaction transaction, Instant now, Command command) {
        throw Lookups.invalidArgument();
    }
}
