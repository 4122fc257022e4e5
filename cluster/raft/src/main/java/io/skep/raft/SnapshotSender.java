package io.skep.raft;

import static io.skep.raft.RaftOutput.message;

import io.skep.raft.RaftEffect.ReadChunk;
import io.skep.raft.RaftState.Role;
import io.skep.wire.RaftSnapshotAnswer;
import io.skep.wire.RaftSnapshotChunk;

/** Sends the leader's snapshot, one chunk at a time, to followers that need entries which were compacted. */
final class SnapshotSender {
    private static final int SNAPSHOT_RETRY_MILLIS = 1000;

    private final RaftState state;
    private final RaftOutput output;
    private final Followers followers;
    private final LogApplier applier;

    SnapshotSender(RaftState state, RaftOutput output, Followers followers, LogApplier applier) {
        this.state = state;
        this.output = output;
        this.followers = followers;
        this.applier = applier;
    }

    void begin(FollowerProgress peer) {
        peer.mode = FollowerProgress.Mode.SNAPSHOT;
        peer.snapshotIndex = state.snapshot.getIndex();
        peer.snapshotChunk = 0;
        readChunk(peer);
        output.emitLog(
                false,
                "follower is too far behind, sending the snapshot at index " + peer.snapshotIndex + " node.id="
                        + peer.id);
    }

    private void readChunk(FollowerProgress peer) {
        peer.snapshotReading = true;
        peer.snapshotMillis = state.now;
        output.add(new ReadChunk(peer.id, peer.snapshotIndex, peer.snapshotChunk));
    }

    void chunkRead(RaftInput.ChunkRead read) {
        FollowerProgress peer = followers.get(read.peer());
        if (state.role != Role.LEADER
                || peer == null
                || peer.mode != FollowerProgress.Mode.SNAPSHOT
                || peer.snapshotIndex != read.meta().getIndex()
                || peer.snapshotChunk != read.chunk()) {
            return;
        }
        peer.snapshotReading = false;
        output.send(
                peer.id,
                message()
                        .setSnapshotChunk(RaftSnapshotChunk.newBuilder()
                                .setRound(followers.round())
                                .setMeta(read.meta())
                                .setChunk(read.chunk())
                                .setData(read.data())
                                .setLast(read.last())));
    }

    void chunkReadFailed(RaftInput.ChunkReadFailed failed) {
        output.emitLog(true, "failed to read snapshot for follower node.id=" + failed.peer() + ": " + failed.reason());
        FollowerProgress peer = followers.get(failed.peer());
        if (peer != null && peer.mode == FollowerProgress.Mode.SNAPSHOT) {
            peer.snapshotReading = false;
            if (peer.snapshotIndex != state.snapshot.getIndex()) {
                peer.probeFrom(peer.matchIndex + 1);
            }
        }
    }

    void handleResponse(FollowerProgress peer, RaftSnapshotAnswer answer) {
        peer.ackedRound = Math.max(peer.ackedRound, answer.getRound());
        if (peer.mode != FollowerProgress.Mode.SNAPSHOT || answer.getIndex() != peer.snapshotIndex) {
            return;
        }
        if (answer.getDone()) {
            peer.matchIndex = Math.max(peer.matchIndex, peer.snapshotIndex);
            peer.probeFrom(peer.matchIndex + 1);
            peer.mode = FollowerProgress.Mode.REPLICATE;
            if (peer.snapshotIndex != state.snapshot.getIndex()) {
                applier.compact(false);
            }
        } else if (answer.getNextChunk() != peer.snapshotChunk && !peer.snapshotReading) {
            peer.snapshotChunk = answer.getNextChunk();
            readChunk(peer);
        }
    }

    void tick() {
        for (FollowerProgress peer : followers.all()) {
            if (peer.mode != FollowerProgress.Mode.SNAPSHOT
                    || state.now - peer.snapshotMillis < SNAPSHOT_RETRY_MILLIS) {
                continue;
            }
            if (!followers.reachable(peer)) {
                // Do not retain the snapshot and the log after it for an unreachable follower.
                peer.probeFrom(peer.matchIndex + 1);
                peer.probing = true;
                peer.sentRound = followers.round();
            } else if (!peer.snapshotReading) {
                readChunk(peer);
            }
        }
    }
}
