package io.skep.raft;

import static io.skep.raft.RaftOutput.message;

import com.google.protobuf.ByteString;
import io.skep.raft.RaftEffect.Persist;
import io.skep.raft.RaftEffect.Send;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftEntryType;
import io.skep.wire.RaftMember;
import io.skep.wire.RaftMessage;
import io.skep.wire.RaftSnapshotMeta;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/**
 * Appends to the log, batches the writes of each step, and holds back messages until those writes are durable. After a
 * disk failure it discards unsynced entries and retries every second.
 */
final class LogWriter {
    private static final int DISK_RETRY_MILLIS = 1000;

    private record PendingWrite(long sequence, long firstIndex) {}

    private record DeferredSend(long sequence, Send send) {}

    private final RaftState state;
    private final RaftOutput output;
    private final KnownPeers known;

    private long unsavedFrom = Long.MAX_VALUE;
    private long sequence;
    /** Counts disk failures, so that the errors of writes that were queued behind a failed one can be ignored. */
    private long epoch = 1;

    private final ArrayDeque<PendingWrite> pendingWrites = new ArrayDeque<>();
    private final ArrayDeque<DeferredSend> afterWrites = new ArrayDeque<>();
    private final List<Send> heldForWrite = new ArrayList<>();
    private boolean diskRetrying;
    private long diskRetryMillis;

    LogWriter(RaftState state, RaftOutput output, KnownPeers known) {
        this.state = state;
        this.output = output;
        this.known = known;
    }

    void appendNewEntry(RaftEntryType type, ByteString data) {
        RaftEntry entry = RaftEntry.newBuilder()
                .setIndex(state.log.lastIndex() + 1)
                .setTerm(state.term)
                .setType(type)
                .setData(data)
                .build();
        appendToLog(entry);
    }

    void appendToLog(RaftEntry entry) {
        RaftConfiguration before = state.log.membership();
        state.log.append(entry);
        unsavedFrom = Math.min(unsavedFrom, entry.getIndex());
        if (state.log.membershipIndex() == entry.getIndex()) {
            for (RaftMember member : state.log.membership().members()) {
                RaftMember old = before.get(member.getNodeId());
                if (old == null || !old.getAddress().equals(member.getAddress())) {
                    known.setRoute(member.getNodeId(), member.getAddress());
                }
            }
        }
    }

    /** Sends a message once the current in-memory state is on stable storage. */
    void sendAfterWrite(String to, RaftMessage.Builder message) {
        heldForWrite.add(output.envelope(to, message));
    }

    void persist() {
        if (state.diskFailed && !diskRetrying) {
            return;
        }
        boolean entries = unsavedFrom <= state.log.lastIndex();
        if (state.hardStateDirty || entries) {
            sequence++;
            List<RaftEntry> unsaved =
                    entries ? state.log.slice(unsavedFrom, state.log.lastIndex(), Long.MAX_VALUE) : List.of();
            output.add(new Persist(sequence, epoch, state.hardStateDirty ? state.hardState() : null, unsaved));
            pendingWrites.add(new PendingWrite(sequence, unsavedFrom));
            unsavedFrom = Long.MAX_VALUE;
            state.hardStateDirty = false;
        }
        for (Send send : heldForWrite) {
            if (pendingWrites.isEmpty()) {
                output.add(send);
            } else {
                afterWrites.add(new DeferredSend(sequence, send));
            }
        }
        heldForWrite.clear();
    }

    private long durableIndex() {
        long first = unsavedFrom;
        for (PendingWrite write : pendingWrites) {
            first = Math.min(first, write.firstIndex());
        }
        return first == Long.MAX_VALUE ? state.log.lastIndex() : first - 1;
    }

    /** Records that the writes up to a sequence number are durable, and releases the messages that waited for them. */
    void persisted(long upTo) {
        while (!pendingWrites.isEmpty() && pendingWrites.getFirst().sequence() <= upTo) {
            pendingWrites.removeFirst();
        }
        state.durable = durableIndex();
        while (!afterWrites.isEmpty() && afterWrites.getFirst().sequence() <= upTo) {
            output.add(afterWrites.removeFirst().send());
        }
        if (state.diskFailed) {
            state.diskFailed = false;
            diskRetrying = false;
        }
    }

    /** Discards everything that is not durable, after a write has failed. */
    void discardUnsynced() {
        epoch++;
        state.durable = durableIndex();
        if (state.durable < state.log.lastIndex()) {
            state.log.truncate(state.durable + 1);
        }
        pendingWrites.clear();
        afterWrites.clear();
        heldForWrite.clear();
        unsavedFrom = Long.MAX_VALUE;
        state.hardStateDirty = true;
        state.commitIndex = Math.min(state.commitIndex, state.durable);
        state.matchIndex = Math.min(state.matchIndex, state.durable);
        state.diskFailed = true;
        diskRetrying = false;
        diskRetryMillis = state.now + DISK_RETRY_MILLIS;
    }

    void tick() {
        if (state.diskFailed && !diskRetrying && state.now >= diskRetryMillis) {
            diskRetrying = true;
            state.hardStateDirty = true;
        }
    }

    long deadline() {
        return state.diskFailed && !diskRetrying ? diskRetryMillis : Long.MAX_VALUE;
    }

    long epoch() {
        return epoch;
    }

    /** Returns the sequence number that the write of this step will have. */
    long nextSequence() {
        return sequence + 1;
    }

    /** Replaces the log with a snapshot that is already durable. */
    void resetTo(RaftSnapshotMeta meta) {
        state.log.reset(meta.getIndex(), meta.getTerm(), RaftConfiguration.of(meta.getMembership()));
        unsavedFrom = Long.MAX_VALUE;
        state.durable = meta.getIndex();
    }
}
