package io.skep.operations;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.ErrorCode;
import io.skep.control.data.activity.Activity;
import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.manager.LeasedActivity;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Lets a request wait for the other operations on its data. The wait has no time limit: the {@link Requester} learns
 * what it waits for, and withdraws the request by disconnecting.
 */
public final class ActivityTurns {
    private static final Duration NOTICE_PERIOD = Duration.ofSeconds(1);

    private ActivityTurns() {}

    /**
     * Registers an activity, and returns when it may begin. The state may have changed by then.
     *
     * @param nodeId the node whose loss ends it, or empty
     */
    public static LeasedActivity take(ClusterAccess cluster, Activity request, String nodeId)
            throws InterruptedException {
        return await(cluster, LeasedActivity.begin(cluster, request, nodeId));
    }

    /** Waits for the turn of a registered activity, and closes it if that fails. */
    public static LeasedActivity await(ClusterAccess cluster, LeasedActivity lease) throws InterruptedException {
        Requester requester = Requester.current();
        AtomicBoolean waited = new AtomicBoolean();
        try {
            while (!lease.awaitTurn(NOTICE_PERIOD, blocker -> {
                waited.set(true);
                requester.reportWait(blocker.title());
            })) {
                requirePresent(requester);
                // Fails if this manager is cut off, and so would never see the turn come.
                var _ = cluster.read();
            }
            // A client that only half-closes its connection is served, unless it has to wait.
            if (waited.get()) {
                requirePresent(requester);
            }
            return lease;
        } catch (InterruptedException | RuntimeException e) {
            lease.close();
            throw e;
        }
    }

    /** Runs a command, and queues for it if its data is busy. */
    public static CommandResult execute(ClusterAccess cluster, Activity request, Command.Builder command)
            throws InterruptedException {
        return execute(cluster, request, () -> command);
    }

    /** Builds a command from the current state. */
    @FunctionalInterface
    public interface CommandFactory {
        Command.Builder create() throws InterruptedException;
    }

    /** Runs a command that has to be built again after a wait. */
    public static CommandResult execute(ClusterAccess cluster, Activity request, CommandFactory command)
            throws InterruptedException {
        try {
            return cluster.execute(withNewId(command).build());
        } catch (CommandException e) {
            if (e.errorCode() != ErrorCode.BUSY) {
                throw e;
            }
        }
        try (LeasedActivity lease = take(cluster, request, "")) {
            return lease.execute(withNewId(command));
        }
    }

    private static Command.Builder withNewId(CommandFactory command) throws InterruptedException {
        return command.create().clone().setRequestId(UUID.randomUUID().toString());
    }

    private static void requirePresent(Requester requester) {
        if (requester.isGone()) {
            throw new ApiException(
                    503,
                    "the waiting request was withdrawn, because its client disconnected or the daemon is stopping; repeat it");
        }
    }
}
