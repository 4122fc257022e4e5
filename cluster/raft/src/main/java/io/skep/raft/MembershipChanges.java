package io.skep.raft;

import io.skep.raft.RaftEffect.Completed;
import io.skep.raft.RaftException.Kind;
import io.skep.raft.RaftState.Role;
import io.skep.wire.RaftEntryType;
import io.skep.wire.RaftMember;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The leader's changes to the configuration, one member at a time: requested additions and removals, and its own
 * promotions, demotions and address updates. At most {@link #CHANGES_MAX} requests wait.
 */
final class MembershipChanges {
    static final int CHANGES_MAX = 64;

    private static final int CAUGHT_UP_ENTRIES = 64;

    /** A change that is queued or not yet committed; a removal has no address. */
    record MembershipChange(
            long ticket, String nodeId, @Nullable String address) {}

    private final RaftState state;
    private final RaftOutput output;
    private final LogWriter writer;
    private final Followers followers;
    private final KnownPeers known;
    private final LeadershipTransfer transfer;

    private final ArrayDeque<MembershipChange> changes = new ArrayDeque<>();
    private final List<MembershipChange> changesInLog = new ArrayList<>();

    MembershipChanges(
            RaftState state,
            RaftOutput output,
            LogWriter writer,
            Followers followers,
            KnownPeers known,
            LeadershipTransfer transfer) {
        this.state = state;
        this.output = output;
        this.writer = writer;
        this.followers = followers;
        this.known = known;
        this.transfer = transfer;
    }

    void enqueue(MembershipChange change) {
        if (state.role != Role.LEADER) {
            output.fail(change.ticket(), Kind.NOT_LEADER, "this manager is not the leader");
        } else if (changes.size() >= CHANGES_MAX) {
            output.fail(
                    change.ticket(), Kind.REFUSED, "too many pending membership changes: the limit is " + CHANGES_MAX);
        } else {
            changes.add(change);
        }
    }

    void drive() {
        Iterator<MembershipChange> inLog = changesInLog.iterator();
        while (inLog.hasNext()) {
            MembershipChange change = inLog.next();
            if (fulfilled(change, state.log.membershipAt(state.commitIndex))) {
                inLog.remove();
                output.add(new Completed(change.ticket(), state.commitIndex));
            } else if (state.log.membershipIndex() <= state.commitIndex
                    && state.log.membership().get(change.nodeId()) == null) {
                inLog.remove();
                output.fail(
                        change.ticket(),
                        Kind.REFUSED,
                        "manager " + change.nodeId() + " was removed before it became a voter");
            }
        }
        while (!changes.isEmpty() && mayChangeMembership()) {
            startChange(changes.removeFirst());
        }
        if (mayChangeMembership()) {
            RaftMember maintained = nextMemberUpdate();
            if (maintained != null) {
                changeMembership(state.log.membership().with(maintained));
            }
        }
    }

    void leadershipLost() {
        for (MembershipChange change : changes) {
            output.fail(change.ticket(), Kind.NOT_LEADER, "this manager is no longer the leader");
        }
        changes.clear();
        for (MembershipChange change : changesInLog) {
            output.fail(change.ticket(), Kind.UNKNOWN, "this manager lost leadership before the change was committed");
        }
        changesInLog.clear();
    }

    private boolean mayChangeMembership() {
        return state.role == Role.LEADER
                && state.commitIndex >= state.termStartIndex
                && state.log.membershipIndex() <= state.commitIndex
                && !transfer.inProgress();
    }

    private static boolean fulfilled(MembershipChange change, RaftConfiguration membership) {
        if (change.address() == null) {
            return membership.get(change.nodeId()) == null;
        }
        RaftMember member = membership.get(change.nodeId());
        return member != null && member.getVoter() && member.getAddress().equals(change.address());
    }

    private void startChange(MembershipChange change) {
        if (fulfilled(change, state.log.membership())) {
            output.add(new Completed(change.ticket(), state.commitIndex));
            return;
        }
        String newAddress = change.address();
        RaftMember existing = state.log.membership().get(change.nodeId());
        if (newAddress != null) {
            changesInLog.add(change);
            known.forgetAdvertisedAddress(change.nodeId());
            known.setRoute(change.nodeId(), newAddress);
            if (existing == null) {
                changeMembership(state.log
                        .membership()
                        .with(RaftMember.newBuilder()
                                .setNodeId(change.nodeId())
                                .setAddress(newAddress)
                                .build()));
            } else if (!existing.getAddress().equals(newAddress)) {
                changeMembership(state.log
                        .membership()
                        .with(existing.toBuilder().setAddress(newAddress).build()));
            }
            return;
        }
        RaftConfiguration rest = state.log.membership().without(change.nodeId());
        if (rest.voters() == 0) {
            output.fail(change.ticket(), Kind.REFUSED, "cannot remove the only manager");
        } else if (existing != null && existing.getVoter() && !reachesQuorum(rest)) {
            output.fail(
                    change.ticket(),
                    Kind.REFUSED,
                    "can't remove member from the raft: this would result in a loss of quorum");
        } else if (change.nodeId().equals(state.self)) {
            transfer.beforeLeaving(change.ticket());
        } else {
            changesInLog.add(change);
            changeMembership(rest);
        }
    }

    private boolean reachesQuorum(RaftConfiguration membership) {
        long count = membership.members().stream()
                .filter(member -> member.getVoter()
                        && followers.reachable(member.getNodeId())
                        && (member.getNodeId().equals(state.self)
                                || followers.voterValue(member.getNodeId(), 1, peer -> 1) == 1))
                .count();
        return count >= membership.quorum();
    }

    /** Returns the next pending address change, promotion or demotion, or null if there is none. */
    private @Nullable RaftMember nextMemberUpdate() {
        for (RaftMember member : state.log.membership().members()) {
            String id = member.getNodeId();
            String current = id.equals(state.self) ? state.address : known.advertisedAddress(id);
            if (current != null && !current.equals(member.getAddress())) {
                output.emitLog(
                        false,
                        "member address changed from " + member.getAddress() + " to " + current + " node.id=" + id);
                return member.toBuilder().setAddress(current).build();
            }
            FollowerProgress peer = followers.get(id);
            if (peer == null || !followers.reachable(peer) || peer.incarnation == 0) {
                continue;
            }
            if (!member.getVoter()
                    && peer.mode == FollowerProgress.Mode.REPLICATE
                    && peer.matchIndex + CAUGHT_UP_ENTRIES >= state.log.lastIndex()
                    && peer.matchIndex >= state.commitIndex - CAUGHT_UP_ENTRIES) {
                output.emitLog(false, "learner has caught up, promoting it to voter node.id=" + id);
                return member.toBuilder()
                        .setVoter(true)
                        .setIncarnation(peer.incarnation)
                        .build();
            }
            if (member.getVoter() && peer.incarnation != member.getIncarnation()) {
                RaftMember learner =
                        member.toBuilder().setVoter(false).clearIncarnation().build();
                if (reachesQuorum(state.log.membership().with(learner))) {
                    output.emitLog(
                            true, "member lost its log, demoting it to learner until it catches up node.id=" + id);
                    return learner;
                }
            }
        }
        return null;
    }

    private void changeMembership(RaftConfiguration membership) {
        writer.appendNewEntry(
                RaftEntryType.RAFT_ENTRY_TYPE_MEMBERSHIP, membership.toWire().toByteString());
        followers.syncProgress();
    }
}
