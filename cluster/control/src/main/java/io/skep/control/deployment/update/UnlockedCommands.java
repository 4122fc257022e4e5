package io.skep.control.deployment.update;

import io.skep.store.Transaction;
import io.skep.wire.Command;
import java.time.Instant;

/** Authorizes and executes the commands of a safe update, to which its {@link StackLock} does not apply. */
@FunctionalInterface
public interface UnlockedCommands {
    void execute(Transaction transaction, Instant now, Command command);
}
