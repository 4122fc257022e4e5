package io.skep.store;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.wire.LogEntry;
import io.skep.wire.LogTransaction;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * Holds this manager's committed cluster state and notifies watchers of changes.
 *
 * <p>The consensus thread is the only writer; any thread can read {@link #state()} without locking. Watchers are called
 * on the consensus thread, in log order, after the state is visible, and must not block.
 */
public final class Store implements StateMachine {
    /** The maximum number of cached proposals. A leader has far fewer in flight. */
    private static final int DECIDED_MAX = 64;

    /** A proposed entry and the commit that applying it produces. */
    private record Proposal(ByteString entry, Commit commit) {}

    private final Queue<Proposal> decided = new ConcurrentLinkedQueue<>();
    private final List<Consumer<Commit>> watchers = new CopyOnWriteArrayList<>();
    private volatile ClusterState state = ClusterState.empty();

    public ClusterState state() {
        return state;
    }

    /**
     * Calls the watcher for each commit from now on.
     *
     * @return ends the watch when closed
     */
    public AutoCloseable watch(Consumer<Commit> watcher) {
        watchers.add(watcher);
        return () -> watchers.remove(watcher);
    }

    /**
     * Caches the result of a transaction that this leader is about to propose. If the same entry is then applied to the
     * same base state, the cached result is published: the leader does not decode its own entry, and holds each object
     * in memory only once. Otherwise the result is discarded.
     *
     * @param entry the log entry, which must contain only this transaction
     * @param transaction must not be modified afterwards
     */
    public void recordProposal(ByteString entry, Transaction transaction) {
        decided.add(new Proposal(entry, transaction.toCommit()));
        while (decided.size() > DECIDED_MAX) {
            decided.poll();
        }
    }

    @Override
    public void apply(long index, ByteString entry) {
        for (Proposal next = decided.poll(); next != null; next = decided.poll()) {
            if (next.commit().before() == state && next.entry().equals(entry)) {
                publish(next.commit());
                return;
            }
        }
        LogEntry logged;
        try {
            logged = LogEntry.parseFrom(entry);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException(
                    "failed to decode raft log entry " + index + ": not a format that this Skep version supports", e);
        }
        ClusterState before = state;
        if (logged.getBaseVersion() != before.version()) {
            throw new IllegalStateException("raft log entry " + index + " is based on state version "
                    + logged.getBaseVersion() + ", but the state is at version " + before.version());
        }
        ClusterState after = before;
        List<Event<?>> events = new ArrayList<>();
        for (LogTransaction transaction : logged.getTransactionsList()) {
            Transaction replayed = new Transaction(after, logged.getAt());
            replayed.replay(transaction);
            events.addAll(replayed.events());
            after = replayed.commit();
        }
        publish(new Commit(before, after, events, false));
    }

    @Override
    public Snapshot snapshot() {
        ClusterState frozen = state;
        return out -> SnapshotCodec.write(frozen, out);
    }

    @Override
    public void restore(InputStream in) throws IOException {
        ClusterState restored = SnapshotCodec.read(in);
        publish(new Commit(state, restored, List.of(), true));
    }

    private void publish(Commit commit) {
        state = commit.after();
        for (Consumer<Commit> watcher : watchers) {
            watcher.accept(commit);
        }
    }
}
