package io.skep.raft;

import com.google.protobuf.ByteString;
import io.skep.wire.RaftMessage;
import io.skep.wire.RaftSnapshotMeta;

/**
 * An event for the Raft core: a peer message, a disk result, or a client request with a ticket that identifies its
 * response.
 */
sealed interface Input {
    record Received(String from, RaftMessage message) implements Input {}

    record Disconnected(String nodeId) implements Input {}

    record LearnAddress(String nodeId, String address) implements Input {}

    record Propose(long ticket, long term, ByteString data) implements Input {}

    record Read(long ticket) implements Input {}

    record PutMember(long ticket, String nodeId, String address) implements Input {}

    record RemoveMember(long ticket, String nodeId) implements Input {}

    record Transfer(long ticket) implements Input {}

    /** Makes the leader step down immediately, because it cannot make progress. */
    record GiveUp(String reason) implements Input {}

    /** Requests that all files be re-encrypted with the current key. */
    record Rewrite(long ticket) implements Input {}

    /** All writes up to a sequence number are on stable storage. */
    record Persisted(long sequence) implements Input {}

    /** A write failed, and so did all later writes of its epoch. */
    record PersistFailed(long epoch, String reason) implements Input {}

    /** The state machine has applied all entries up to an index. */
    record Applied(long index) implements Input {}

    record SnapshotTaken(RaftSnapshotMeta meta) implements Input {}

    record SnapshotFailed(long index, String reason) implements Input {}

    /** A snapshot chunk for a follower was read. */
    record ChunkRead(String peer, RaftSnapshotMeta meta, int chunk, ByteString data, boolean last) implements Input {}

    record ChunkReadFailed(String peer, long index, String reason) implements Input {}

    /** A chunk from the leader was written. For the last chunk, the whole snapshot is on stable storage. */
    record ChunkWritten(RaftSnapshotMeta meta, int chunk, boolean last) implements Input {}

    record ChunkWriteFailed(RaftSnapshotMeta meta, String reason) implements Input {}

    record Rewritten(long ticket) implements Input {}

    record RewriteFailed(long ticket, String reason) implements Input {}

    /** Obsolete files could not be deleted. */
    record CompactionFailed(String reason) implements Input {}
}
