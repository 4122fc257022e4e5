package io.skep.manager;

import io.skep.common.label.SkepLabel;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.command.CommandHandler;
import io.skep.control.model.CommandException;
import io.skep.control.network.exposure.ExposureDiff;
import io.skep.control.network.proxy.MovingNames;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A dry run with the leader's command handler, in a transaction that is never proposed. */
final class TransactionDryRun implements DryRun {
    private final ClusterState initial;
    private final Transaction transaction;
    private final CommandHandler handler;
    private final Instant now;
    private final Set<String> pending = new HashSet<>();
    private final List<String> deployed = new ArrayList<>();

    TransactionDryRun(ClusterAccess cluster, Instant now) {
        this(cluster.read(), cluster::members, now);
    }

    TransactionDryRun(ClusterState state, Supplier<List<Member>> members, Instant now) {
        this.initial = state;
        this.transaction = new Transaction(state, now);
        this.handler = new CommandHandler(new RandomIds(), new NodeLiveness(state, now), members);
        this.now = now;
    }

    @Override
    public ClusterState state() {
        return transaction.state();
    }

    @Override
    public ExposureDiff exposure() {
        return ExposureDiff.between(initial, state());
    }

    @Override
    public void expectServices(List<String> names) {
        pending.addAll(names);
    }

    @Override
    public CommandResult execute(Command command) {
        Transaction.Savepoint before = transaction.savepoint();
        try {
            CommandResult result = handle(command);
            releasePorts(state().services().get(command.getUpdateService().getServiceId()));
            return result;
        } catch (CommandException e) {
            transaction.rollBack(before);
            throw e;
        }
    }

    private CommandResult handle(Command command) {
        ServiceSpec spec = command.hasCreateService()
                ? command.getCreateService().getSpec()
                : command.getUpdateService().getSpec();
        String name = spec.getAnnotations().getName();
        if (!pending.remove(name) || !spec.getAnnotations().containsLabels(SkepLabel.PROXY_HOST.key())) {
            return handler.handleForDryRun(transaction, now, command);
        }
        List<Service> holders = MovingNames.release(transaction, spec, pending);
        CommandResult result = handler.handleForDryRun(transaction, now, command);
        RouteTable.of(state())
                .rejectConflictsAmong(
                        Stream.concat(deployed.stream(), Stream.of(name)).toList());
        deployed.add(name);
        holders.forEach(holder -> transaction.put(Kind.SERVICE, holder));
        return result;
    }

    /** The allocator would release the ports that an update gives up, so that a later command can take them. */
    private void releasePorts(@Nullable Service updated) {
        if (updated != null
                && !updated.getSpec().getEndpoint().equals(updated.getEndpoint().getSpec())) {
            transaction.put(Kind.SERVICE, updated.toBuilder().clearEndpoint().build());
        }
    }
}
