package io.skep.control.command;

import io.skep.control.model.Lookups;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.time.Instant;

/** Handles the commands of automatic image updates. */
final class ImageWatchCommands {
    private ImageWatchCommands() {}

    static CommandResult execute(Transaction transaction, Instant now, Command command) {
        throw Lookups.invalidArgument();
    }
}
