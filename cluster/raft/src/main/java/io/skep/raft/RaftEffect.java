package io.skep.raft;

import com.google.protobuf.ByteString;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftHardState;
import io.skep.wire.RaftLogStart;
import io.skep.wire.RaftMessage;
import io.skep.wire.RaftSnapshotMeta;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** An action that the Raft core requests from its runtime. */
sealed interface RaftEffect {
    record Send(String to, String address, RaftMessage message) implements RaftEffect {}

    /** A log message for the operator. */
    record LogMessage(boolean warning, String text) implements RaftEffect {}

    /** A disk operation. These must be executed in order. */
    sealed interface DiskEffect extends RaftEffect {}

    /**
     * Writes hard state and entries. Confirmed by Persisted once on stable storage, possibly together with other
     * writes.
     *
     * @param epoch after a write fails, all later writes of the same epoch must be skipped
     */
    record Persist(long sequence, long epoch, @Nullable RaftHardState hardState, List<RaftEntry> entries)
            implements DiskEffect {}

    /** Permits deleting the log entries up to an index, and all snapshots except the listed ones. */
    record Compact(long upTo, Set<Long> snapshots) implements DiskEffect {}

    record ReadChunk(String peer, long index, int chunk) implements DiskEffect {}

    /** Writes a received snapshot chunk. The last chunk makes the snapshot durable and resets the log to follow it. */
    record WriteChunk(RaftSnapshotMeta meta, int chunk, ByteString data, boolean last) implements DiskEffect {}

    record Rewrite(long ticket, RaftLogStart start, List<RaftEntry> entries) implements DiskEffect {}

    /** An operation on the state machine or a notification of its clients. These must be executed in order. */
    sealed interface StateMachineEffect extends RaftEffect {}

    /** Applies committed entries. Confirmed by Applied. */
    record Apply(List<RaftEntry> entries) implements StateMachineEffect {}

    /** Replaces the state with a snapshot. Confirmed by Applied. */
    record Restore(long index) implements StateMachineEffect {}

    /** Snapshots the current state. Followed by SnapshotTaken or SnapshotFailed. */
    record TakeSnapshot(RaftSnapshotMeta meta) implements StateMachineEffect {}

    record Completed(long ticket, long index) implements StateMachineEffect {}

    record Failed(long ticket, RaftException.Kind kind, String reason) implements StateMachineEffect {}

    record LeadershipChanged(long term, @Nullable String leader, boolean ready) implements StateMachineEffect {}
}
