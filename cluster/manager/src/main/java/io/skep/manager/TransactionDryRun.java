package io.skep.manager;

import io.skep.control.cluster.NodeLiveness;
import io.skep.control.command.CommandHandler;
import io.skep.control.model.CommandException;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.Service;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** A dry run with the leader's command handler, in a transaction that is never proposed. */
final class TransactionDryRun implements DryRun {
    private final Transaction transaction;
    private final CommandHandler handler;
    private final Instant now;

    TransactionDryRun(ClusterAccess cluster, Instant now) {
        ClusterState state = cluster.read();
        this.transaction = new Transaction(state, now);
        this.handler = new CommandHandler(new RandomIds(), new NodeLiveness(state, now), cluster::members);
        this.now = now;
    }

    @Override
    public ClusterState state() {
        return transaction.state();
    }

    @Override
    public CommandResult execute(Command command) {
        Transaction.Savepoint before = transaction.savepoint();
        try {
            CommandResult result = handler.handle(transaction, now, command);
            releasePorts(state().services().get(command.getUpdateService().getServiceId()));
            return result;
        } catch (CommandException e) {
            transaction.rollBack(before);
            throw e;
        }
    }

    /** The allocator would release the ports that an update gives up, so that a later command can take them. */
    private void releasePorts(@Nullable Service updated) {
        if (updated != null
                && !updated.getSpec().getEndpoint().equals(updated.getEndpoint().getSpec())) {
            transaction.put(Kind.SERVICE, updated.toBuilder().clearEndpoint().build());
        }
    }
}
