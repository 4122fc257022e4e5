package io.skep.raft;

import io.skep.wire.RaftHardState;
import io.skep.wire.RaftSnapshotMeta;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The variables of one Raft server that several parts of {@link RaftCore} use. Only the core's thread touches them. */
final class RaftState {
    /** The Raft role of a manager. */
    enum Role {
        FOLLOWER,
        PRE_CANDIDATE,
        CANDIDATE,
        LEADER
    }

    final String self;
    final String address;
    final long incarnation;
    final RaftTiming timing;
    final RaftLimits limits;
    final RandomGenerator random;
    final RaftLog log;

    long term;
    String votedFor;
    long group;
    /** Whether the term, the vote or the group has changed since the last write. */
    boolean hardStateDirty;

    long now;
    Role role = Role.FOLLOWER;

    @Nullable
    String leader;

    long commitIndex;
    /** The last index that was passed to the state machine. */
    long applyIndex;
    /** The last index on stable storage. */
    long durable;

    RaftSnapshotMeta snapshot;
    boolean diskFailed;

    /** On a follower, the last index that is known to match the leader's log. */
    long matchIndex;
    /** On a follower, the leader's latest heartbeat round. */
    long leaderRound;
    /** On a follower, whether the last chunk of a snapshot is being written, which freezes the log. */
    boolean installing;
    /** On the leader, the index of the first entry of its term. */
    long termStartIndex;

    RaftState(
            String self,
            String address,
            RaftTiming timing,
            RaftLimits limits,
            RandomGenerator random,
            RaftHardState hardState,
            RaftLog log,
            RaftSnapshotMeta snapshot,
            long nowMillis) {
        this.self = self;
        this.address = address;
        this.timing = timing;
        this.limits = limits;
        this.random = random;
        this.log = log;
        this.term = hardState.getTerm();
        this.votedFor = hardState.getVote();
        this.group = hardState.getGroup();
        this.incarnation = hardState.getIncarnation();
        this.snapshot = snapshot;
        this.commitIndex = snapshot.getIndex();
        this.applyIndex = commitIndex;
        this.matchIndex = commitIndex;
        this.durable = log.lastIndex();
        this.now = nowMillis;
    }

    RaftHardState hardState() {
        return RaftHardState.newBuilder()
                .setTerm(term)
                .setVote(votedFor)
                .setGroup(group)
                .setIncarnation(incarnation)
                .build();
    }

    boolean isOnlyVoter() {
        return log.membership().voters() == 1 && log.membership().isVoter(self, incarnation);
    }
}
