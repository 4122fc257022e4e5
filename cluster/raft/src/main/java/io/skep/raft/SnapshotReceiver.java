package io.skep.raft;

import static io.skep.raft.RaftOutput.message;

import io.skep.raft.RaftEffect.WriteChunk;
import io.skep.raft.RaftState.Role;
import io.skep.wire.RaftSnapshotAnswer;
import io.skep.wire.RaftSnapshotChunk;
import io.skep.wire.RaftSnapshotMeta;
import org.jspecify.annotations.Nullable;

/** Writes the chunks of the leader's snapshot in order, and installs it after the last one. */
final class SnapshotReceiver {
    private static final class IncomingSnapshot {
        private final RaftSnapshotMeta meta;
        private int next;
        private boolean writing;

        private IncomingSnapshot(RaftSnapshotMeta meta) {
            this.meta = meta;
        }
    }

    private final RaftState state;
    private final RaftOutput output;
    private final LogWriter writer;
    private final LogApplier applier;

    private @Nullable IncomingSnapshot receiving;

    SnapshotReceiver(RaftState state, RaftOutput output, LogWriter writer, LogApplier applier) {
        this.state = state;
        this.output = output;
        this.writer = writer;
        this.applier = applier;
    }

    void handleChunk(String from, RaftSnapshotChunk chunk) {
        state.leaderRound = Math.max(state.leaderRound, chunk.getRound());
        if (state.installing || state.diskFailed) {
            return;
        }
        RaftSnapshotMeta meta = chunk.getMeta();
        if (containsSnapshotEntry(meta)) {
            if (state.durable >= meta.getIndex()) {
                state.commitIndex = Math.max(state.commitIndex, meta.getIndex());
                state.matchIndex = Math.max(state.matchIndex, meta.getIndex());
                receiving = null;
                sendSnapshotResponse(from, meta, 0, true);
            }
            return;
        }
        IncomingSnapshot current = receiving;
        if (current == null || !current.meta.equals(meta)) {
            current = new IncomingSnapshot(meta);
            receiving = current;
        }
        if (current.writing) {
            return;
        }
        if (chunk.getChunk() != current.next) {
            sendSnapshotResponse(from, meta, current.next, false);
            return;
        }
        current.writing = true;
        state.installing = chunk.getLast();
        output.add(new WriteChunk(meta, chunk.getChunk(), chunk.getData(), chunk.getLast()));
    }

    private boolean containsSnapshotEntry(RaftSnapshotMeta meta) {
        return meta.getIndex() <= state.commitIndex || state.log.term(meta.getIndex()) == meta.getTerm();
    }

    void chunkWritten(RaftInput.ChunkWritten written) {
        RaftSnapshotMeta meta = written.meta();
        if (written.last()) {
            state.installing = false;
            receiving = null;
            writer.resetTo(meta);
            state.commitIndex = meta.getIndex();
            state.matchIndex = meta.getIndex();
            applier.restore(meta);
            output.emitLog(false, "installed the leader's snapshot at index " + meta.getIndex());
            if (state.role == Role.FOLLOWER && state.leader != null) {
                sendSnapshotResponse(state.leader, meta, 0, true);
            }
            return;
        }
        IncomingSnapshot current = receiving;
        if (current != null && current.meta.equals(meta) && current.next == written.chunk()) {
            current.writing = false;
            current.next++;
            if (state.leader != null && state.role == Role.FOLLOWER) {
                sendSnapshotResponse(state.leader, meta, current.next, false);
            }
        }
    }

    void chunkWriteFailed(RaftInput.ChunkWriteFailed failed) {
        state.installing = false;
        receiving = null;
        output.emitLog(
                true, "failed to write the leader's snapshot: " + failed.reason() + "; the leader will resend it");
    }

    /** Abandons a partly received snapshot. */
    void cancel() {
        receiving = null;
    }

    private void sendSnapshotResponse(String to, RaftSnapshotMeta meta, int nextChunk, boolean done) {
        output.send(
                to,
                message()
                        .setSnapshotAnswer(RaftSnapshotAnswer.newBuilder()
                                .setRound(state.leaderRound)
                                .setIndex(meta.getIndex())
                                .setNextChunk(nextChunk)
                                .setDone(done)));
    }
}
