package io.skep.raft;

import static io.skep.raft.RaftOutput.message;

import com.google.protobuf.ByteString;
import io.skep.raft.MembershipChanges.MembershipChange;
import io.skep.raft.RaftEffect.Completed;
import io.skep.raft.RaftEffect.Failed;
import io.skep.raft.RaftEffect.LeadershipChanged;
import io.skep.raft.RaftException.Kind;
import io.skep.raft.RaftState.Role;
import io.skep.wire.RaftAppendAnswer;
import io.skep.wire.RaftEntryType;
import io.skep.wire.RaftHardState;
import io.skep.wire.RaftMember;
import io.skep.wire.RaftMessage;
import io.skep.wire.RaftSnapshotMeta;
import io.skep.wire.RaftVote;
import io.skep.wire.RaftVoteAnswer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The Raft protocol for one manager, as a deterministic state machine: it takes inputs and the time, and returns
 * effects. It has no threads, clock or random source of its own, so a simulation can run whole clusters from a seed.
 *
 * <p>It guarantees the properties in Ongaro's "Consensus: Bridging Theory and Practice": Election Safety (one leader
 * per term), Log Matching (logs that agree on an entry's index and term agree on all earlier entries), Leader
 * Completeness (an entry stored on a majority in its leader's term is in the log of every later leader), and therefore
 * State Machine Safety (all managers apply the same entries in the same order).
 *
 * <ul>
 *   <li><b>Persistence.</b> Votes and append acknowledgements are sent only after the corresponding write is on stable
 *       storage. A leader replicates entries in parallel with its own write, and counts itself only once that is
 *       durable. Entries are applied when they are committed and locally durable.
 *   <li><b>Elections.</b> A pre-vote checks whether an election could be won, without disrupting the cluster. A manager
 *       with recent leader contact rejects pre-votes and votes, except during a leadership transfer. A follower whose
 *       connection to the leader breaks drops that lease and starts a pre-vote immediately. A leader that loses contact
 *       with a majority steps down (check quorum).
 *   <li><b>Incarnations.</b> A vote or acknowledgement counts only if the sender is a voter, with the same incarnation,
 *       in the latest configuration in this manager's log. A manager that lost its data directory is demoted to
 *       learner, and promoted with its new incarnation once it has caught up.
 *   <li><b>Membership</b> changes one member at a time. Each change is a log entry that takes effect when appended. The
 *       next change waits until the previous one is committed and the leader has committed an entry of its own term.
 *   <li><b>Reads</b> use ReadIndex: record the commit index, then wait until a majority acknowledges a later heartbeat.
 *   <li><b>After a disk failure</b> the manager discards unsynced entries, steps down, stops voting and acknowledging,
 *       and retries every second. A sole voter keeps serving reads.
 * </ul>
 *
 * <p>This class runs elections and role changes, and dispatches the other inputs to its parts, which share a
 * {@link RaftState} and state their own bounds. {@link RaftLimits} bounds the in-memory log, and the caller bounds
 * proposals.
 */
final class RaftCore {
    private static final int STALL_MILLIS = 200;
    private static final int FOREIGN_GROUPS_MAX = 64;

    /** This manager's view of a member. */
    record MemberView(String nodeId, String address, boolean voter, boolean leader, boolean reachable) {}

    private final RaftState state;
    private final KnownPeers known;
    private final RaftOutput output;
    private final LogWriter writer;
    private final Followers followers;
    private final Proposals proposals;
    private final LogApplier applier;
    private final SnapshotSender snapshotSender;
    private final SnapshotReceiver snapshotReceiver;
    private final Replicator replicator;
    private final EntryReceiver entryReceiver;
    private final LeadershipTransfer transfer;
    private final MembershipChanges membership;
    private final ReadIndex reads;

    private long electionDeadline;
    private boolean contacted;
    private long contactMillis;
    private long leaderPauseMillis;
    private boolean postponed;
    private int attempts;
    private final Set<String> votes = new HashSet<>();
    private final Set<String> denials = new HashSet<>();
    private long ownVoteSequence = Long.MAX_VALUE;

    /** The last durable index when a write failed; -1 once a later entry has been written. */
    private long durableAtFailure = -1;

    private boolean campaignByTransfer;

    private final Set<Long> foreignGroups = new HashSet<>();

    private long notifiedTerm = -1;
    private @Nullable String notifiedLeader;
    private boolean notifiedReady;

    /**
     * Creates a core from the recovered state.
     *
     * @param snapshot metadata of the latest snapshot, already restored in the state machine, or the default instance
     * @param random randomizes timeouts
     */
    RaftCore(
            String self,
            String address,
            RaftTiming timing,
            RaftLimits limits,
            RandomGenerator random,
            RaftHardState hardState,
            RaftLog log,
            RaftSnapshotMeta snapshot,
            long nowMillis) {
        state = new RaftState(self, address, timing, limits, random, hardState, log, snapshot, nowMillis);
        known = new KnownPeers(state);
        output = new RaftOutput(state, known);
        writer = new LogWriter(state, output, known);
        followers = new Followers(state, output);
        proposals = new Proposals(state, output, writer);
        applier = new LogApplier(state, output, followers, proposals);
        snapshotSender = new SnapshotSender(state, output, followers, applier);
        snapshotReceiver = new SnapshotReceiver(state, output, writer, applier);
        replicator = new Replicator(state, output, followers, snapshotSender);
        entryReceiver = new EntryReceiver(state, output, writer);
        transfer = new LeadershipTransfer(state, output, followers, proposals);
        membership = new MembershipChanges(state, output, writer, followers, known, transfer);
        reads = new ReadIndex(state, output, followers);
        electionDeadline = state.isOnlyVoter() ? nowMillis : nowMillis + electionTimeout();
    }

    /**
     * Processes inputs and timers.
     *
     * @param nowMillis the current time, which never decreases
     * @param inputs in the order of their arrival
     * @return the effects to execute, in order
     */
    List<RaftEffect> step(long nowMillis, List<? extends RaftInput> inputs) {
        state.now = nowMillis;
        for (RaftInput input : inputs) {
            handle(input);
        }
        tick();
        finish();
        return output.drain();
    }

    /** Returns when {@link #step} must next be called if there is no input. */
    long deadline() {
        long deadline = state.role == Role.LEADER
                ? Math.min(followers.heartbeatDeadline(), transfer.deadline())
                : electionDeadline;
        return Math.min(deadline, Math.min(writer.deadline(), reads.deadline()));
    }

    Role role() {
        return state.role;
    }

    long term() {
        return state.term;
    }

    @Nullable
    String leader() {
        return state.leader;
    }

    long commitIndex() {
        return state.commitIndex;
    }

    RaftLog log() {
        return state.log;
    }

    RaftHardState hardState() {
        return state.hardState();
    }

    /** Returns whether this manager is the leader and has passed all entries of earlier terms to the state machine. */
    boolean ready() {
        return state.role == Role.LEADER && state.applyIndex >= state.termStartIndex;
    }

    /** Returns the members as this manager sees them. */
    List<MemberView> memberViews() {
        List<MemberView> views = new ArrayList<>();
        for (RaftMember member : state.log.membership().members()) {
            String id = member.getNodeId();
            boolean leads = id.equals(state.leader);
            views.add(new MemberView(id, member.getAddress(), member.getVoter(), leads, reachable(id)));
        }
        return views;
    }

    private boolean reachable(String id) {
        if (id.equals(state.self) || state.role == Role.LEADER) {
            return followers.reachable(id);
        }
        if (state.leader != null && !id.equals(state.leader)) {
            return entryReceiver.reachableFromLeader(id);
        }
        return known.hasRecentContact(id);
    }

    private void handle(RaftInput input) {
        switch (input) {
            case RaftInput.Received received -> receive(received.from(), received.message());
            case RaftInput.Disconnected disconnected -> disconnected(disconnected.nodeId());
            case RaftInput.LearnAddress hint -> known.setRoute(hint.nodeId(), hint.address());
            case RaftInput.Propose propose -> propose(propose);
            case RaftInput.Read read -> reads.read(read.ticket());
            case RaftInput.PutMember put ->
                membership.enqueue(new MembershipChange(put.ticket(), put.nodeId(), put.address()));
            case RaftInput.RemoveMember remove ->
                membership.enqueue(new MembershipChange(remove.ticket(), remove.nodeId(), null));
            case RaftInput.TransferLeadership request -> transfer.request(request.ticket());
            case RaftInput.StepDown request -> stepDown(request.reason());
            case RaftInput.Rewrite rewrite -> applier.rewrite(rewrite.ticket());
            case RaftInput.Persisted persisted -> persisted(persisted.sequence());
            case RaftInput.PersistFailed failed -> persistFailed(failed.epoch(), failed.reason());
            case RaftInput.Applied applied -> applier.applied(applied.index());
            case RaftInput.SnapshotTaken taken -> applier.snapshotTaken(taken.meta());
            case RaftInput.SnapshotFailed failed -> applier.snapshotFailed(failed.reason());
            case RaftInput.ChunkRead read -> snapshotSender.chunkRead(read);
            case RaftInput.ChunkReadFailed failed -> snapshotSender.chunkReadFailed(failed);
            case RaftInput.ChunkWritten written -> snapshotReceiver.chunkWritten(written);
            case RaftInput.ChunkWriteFailed failed -> snapshotReceiver.chunkWriteFailed(failed);
            case RaftInput.Rewritten rewritten -> output.add(new Completed(rewritten.ticket(), state.log.startIndex()));
            case RaftInput.CompactionFailed failed ->
                output.emitLog(true, "failed to delete obsolete files: " + failed.reason());
            case RaftInput.RewriteFailed failed ->
                output.add(new Failed(failed.ticket(), Kind.REFUSED, failed.reason()));
        }
    }

    private void propose(RaftInput.Propose propose) {
        if (transfer.inProgress() && proposals.accepts(propose)) {
            transfer.hold(propose);
        } else {
            proposals.propose(propose);
        }
    }

    // Messages

    private void receive(String from, RaftMessage message) {
        if (!message.getTo().equals(state.self) || from.equals(state.self)) {
            return;
        }
        if (state.group == 0) {
            boolean fromLeader = switch (message.getKindCase()) {
                case HEARTBEAT, APPEND, SNAPSHOT_CHUNK -> message.getGroup() != 0;
                default -> false;
            };
            if (!fromLeader) {
                return;
            }
            state.group = message.getGroup();
            state.hardStateDirty = true;
        } else if (message.getGroup() != state.group) {
            if (foreignGroups.size() < FOREIGN_GROUPS_MAX && foreignGroups.add(message.getGroup())) {
                output.emitLog(
                        true,
                        "ignoring manager node.id=" + from + " at " + message.getFromAddress()
                                + ": it belongs to another cluster, or to this one before --force-new-cluster;"
                                + " make it leave and join again");
            }
            return;
        }
        known.received(from, message.getFromAddress());
        switch (message.getKindCase()) {
            case VOTE -> handleVoteRequest(from, message, message.getVote());
            case VOTE_ANSWER -> handleVoteResponse(from, message, message.getVoteAnswer());
            case HEARTBEAT, APPEND, SNAPSHOT_CHUNK -> handleLeaderMessage(from, message);
            case APPEND_ANSWER, SNAPSHOT_ANSWER -> handleFollowerResponse(from, message);
            case TIMEOUT_NOW -> handleTimeoutNow(from, message);
            case READ -> reads.handleRequest(from, message, message.getRead());
            case READ_ANSWER -> reads.handleResponse(message.getReadAnswer());
            case PART, KIND_NOT_SET -> {
                // The transport reassembles parts. An unknown kind comes from a newer version and is dropped.
            }
        }
    }

    private void handleLeaderMessage(String from, RaftMessage message) {
        if (!acceptLeader(from, message)) {
            return;
        }
        if (message.hasHeartbeat()) {
            entryReceiver.handleHeartbeat(from, message.getHeartbeat());
        } else if (message.hasAppend()) {
            entryReceiver.handleAppendEntries(from, message.getAppend());
        } else {
            snapshotReceiver.handleChunk(from, message.getSnapshotChunk());
        }
    }

    private void handleFollowerResponse(String from, RaftMessage message) {
        if (message.getTerm() > state.term) {
            becomeFollower(message.getTerm(), null);
            return;
        }
        if (state.role != Role.LEADER || message.getTerm() < state.term) {
            return;
        }
        FollowerProgress peer = followers.recordResponse(from, message);
        if (peer == null) {
            return;
        }
        if (message.hasAppendAnswer()) {
            replicator.handleResponse(peer, message.getAppendAnswer());
        } else {
            snapshotSender.handleResponse(peer, message.getSnapshotAnswer());
        }
    }

    private void disconnected(String nodeId) {
        known.disconnected(nodeId);
        FollowerProgress peer = followers.get(nodeId);
        if (peer != null) {
            peer.disconnected = true;
        }
        if (state.role == Role.FOLLOWER && nodeId.equals(state.leader)) {
            contacted = false;
            if (promotable()) {
                electionDeadline = Math.min(electionDeadline, state.now + 10 + state.random.nextInt(50));
            }
        }
    }

    // Elections

    private boolean promotable() {
        return !state.diskFailed && !state.installing && state.log.membership().isVoter(state.self, state.incarnation);
    }

    private int electionTimeout() {
        return state.timing.electionMinMillis()
                + state.random.nextInt(state.timing.electionMaxMillis() - state.timing.electionMinMillis() + 1);
    }

    /** Returns the timeout of an election round. It grows after each failed round, to allow for slow disks. */
    private int roundTimeout() {
        int base = Math.min(
                state.timing.electionMaxMillis(), (state.timing.electionMinMillis() / 4) << Math.min(attempts, 3));
        return base + state.random.nextInt(base);
    }

    private int retryDelay() {
        return 30 + state.random.nextInt(100 << Math.min(attempts, 3));
    }

    private boolean leaseActive() {
        if (state.role == Role.LEADER) {
            return followers.quorumActiveSince(state.now - state.timing.leaseMillis());
        }
        return state.leader != null
                && contacted
                && state.now - contactMillis < state.timing.leaseMillis() + leaderPauseMillis;
    }

    private void tick() {
        if (state.role == Role.LEADER) {
            if (followers.quorumActiveSince(state.now - state.timing.electionMaxMillis())) {
                postponed = false;
            } else if (state.now - followers.heartbeatDeadline() > STALL_MILLIS && !postponed) {
                // This process was stalled and sent no heartbeats, so the others get time to answer one.
                postponed = true;
                electionDeadline = state.now + state.timing.electionMaxMillis();
            } else if (!postponed || state.now >= electionDeadline) {
                output.emitLog(true, "stepping down: lost contact with a majority of managers");
                becomeFollower(state.term, null);
            }
        } else if (state.now >= electionDeadline) {
            if (!promotable()) {
                state.leader = null;
                reads.requeueForwardedReads();
                electionDeadline = state.now + electionTimeout();
            } else if (state.now - electionDeadline > STALL_MILLIS && !postponed && !state.isOnlyVoter()) {
                // This process was stalled, so the leader's messages may still be queued.
                postponed = true;
                electionDeadline = state.now
                        + state.timing.heartbeatMillis()
                        + state.random.nextInt(state.timing.heartbeatMillis());
            } else {
                if (state.role != Role.FOLLOWER) {
                    attempts++;
                } else if (state.leader != null) {
                    output.emitLog(
                            false,
                            "starting an election: "
                                    + (contacted
                                            ? "no message from leader " + state.leader + " for "
                                                    + (state.now - contactMillis) + " ms"
                                            : "the connection to leader " + state.leader + " was closed"));
                }
                startPreVote();
            }
        }
        reads.tick();
        writer.tick();
    }

    private void startPreVote() {
        state.role = Role.PRE_CANDIDATE;
        state.leader = null;
        contacted = false;
        reads.requeueForwardedReads();
        votes.clear();
        denials.clear();
        votes.add(state.self);
        electionDeadline = state.now + roundTimeout();
        if (votes.size() >= state.log.membership().quorum()) {
            startElection(false);
            return;
        }
        for (RaftMember member : state.log.membership().members()) {
            if (member.getVoter() && !member.getNodeId().equals(state.self)) {
                output.send(member.getNodeId(), message().setVote(voteRequest(true, false)));
            }
        }
    }

    private void startElection(boolean byTransfer) {
        state.role = Role.CANDIDATE;
        state.leader = null;
        contacted = false;
        reads.requeueForwardedReads();
        state.term++;
        state.votedFor = state.self;
        state.hardStateDirty = true;
        votes.clear();
        denials.clear();
        ownVoteSequence = writer.nextSequence();
        campaignByTransfer = byTransfer;
        electionDeadline = state.now + 2L * roundTimeout();
        for (RaftMember member : state.log.membership().members()) {
            if (member.getVoter() && !member.getNodeId().equals(state.self)) {
                writer.sendAfterWrite(member.getNodeId(), message().setVote(voteRequest(false, byTransfer)));
            }
        }
    }

    private RaftVote voteRequest(boolean preliminary, boolean byTransfer) {
        return RaftVote.newBuilder()
                .setPreliminary(preliminary)
                .setLastIndex(state.log.lastIndex())
                .setLastTerm(state.log.lastTerm())
                .setTransfer(byTransfer)
                .build();
    }

    private void handleVoteRequest(String from, RaftMessage message, RaftVote request) {
        boolean upToDate = request.getLastTerm() > state.log.lastTerm()
                || (request.getLastTerm() == state.log.lastTerm() && request.getLastIndex() >= state.log.lastIndex());
        boolean able = !state.diskFailed && !state.installing && state.log.lastIndex() > 0;
        if (request.getPreliminary()) {
            long asked = message.getTerm() + 1;
            boolean granted = able && asked > state.term && upToDate && !leaseActive();
            if (granted && state.role != Role.LEADER && state.role != Role.CANDIDATE) {
                // Two simultaneous candidates would split the vote, so let the requester go first.
                boolean equal = request.getLastTerm() == state.log.lastTerm()
                        && request.getLastIndex() == state.log.lastIndex();
                if (state.role == Role.FOLLOWER || !equal || from.compareTo(state.self) < 0) {
                    state.role = Role.FOLLOWER;
                    electionDeadline = Math.max(electionDeadline, state.now + roundTimeout());
                }
            }
            output.send(from, message().setVoteAnswer(voteResponse(true, granted, asked)));
            return;
        }
        if (message.getTerm() > state.term) {
            if (leaseActive() && !request.getTransfer()) {
                output.send(from, message().setVoteAnswer(voteResponse(false, false, message.getTerm())));
                return;
            }
            becomeFollower(message.getTerm(), null);
            electionDeadline = state.now + roundTimeout();
        }
        boolean granted = able
                && message.getTerm() == state.term
                && upToDate
                && state.role == Role.FOLLOWER
                && (state.votedFor.isEmpty() || state.votedFor.equals(from));
        if (granted) {
            if (state.votedFor.isEmpty()) {
                state.votedFor = from;
                state.hardStateDirty = true;
            }
            electionDeadline = state.now + electionTimeout();
            writer.sendAfterWrite(from, message().setVoteAnswer(voteResponse(false, true, message.getTerm())));
        } else {
            output.send(from, message().setVoteAnswer(voteResponse(false, false, message.getTerm())));
        }
    }

    private static RaftVoteAnswer voteResponse(boolean preliminary, boolean granted, long asked) {
        return RaftVoteAnswer.newBuilder()
                .setPreliminary(preliminary)
                .setGranted(granted)
                .setAskedTerm(asked)
                .build();
    }

    private void handleVoteResponse(String from, RaftMessage message, RaftVoteAnswer answer) {
        if (message.getTerm() > state.term) {
            becomeFollower(message.getTerm(), null);
            electionDeadline = state.now + retryDelay();
            return;
        }
        boolean expected = answer.getPreliminary()
                ? state.role == Role.PRE_CANDIDATE && answer.getAskedTerm() == state.term + 1
                : state.role == Role.CANDIDATE && answer.getAskedTerm() == state.term;
        if (!expected || !state.log.membership().isVoter(from, message.getIncarnation())) {
            return;
        }
        if (answer.getGranted()) {
            votes.add(from);
            countVotes();
        } else if (denials.add(from)
                && state.log.membership().voters() - denials.size()
                        < state.log.membership().quorum()) {
            electionDeadline = Math.min(electionDeadline, state.now + retryDelay());
        }
    }

    private void countVotes() {
        if (votes.size() < state.log.membership().quorum()) {
            return;
        }
        if (state.role == Role.PRE_CANDIDATE) {
            startElection(false);
        } else if (state.role == Role.CANDIDATE) {
            becomeLeader();
        }
    }

    private void handleTimeoutNow(String from, RaftMessage message) {
        if (message.getTerm() == state.term && state.role != Role.LEADER && promotable()) {
            output.emitLog(false, "starting an election: leadership transfer from node.id=" + from);
            startElection(true);
        }
    }

    // Role changes

    private void becomeLeader() {
        state.role = Role.LEADER;
        state.leader = state.self;
        postponed = false;
        attempts = 0;
        snapshotReceiver.cancel();
        writer.appendNewEntry(RaftEntryType.RAFT_ENTRY_TYPE_NOTHING, ByteString.EMPTY);
        state.termStartIndex = state.log.lastIndex();
        followers.startTerm();
        output.emitLog(
                false,
                "became leader in term " + state.term + " with members " + state.log.membership()
                        + (campaignByTransfer ? " after a leadership transfer" : ""));
    }

    private void becomeFollower(long newTerm, @Nullable String newLeader) {
        Role before = state.role;
        boolean termChanged = newTerm > state.term;
        if (termChanged) {
            state.term = newTerm;
            state.votedFor = "";
            state.hardStateDirty = true;
        }
        boolean leaderChanged = termChanged || newLeader == null || !newLeader.equals(state.leader);
        state.role = Role.FOLLOWER;
        state.leader = newLeader;
        if (leaderChanged) {
            entryReceiver.leaderChanged();
            reads.requeueForwardedReads();
            if (!state.installing) {
                snapshotReceiver.cancel();
            }
        }
        if (newLeader == null) {
            contacted = false;
        }
        electionDeadline = state.now + electionTimeout();
        if (before == Role.LEADER) {
            proposals.leadershipLost();
            transfer.leadershipLost();
            membership.leadershipLost();
            reads.leadershipLost();
            followers.clear();
        }
    }

    private void stepDown(String reason) {
        if (state.role != Role.LEADER) {
            return;
        }
        output.emitLog(true, "stepping down: " + reason);
        transfer.handOverNow();
        becomeFollower(state.term, null);
    }

    /** Records contact with the leader; returns false for a message of an earlier term. */
    private boolean acceptLeader(String from, RaftMessage message) {
        if (message.getTerm() < state.term) {
            // Tell the stale leader about the current term.
            output.send(from, message().setAppendAnswer(RaftAppendAnswer.getDefaultInstance()));
            return false;
        }
        if (message.getTerm() > state.term || state.role != Role.FOLLOWER || !from.equals(state.leader)) {
            if (message.getTerm() == state.term && state.role == Role.LEADER) {
                throw new IllegalStateException("manager " + from + " is a second leader in term " + state.term);
            }
            becomeFollower(message.getTerm(), from);
        }
        contacted = true;
        contactMillis = state.now;
        leaderPauseMillis = RaftTiming.pauseOf(message);
        postponed = false;
        attempts = 0;
        electionDeadline = state.now + leaderPauseMillis + electionTimeout();
        return true;
    }

    // Disk results

    private void persisted(long upTo) {
        boolean recovered = state.diskFailed;
        writer.persisted(upTo);
        if (recovered) {
            electionDeadline = state.isOnlyVoter() ? state.now : state.now + electionTimeout();
        }
        // Wait for a durable entry: on a full disk, the small retry write may succeed while all appends fail.
        if (durableAtFailure >= 0 && state.durable > durableAtFailure) {
            durableAtFailure = -1;
            output.emitLog(true, "the log is writable again, resuming");
        }
        if (state.role == Role.CANDIDATE && ownVoteSequence <= upTo) {
            ownVoteSequence = Long.MAX_VALUE;
            votes.add(state.self);
            countVotes();
        }
    }

    private void persistFailed(long failedEpoch, String reason) {
        if (failedEpoch != writer.epoch()) {
            return;
        }
        if (durableAtFailure < 0) {
            output.emitLog(
                    true,
                    "failed to write the log: " + reason + "; retrying every second, and acknowledging no entries"
                            + " until it succeeds");
        }
        stepDown("failed to write the log: " + reason);
        writer.discardUnsynced();
        durableAtFailure = state.durable;
        if (state.role != Role.FOLLOWER) {
            becomeFollower(state.term, null);
        }
    }

    // The end of a step

    private void finish() {
        if (state.role == Role.LEADER) {
            replicator.advanceCommit();
            transfer.drive();
            membership.drive();
        }
        writer.persist();
        if (state.role == Role.LEADER) {
            replicator.drive();
        } else if (state.role == Role.FOLLOWER && state.leader != null) {
            entryReceiver.acknowledge(state.leader);
        }
        reads.drive();
        applier.applyCommitted();
        reads.drive();
        notifyLeadership();
    }

    private void notifyLeadership() {
        boolean ready = ready();
        if (state.term != notifiedTerm || ready != notifiedReady || !Objects.equals(state.leader, notifiedLeader)) {
            notifiedTerm = state.term;
            notifiedLeader = state.leader;
            notifiedReady = ready;
            output.add(new LeadershipChanged(state.term, state.leader, ready));
        }
    }
}
