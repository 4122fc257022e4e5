package io.skep.manager;

import io.grpc.stub.BlockingClientCall;
import io.skep.control.model.CommandException;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Consensus.Member;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.LogSelector;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.SubscribeLogsMessage;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The API's interface to the cluster, available on every manager: linearizable local reads, and writes forwarded to the
 * leader. Methods block the calling (virtual) thread and wait a bounded time for a new leader. Thread-safe.
 */
public interface ClusterAccess {
    /**
     * Returns a state that contains every write acknowledged by any manager before the call.
     *
     * @throws CommandException UNAVAILABLE, with the "no leader" message, if no quorum responds in time
     */
    ClusterState read();

    /** Returns this manager's latest state, which may be stale. */
    ClusterState localState();

    /**
     * Returns whether this manager has not caught up with a leader since it started. Until then, {@link #localState} is
     * its last snapshot or a step of the replay of its log, and may be older than what it reported before.
     */
    default boolean isCatchingUp() {
        return false;
    }

    /**
     * Returns the state for a listing that also works after the quorum is lost, but never a replayed one.
     *
     * @throws CommandException UNAVAILABLE if this manager is catching up, and no quorum responds in time
     */
    default ClusterState lastKnownState() {
        return isCatchingUp() ? read() : localState();
    }

    /**
     * Runs a command on the leader exactly once, even across leader changes. On return, {@link #localState()} contains
     * its effect.
     *
     * @throws CommandException if the command is rejected; UNAVAILABLE if no leader responds in time
     */
    CommandResult execute(Command command);

    /** Starts a dry run on the state that {@link #read()} returns. */
    default DryRun dryRun(Instant now) {
        return new TransactionDryRun(this, now);
    }

    /** Returns the time that the managers agree on. */
    Instant now();

    /** Returns the Raft members and their reachability as seen by the leader. */
    List<Member> members();

    /** Calls the watcher for each commit on this manager, in order. The watcher must not block. */
    AutoCloseable watch(Consumer<Commit> watcher);

    /** Waits until {@link #localState} meets a condition or the time is up, and returns it in either case. */
    ClusterState awaitLocalState(Predicate<ClusterState> condition, Duration timeout) throws InterruptedException;

    /**
     * Streams log lines of tasks until their nodes are done, or the returned handle is closed.
     *
     * @param onMessage called for each batch of lines, by one thread at a time
     * @param onEnd called once at the end, with the empty string or a warning about what is missing
     */
    AutoCloseable subscribeLogs(
            LogSelector selector,
            LogSubscriptionOptions options,
            Consumer<SubscribeLogsMessage> onMessage,
            Consumer<String> onEnd);

    /**
     * Calls a node's container API. Returns once the node has accepted the call.
     *
     * @param first identifies the node and the request
     * @return the call, which the caller must cancel when done
     * @throws CommandException NOT_FOUND if the node listens for calls on no manager, as with a Docker Engine
     */
    BlockingClientCall<NodeRequest, NodeAnswer> callNode(NodeRequest first) throws InterruptedException;
}
