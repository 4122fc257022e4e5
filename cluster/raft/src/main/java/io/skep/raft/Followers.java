package io.skep.raft;

import static io.skep.raft.RaftOutput.message;

import io.skep.wire.RaftHeartbeat;
import io.skep.wire.RaftMember;
import io.skep.wire.RaftMessage;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The leader's view of the other members: their progress, the heartbeat rounds they acknowledged, and quorums over
 * both.
 */
final class Followers {
    private static final int RETIRED_MILLIS = 5000;

    private final RaftState state;
    private final RaftOutput output;

    private final Map<String, FollowerProgress> peers = new TreeMap<>();
    private long round;
    private long heartbeatDeadline;

    Followers(RaftState state, RaftOutput output) {
        this.state = state;
        this.output = output;
    }

    /** Starts a term as leader; the first heartbeat is due at once. */
    void startTerm() {
        round = 0;
        peers.clear();
        syncProgress();
        heartbeatDeadline = state.now;
    }

    void clear() {
        peers.clear();
    }

    @Nullable
    FollowerProgress get(String id) {
        return peers.get(id);
    }

    Collection<FollowerProgress> all() {
        return peers.values();
    }

    long round() {
        return round;
    }

    long heartbeatDeadline() {
        return heartbeatDeadline;
    }

    /** Adds the members of the latest configuration, and schedules the end of replication to removed ones. */
    void syncProgress() {
        for (RaftMember member : state.log.membership().members()) {
            if (!member.getNodeId().equals(state.self)) {
                FollowerProgress peer = peers.computeIfAbsent(
                        member.getNodeId(),
                        id -> new FollowerProgress(id, Math.max(state.log.lastIndex(), 1), state.now));
                peer.retiredMillis = 0;
            }
        }
        for (FollowerProgress peer : peers.values()) {
            if (state.log.membership().get(peer.id) == null && peer.retiredMillis == 0) {
                peer.retiredMillis = state.now + RETIRED_MILLIS;
            }
        }
    }

    void dropRetired() {
        boolean settled = state.log.membershipIndex() <= state.commitIndex;
        peers.values().removeIf(peer -> settled && peer.retiredMillis != 0 && state.now >= peer.retiredMillis);
    }

    /** Records a response in this term; returns null if its sender is not being replicated to. */
    @Nullable
    FollowerProgress recordResponse(String from, RaftMessage message) {
        FollowerProgress peer = peers.get(from);
        if (peer != null) {
            peer.lastContactMillis = state.now + RaftTiming.pauseOf(message);
            peer.disconnected = false;
            if (peer.incarnation != message.getIncarnation()) {
                if (peer.incarnation != 0) {
                    peer.matchIndex = 0;
                    peer.probeFrom(Math.max(state.log.lastIndex(), 1));
                }
                peer.incarnation = message.getIncarnation();
            }
        }
        return peer;
    }

    boolean reachable(String id) {
        FollowerProgress peer = peers.get(id);
        return id.equals(state.self) || (peer != null && reachable(peer));
    }

    boolean reachable(FollowerProgress peer) {
        return !peer.disconnected && state.now - peer.lastContactMillis <= 3L * state.timing.heartbeatMillis();
    }

    boolean quorumActiveSince(long millis) {
        return state.log.membership().quorumValue(id -> {
                    FollowerProgress peer = peers.get(id);
                    return id.equals(state.self) ? state.now : peer == null ? Long.MIN_VALUE : peer.lastContactMillis;
                })
                >= millis;
    }

    /** Returns a member's contribution to a quorum: 0 unless it is a voter with the incarnation that responded. */
    long voterValue(String id, long own, ToLongFunction<FollowerProgress> value) {
        if (id.equals(state.self)) {
            return own;
        }
        FollowerProgress peer = peers.get(id);
        return peer != null && state.log.membership().isVoter(id, peer.incarnation) ? value.applyAsLong(peer) : 0;
    }

    /** Returns the latest heartbeat round that a majority has acknowledged. */
    long confirmedRound() {
        return state.log.membership().quorumValue(id -> voterValue(id, round, peer -> peer.ackedRound));
    }

    void broadcastHeartbeat() {
        round++;
        heartbeatDeadline = state.now + state.timing.heartbeatMillis();
        for (FollowerProgress peer : peers.values()) {
            sendHeartbeat(peer);
        }
    }

    void sendHeartbeat(FollowerProgress peer) {
        RaftHeartbeat.Builder heartbeat =
                RaftHeartbeat.newBuilder().setRound(round).setCommit(Math.min(state.commitIndex, peer.matchIndex));
        for (RaftMember member : state.log.membership().members()) {
            if (!reachable(member.getNodeId())) {
                heartbeat.addUnreachable(member.getNodeId());
            }
        }
        peer.sentCommitIndex = Math.min(state.commitIndex, peer.matchIndex);
        output.send(peer.id, message().setHeartbeat(heartbeat));
    }
}
