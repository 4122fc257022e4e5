package io.skep.control.service.balance;

import io.skep.common.text.HumanDuration;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.NodePolicy;
import io.skep.wire.Rebalance;
import io.skep.wire.UpdateBalance;
import java.time.Duration;
import java.time.Instant;

/** Handles the command that starts or cancels a rebalance, or sets the node policy. */
public final class BalanceCommands {
    private static final Duration REBALANCE_DELAY_DEFAULT = Duration.ofMinutes(1);
    private static final Duration REBALANCE_DELAY_MIN = Duration.ofSeconds(1);

    /** A shorter time would remove workers that merely reboot. */
    private static final Duration REMOVAL_DELAY_MIN = Duration.ofMinutes(1);

    private BalanceCommands() {}

    public static CommandResult update(Transaction transaction, Instant now, UpdateBalance change) {
        Cluster cluster = Lookups.requireCluster(transaction.state());
        Cluster.Builder updated = cluster.toBuilder();
        boolean running = cluster.getRebalance().getState() == Rebalance.State.RUNNING;
        switch (change.getChangeCase()) {
            case START -> {
                if (!running) {
                    start(updated.getRebalanceBuilder(), now);
                }
            }
            case CANCEL -> {
                if (!running) {
                    throw new CommandException(Code.FAILED_PRECONDITION, "no rebalance is running");
                }
                updated.getRebalanceBuilder().setState(Rebalance.State.CANCELLED);
            }
            case POLICY -> {
                NodePolicy policy = change.getPolicy();
                requireAtLeast("rebalance delay", rebalanceDelay(policy), REBALANCE_DELAY_MIN);
                if (policy.hasRemoveDownAfter()) {
                    requireAtLeast(
                            "time until down workers are removed",
                            ProtoTimes.duration(policy.getRemoveDownAfter()),
                            REMOVAL_DELAY_MIN);
                }
                updated.setNodePolicy(policy);
            }
            case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
        }
        if (!updated.build().equals(cluster)) {
            transaction.put(Kind.CLUSTER, updated.build());
        }
        return CommandResults.empty();
    }

    private static void requireAtLeast(String what, Duration value, Duration minimum) {
        if (value.compareTo(minimum) < 0) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT, "invalid " + what + ": expected at least " + HumanDuration.format(minimum));
        }
    }

    /** Starts a new rebalance. The last move of a cancelled one is still supervised until it finishes. */
    static Rebalance.Builder start(Rebalance.Builder run, Instant now) {
        return run.setState(Rebalance.State.RUNNING)
                .setStartedAt(ProtoTimes.timestamp(now))
                .clearAutomatic()
                .clearMoved()
                .clearFailures();
    }

    public static Duration rebalanceDelay(NodePolicy policy) {
        return policy.hasRebalanceDelay() ? ProtoTimes.duration(policy.getRebalanceDelay()) : REBALANCE_DELAY_DEFAULT;
    }
}
