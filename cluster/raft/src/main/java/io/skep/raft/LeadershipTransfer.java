package io.skep.raft;

import static io.skep.raft.RaftOutput.message;

import io.skep.raft.RaftEffect.Completed;
import io.skep.raft.RaftException.Kind;
import io.skep.raft.RaftState.Role;
import io.skep.wire.RaftTimeoutNow;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Hands leadership to the most up-to-date voter. Proposals are held during a transfer, so that the target can catch up.
 */
final class LeadershipTransfer {

    private final RaftState state;
    private final RaftOutput output;
    private final Followers followers;
    private final Proposals proposals;

    private @Nullable String transferTarget;
    private boolean transferSent;
    private long transferDeadline;
    private final List<Long> transferTickets = new ArrayList<>();
    private final List<Long> leavingTickets = new ArrayList<>();
    private final ArrayDeque<RaftInput.Propose> heldProposals = new ArrayDeque<>();

    LeadershipTransfer(RaftState state, RaftOutput output, Followers followers, Proposals proposals) {
        this.state = state;
        this.output = output;
        this.followers = followers;
        this.proposals = proposals;
    }

    boolean inProgress() {
        return transferTarget != null;
    }

    long deadline() {
        return transferTarget != null ? transferDeadline : Long.MAX_VALUE;
    }

    void hold(RaftInput.Propose propose) {
        heldProposals.add(propose);
    }

    void request(long ticket) {
        if (state.role != Role.LEADER) {
            output.fail(ticket, Kind.NOT_LEADER, "this manager is not the leader");
            return;
        }
        if (transferTarget == null && !beginTransfer()) {
            output.fail(ticket, Kind.REFUSED, "no other voting manager is reachable");
            return;
        }
        transferTickets.add(ticket);
    }

    /**
     * Starts a transfer because this leader is to be removed; the request fails afterwards, to be retried on the next
     * leader.
     */
    void beforeLeaving(long ticket) {
        if (beginTransfer()) {
            leavingTickets.add(ticket);
        } else {
            output.fail(ticket, Kind.REFUSED, "no other voting manager is reachable");
        }
    }

    /** Tells the best voter to start an election without waiting for it to catch up. */
    void handOverNow() {
        FollowerProgress target = bestTransferee();
        if (target != null) {
            output.send(target.id, message().setTimeoutNow(RaftTimeoutNow.getDefaultInstance()));
        }
    }

    void leadershipLost() {
        endTransfer(true, "");
    }

    void drive() {
        if (transferTarget == null) {
            return;
        }
        if (state.now >= transferDeadline) {
            endTransfer(false, "leadership transfer to manager " + transferTarget + " timed out");
            return;
        }
        FollowerProgress target = followers.get(transferTarget);
        if (target != null && !transferSent && target.matchIndex == state.log.lastIndex()) {
            transferSent = true;
            output.send(target.id, message().setTimeoutNow(RaftTimeoutNow.getDefaultInstance()));
        }
    }

    private boolean beginTransfer() {
        FollowerProgress target = bestTransferee();
        if (target == null) {
            return false;
        }
        transferTarget = target.id;
        transferSent = false;
        transferDeadline = state.now + state.timing.electionMaxMillis();
        return true;
    }

    private @Nullable FollowerProgress bestTransferee() {
        FollowerProgress best = null;
        for (FollowerProgress peer : followers.all()) {
            if (state.log.membership().isVoter(peer.id, peer.incarnation)
                    && followers.reachable(peer)
                    && !peer.diskFailed
                    && (best == null || peer.matchIndex > best.matchIndex)) {
                best = peer;
            }
        }
        return best;
    }

    private void endTransfer(boolean done, String reason) {
        transferTarget = null;
        for (long ticket : transferTickets) {
            if (done) {
                output.add(new Completed(ticket, state.commitIndex));
            } else {
                output.fail(ticket, Kind.REFUSED, reason);
            }
        }
        transferTickets.clear();
        for (long ticket : leavingTickets) {
            output.fail(ticket, done ? Kind.NOT_LEADER : Kind.REFUSED, done ? "leadership was transferred" : reason);
        }
        leavingTickets.clear();
        List<RaftInput.Propose> held = new ArrayList<>(heldProposals);
        heldProposals.clear();
        for (RaftInput.Propose propose : held) {
            proposals.propose(propose);
        }
    }
}
