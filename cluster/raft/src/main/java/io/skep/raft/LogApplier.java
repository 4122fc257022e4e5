package io.skep.raft;

import io.skep.raft.RaftEffect.Apply;
import io.skep.raft.RaftEffect.Compact;
import io.skep.raft.RaftEffect.Restore;
import io.skep.raft.RaftEffect.Rewrite;
import io.skep.raft.RaftEffect.TakeSnapshot;
import io.skep.raft.RaftException.Kind;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftSnapshotMeta;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Passes committed entries to the state machine, at most {@link #APPLY_WINDOW_BYTES} ahead of it, takes snapshots and
 * compacts the log.
 */
final class LogApplier {
    static final long APPLY_WINDOW_BYTES = 4 << 20;

    private static final long APPLY_BYTES = 1 << 20;
    private static final int SNAPSHOT_FAILED_RETRY_MILLIS = 10_000;

    private record ApplyBatch(long index, long bytes) {}

    private final RaftState state;
    private final RaftOutput output;
    private final Followers followers;
    private final Proposals proposals;

    private final ArrayDeque<ApplyBatch> applyWindow = new ArrayDeque<>();
    private long applyWindowBytes;
    /** Snapshots that the state machine has not restored yet. */
    private final Set<Long> restoring = new HashSet<>();

    private boolean snapshotRunning;
    private long snapshotRetryMillis;
    private long bytesSinceSnapshot;
    private final List<Long> rewriteTickets = new ArrayList<>();
    private final List<Long> rewritesRunning = new ArrayList<>();

    LogApplier(RaftState state, RaftOutput output, Followers followers, Proposals proposals) {
        this.state = state;
        this.output = output;
        this.followers = followers;
        this.proposals = proposals;
    }

    void applyCommitted() {
        long limit = Math.min(state.commitIndex, state.durable);
        while (state.applyIndex < limit && applyWindowBytes < APPLY_WINDOW_BYTES) {
            List<RaftEntry> entries = state.log.slice(state.applyIndex + 1, limit, APPLY_BYTES);
            long bytes = 0;
            for (RaftEntry entry : entries) {
                bytes += entry.getSerializedSize();
            }
            state.applyIndex = entries.getLast().getIndex();
            applyWindow.add(new ApplyBatch(state.applyIndex, bytes));
            applyWindowBytes += bytes;
            bytesSinceSnapshot += bytes;
            output.add(new Apply(entries));
            proposals.completeApplied();
        }
        maybeSnapshot();
    }

    void applied(long index) {
        while (!applyWindow.isEmpty() && applyWindow.getFirst().index() <= index) {
            applyWindowBytes -= applyWindow.removeFirst().bytes();
        }
        if (restoring.removeIf(restored -> restored <= index)) {
            compact(false);
        }
    }

    /** Replaces the state machine's state with a snapshot from the leader. */
    void restore(RaftSnapshotMeta meta) {
        state.snapshot = meta;
        bytesSinceSnapshot = 0;
        state.applyIndex = meta.getIndex();
        applyWindow.clear();
        applyWindowBytes = 0;
        output.add(new Restore(meta.getIndex()));
        restoring.add(meta.getIndex());
    }

    /** Requests a snapshot and a rewrite of the remaining log. */
    void rewrite(long ticket) {
        rewriteTickets.add(ticket);
    }

    private void maybeSnapshot() {
        if (snapshotRunning || state.installing) {
            return;
        }
        long entries = state.applyIndex - state.snapshot.getIndex();
        if (!rewriteTickets.isEmpty()) {
            rewritesRunning.addAll(rewriteTickets);
            rewriteTickets.clear();
            if (entries == 0 && state.applyIndex == 0) {
                finishRewrites();
            } else {
                takeSnapshot();
            }
        } else if (entries > 0
                && (entries >= state.limits.snapshotEntries() || bytesSinceSnapshot >= state.limits.snapshotBytes())
                && state.now >= snapshotRetryMillis) {
            takeSnapshot();
        }
    }

    private void takeSnapshot() {
        snapshotRunning = true;
        output.add(new TakeSnapshot(RaftSnapshotMeta.newBuilder()
                .setIndex(state.applyIndex)
                .setTerm(state.log.term(state.applyIndex))
                .setMembership(state.log.membershipAt(state.applyIndex).toWire())
                .setId(state.random.nextLong())
                .build()));
    }

    void snapshotTaken(RaftSnapshotMeta meta) {
        snapshotRunning = false;
        boolean rewriting = !rewritesRunning.isEmpty();
        if (meta.getIndex() > state.snapshot.getIndex()) {
            state.snapshot = meta;
            bytesSinceSnapshot = state.log.bytes(meta.getIndex(), state.applyIndex);
        }
        compact(rewriting);
        if (rewriting) {
            finishRewrites();
        }
    }

    private void finishRewrites() {
        for (long ticket : rewritesRunning) {
            output.add(new Rewrite(
                    ticket,
                    state.log.start(),
                    state.log.slice(state.log.startIndex() + 1, state.log.lastIndex(), Long.MAX_VALUE)));
        }
        rewritesRunning.clear();
    }

    void snapshotFailed(String reason) {
        snapshotRunning = false;
        snapshotRetryMillis = state.now + SNAPSHOT_FAILED_RETRY_MILLIS;
        for (long ticket : rewritesRunning) {
            output.fail(ticket, Kind.REFUSED, "failed to write snapshot: " + reason);
        }
        rewritesRunning.clear();
        output.emitLog(
                true,
                "failed to write snapshot: " + reason + "; the log grows until a snapshot succeeds, retrying in "
                        + SNAPSHOT_FAILED_RETRY_MILLIS / 1000 + " s");
    }

    /** Drops the entries that the snapshot covers; unless {@code wholly}, keeps some for followers that lag. */
    void compact(boolean wholly) {
        long upTo = state.snapshot.getIndex();
        if (!wholly) {
            long bytes = 0;
            for (int count = 0; upTo > state.log.startIndex() && count < state.limits.trailingEntries(); count++) {
                bytes += state.log.entry(upTo).getSerializedSize();
                if (bytes > state.limits.trailingBytes()) {
                    break;
                }
                upTo--;
            }
        }
        Set<Long> inUse = new HashSet<>();
        inUse.add(state.snapshot.getIndex());
        inUse.addAll(restoring);
        for (FollowerProgress peer : followers.all()) {
            if (peer.mode == FollowerProgress.Mode.SNAPSHOT) {
                inUse.add(peer.snapshotIndex);
                upTo = wholly ? upTo : Math.min(upTo, peer.snapshotIndex);
            }
        }
        state.log.compact(upTo);
        output.add(new Compact(state.log.startIndex(), Set.copyOf(inUse)));
    }
}
