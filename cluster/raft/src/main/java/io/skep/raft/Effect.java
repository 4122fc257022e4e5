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
sealed interface Effect {
    record Send(String to, String address, RaftMessage message) implements Effect {}

    /** A log message for the operator. */
    record Note(boolean warning, String text) implements Effect {}

    /** A disk operation. These must be executed in order. */
    sealed interface DiskEffect extends Effect {}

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
    sealed interface MachineEffect extends Effect {}

    /** Applies committed entries. Confirmed by Applied. */
    record Apply(List<RaftEntry> entries) implements MachineEffect {}

    /** Replaces the state with a snapshot. Confirmed by Applied. */
    record Restore(long index) implements MachineEffect {}

    /** Snapshots the current state. Followed by SnapshotTaken or SnapshotFailed. */
    record TakeSnapshot(RaftSnapshotMeta meta) implements MachineEffect {}

    record Completed(long ticket, long index) implements MachineEffect {}

    record Failed(long ticket, RaftException.Kind kind, String reason) implements MachineEffect {}

    record LeadershipChanged(long term, @Nullable String leader, boolean ready) implements MachineEffect {}
}
