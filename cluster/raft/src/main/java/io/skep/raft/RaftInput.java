package io.skep.raft;

import com.google.protobuf.ByteString;
import io.skep.wire.RaftMessage;
import io.skep.wire.RaftSnapshotMeta;

/**
 * An event for the Raft core: a peer message, a disk result, or a client request with a ticket that identifies its
 * response.
 */
sealed interface RaftInput {
    record Received(String from, RaftMessage message) implements RaftInput {}

    record Disconnected(String nodeId) implements RaftInput {}

    record LearnAddress(String nodeId, String address) implements RaftInput {}

    record Propose(long ticket, long term, ByteString data) implements RaftInput {}

    record Read(long ticket) implements RaftInput {}

    record PutMember(long ticket, String nodeId, String address) implements RaftInput {}

    record RemoveMember(long ticket, String nodeId) implements RaftInput {}

    record TransferLeadership(long ticket) implements RaftInput {}

    /** Makes the leader step down immediately, because it cannot make progress. */
    record StepDown(String reason) implements RaftInput {}

    /** Requests that all files be re-encrypted with the current key. */
    record Rewrite(long ticket) implements RaftInput {}

    /** All writes up to a sequence number are on stable storage. */
    record Persisted(long sequence) implements RaftInput {}

    /** A write failed, and so did all later writes of its epoch. */
    record PersistFailed(long epoch, String reason) implements RaftInput {}

    /** The state machine has applied all entries up to an index. */
    record Applied(long index) implements RaftInput {}

    record SnapshotTaken(RaftSnapshotMeta meta) implements RaftInput {}

    record SnapshotFailed(long index, String reason) implements RaftInput {}

    /** A snapshot chunk for a follower was read. */
    record ChunkRead(String peer, RaftSnapshotMeta meta, int chunk, ByteString data, boolean last)
            implements RaftInput {}

    record ChunkReadFailed(String peer, long index, String reason) implements RaftInput {}

    /** A chunk from the leader was written. For the last chunk, the whole snapshot is on stable storage. */
    record ChunkWritten(RaftSnapshotMeta meta, int chunk, boolean last) implements RaftInput {}

    record ChunkWriteFailed(RaftSnapshotMeta meta, String reason) implements RaftInput {}

    record Rewritten(long ticket) implements RaftInput {}

    record RewriteFailed(long ticket, String reason) implements RaftInput {}

    /** Obsolete files could not be deleted. */
    record CompactionFailed(String reason) implements RaftInput {}
}
