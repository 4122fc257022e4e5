package io.skep.raft;

import static io.skep.raft.RaftOutput.message;

import io.skep.wire.RaftAppend;
import io.skep.wire.RaftAppendAnswer;
import io.skep.wire.RaftEntry;
import java.util.List;

/** The leader's side of log replication: sends entries, tracks the responses and advances the commit index. */
final class Replicator {

    private final RaftState state;
    private final RaftOutput output;
    private final Followers followers;
    private final SnapshotSender snapshotSender;

    private boolean commitAdvanced;

    Replicator(RaftState state, RaftOutput output, Followers followers, SnapshotSender snapshotSender) {
        this.state = state;
        this.output = output;
        this.followers = followers;
        this.snapshotSender = snapshotSender;
    }

    void drive() {
        if (state.now >= followers.heartbeatDeadline()) {
            followers.dropRetired();
            snapshotSender.tick();
            followers.broadcastHeartbeat();
        }
        for (FollowerProgress peer : followers.all()) {
            replicate(peer);
            if (commitAdvanced && peer.sentCommitIndex < Math.min(state.commitIndex, peer.matchIndex)) {
                followers.sendHeartbeat(peer);
            }
        }
        commitAdvanced = false;
    }

    private void replicate(FollowerProgress peer) {
        // A removed member receives the removal only once it is committed. If it had the entry earlier and this leader
        // lost it in a power failure, nobody could be elected: that member has no vote, but the longest log.
        long last = peer.retiredMillis == 0 ? state.log.lastIndex() : state.commitIndex;
        while (peer.mode != FollowerProgress.Mode.SNAPSHOT
                && !peer.diskFailed
                && peer.nextIndex <= last
                && (peer.mode == FollowerProgress.Mode.PROBE ? !peer.probing : peer.windowOpen())) {
            long previous = peer.nextIndex - 1;
            long previousTerm = state.log.term(previous);
            if (previousTerm == RaftLog.UNKNOWN_TERM) {
                snapshotSender.begin(peer);
                return;
            }
            List<RaftEntry> entries = state.log.slice(peer.nextIndex, last, state.limits.appendBytes());
            RaftAppend.Builder append = RaftAppend.newBuilder()
                    .setRound(followers.round())
                    .setCommit(state.commitIndex)
                    .setPreviousIndex(previous)
                    .setPreviousTerm(previousTerm)
                    .addAllEntries(entries);
            long bytes = 0;
            for (RaftEntry entry : entries) {
                bytes += entry.getSerializedSize();
            }
            peer.sentRound = followers.round();
            peer.sentCommitIndex = state.commitIndex;
            if (peer.mode == FollowerProgress.Mode.PROBE) {
                peer.probing = true;
            } else {
                peer.nextIndex += entries.size();
                peer.sent(peer.nextIndex - 1, bytes);
            }
            output.send(peer.id, message().setAppend(append));
        }
    }

    void handleResponse(FollowerProgress peer, RaftAppendAnswer answer) {
        peer.ackedRound = Math.max(peer.ackedRound, answer.getRound());
        if (answer.getUnable()) {
            peer.diskFailed = true;
            if (peer.mode != FollowerProgress.Mode.SNAPSHOT) {
                peer.probeFrom(peer.matchIndex + 1);
            }
            return;
        }
        peer.diskFailed = false;
        if (peer.mode == FollowerProgress.Mode.SNAPSHOT) {
            peer.matchIndex = Math.max(peer.matchIndex, answer.getMatch());
            return;
        }
        if (answer.getRejected()) {
            boolean stale = answer.getRejectedIndex() <= peer.matchIndex
                    || (peer.mode == FollowerProgress.Mode.PROBE && answer.getRejectedIndex() != peer.nextIndex - 1);
            if (!stale) {
                peer.probeFrom(
                        Math.max(peer.matchIndex + 1, Math.min(answer.getRejectedIndex(), answer.getHint() + 1)));
            }
            return;
        }
        if (answer.getMatch() > peer.matchIndex) {
            peer.matchIndex = answer.getMatch();
            peer.acknowledged(peer.matchIndex);
            if (peer.mode == FollowerProgress.Mode.PROBE) {
                peer.mode = FollowerProgress.Mode.REPLICATE;
                peer.probing = false;
                peer.nextIndex = peer.matchIndex + 1;
            } else {
                peer.nextIndex = Math.max(peer.nextIndex, peer.matchIndex + 1);
            }
        }
        if (peer.mode == FollowerProgress.Mode.REPLICATE
                && answer.getRound() > peer.sentRound
                && answer.getLastIndex() < peer.nextIndex - 1) {
            peer.probeFrom(peer.matchIndex + 1);
        } else if (peer.mode == FollowerProgress.Mode.REPLICATE
                && answer.getRound() > peer.sentRound
                && answer.getMatch() < peer.matchIndex) {
            // The follower restarted or had no leader for a while, and no longer knows how far its log matches. Without
            // a probe it would serve no read until the next entry.
            peer.matchIndex = 0;
            peer.probeFrom(Math.max(state.log.lastIndex(), 1));
        } else if (peer.mode == FollowerProgress.Mode.PROBE && answer.getRound() > peer.sentRound + 1) {
            peer.probing = false;
        }
    }

    void advanceCommit() {
        long reached = state.log
                .membership()
                .quorumValue(id -> followers.voterValue(id, state.durable, peer -> peer.matchIndex));
        if (reached > state.commitIndex && state.log.term(reached) == state.term) {
            state.commitIndex = reached;
            commitAdvanced = true;
        }
    }
}
