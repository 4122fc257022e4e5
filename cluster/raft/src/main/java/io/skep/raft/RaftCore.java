package io.skep.raft;

import com.google.protobuf.ByteString;
import io.skep.raft.RaftEffect.Apply;
import io.skep.raft.RaftEffect.Compact;
import io.skep.raft.RaftEffect.Completed;
import io.skep.raft.RaftEffect.Failed;
import io.skep.raft.RaftEffect.LeadershipChanged;
import io.skep.raft.RaftEffect.LogMessage;
import io.skep.raft.RaftEffect.Persist;
import io.skep.raft.RaftEffect.ReadChunk;
import io.skep.raft.RaftEffect.Restore;
import io.skep.raft.RaftEffect.Rewrite;
import io.skep.raft.RaftEffect.Send;
import io.skep.raft.RaftEffect.TakeSnapshot;
import io.skep.raft.RaftEffect.WriteChunk;
import io.skep.raft.RaftException.Kind;
import io.skep.wire.RaftAppend;
import io.skep.wire.RaftAppendAnswer;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftEntryType;
import io.skep.wire.RaftHardState;
import io.skep.wire.RaftHeartbeat;
import io.skep.wire.RaftMember;
import io.skep.wire.RaftMessage;
import io.skep.wire.RaftRead;
import io.skep.wire.RaftReadAnswer;
import io.skep.wire.RaftSnapshotAnswer;
import io.skep.wire.RaftSnapshotChunk;
import io.skep.wire.RaftSnapshotMeta;
import io.skep.wire.RaftTimeoutNow;
import io.skep.wire.RaftVote;
import io.skep.wire.RaftVoteAnswer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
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
 * <p>Bounds: the in-memory log by {@link RaftLimits} (snapshots), in-flight messages by the window in
 * {@link FollowerProgress}, unapplied entries passed to the state machine by {@link #APPLY_WINDOW_BYTES}, pending reads
 * by {@link #READS_MAX} and pending membership changes by {@link #CHANGES_MAX}. The caller bounds proposals.
 */
final class RaftCore {
    static final int READS_MAX = 10_000;
    static final int CHANGES_MAX = 64;
    static final long APPLY_WINDOW_BYTES = 4 << 20;

    private static final long APPLY_BYTES = 1 << 20;
    private static final int STALL_MILLIS = 200;
    private static final int DISK_RETRY_MILLIS = 1000;
    private static final int SNAPSHOT_RETRY_MILLIS = 1000;
    private static final int SNAPSHOT_FAILED_RETRY_MILLIS = 10_000;
    private static final int RETIRED_MILLIS = 5000;
    private static final int CAUGHT_UP_ENTRIES = 64;
    private static final int UNKNOWN_PEERS_MAX = 64;

    /** The Raft role of a manager. */
    enum Role {
        FOLLOWER,
        PRE_CANDIDATE,
        CANDIDATE,
        LEADER
    }

    /** This manager's view of a member. */
    record MemberView(String nodeId, String address, boolean voter, boolean leader, boolean reachable) {}

    private record PendingWrite(long sequence, long firstIndex) {}

    private record DeferredSend(long sequence, Send send) {}

    private record Proposal(long ticket, long index) {}

    private record ApplyBatch(long index, long bytes) {}

    /** A local read that waits for its read index, or for that index to be applied. */
    private record LocalRead(long ticket, long deadline) {}

    private record WaitingRead(LocalRead read, long index) {}

    /** A read that the leader must confirm: its own (empty peer) or a follower's. */
    private record LeaderRead(
            String peer, long peerReadId, @Nullable LocalRead own, long round, long index) {}

    /** A membership change that is queued or not yet committed. */
    private record MembershipChange(
            long ticket, String nodeId, @Nullable String address) {}

    private static final class IncomingSnapshot {
        private final RaftSnapshotMeta meta;
        private int next;
        private boolean writing;

        private IncomingSnapshot(RaftSnapshotMeta meta) {
            this.meta = meta;
        }
    }

    private final String self;
    private final String address;
    private final RaftTiming timing;
    private final RaftLimits limits;
    private final RandomGenerator random;

    private final RaftLog log;
    private long term;
    private String votedFor;
    private long group;
    private final long incarnation;

    private Role role = Role.FOLLOWER;
    private @Nullable String leader;
    private long now;
    private long commitIndex;
    private long applyIndex;
    private long durable;
    private RaftSnapshotMeta snapshot;

    private final List<RaftEffect> effects = new ArrayList<>();
    private boolean hardStateDirty;
    private long unsavedFrom = Long.MAX_VALUE;
    private long sequence;
    private long epoch = 1;
    private final ArrayDeque<PendingWrite> pendingWrites = new ArrayDeque<>();
    private final ArrayDeque<DeferredSend> afterWrites = new ArrayDeque<>();
    private final List<Send> heldForWrite = new ArrayList<>();
    private boolean diskFailed;
    private boolean diskRetrying;
    private long diskRetryMillis;

    private long electionDeadline;
    private boolean contacted;
    private long contactMillis;
    private boolean postponed;
    private int attempts;
    private final Set<String> votes = new HashSet<>();
    private final Set<String> denials = new HashSet<>();
    private long ownVoteSequence = Long.MAX_VALUE;
    private boolean campaignByTransfer;

    private long leaderRound;
    private long matchIndex;
    private long acknowledgedMatch;
    private Set<String> unreachable = Set.of();
    private @Nullable IncomingSnapshot receiving;
    private boolean installing;

    private final Map<String, FollowerProgress> peers = new TreeMap<>();
    private final Map<String, String> routes = new HashMap<>();
    private final Map<String, String> learnedAddresses = new HashMap<>();
    private final Map<String, Long> lastContactMillis = new HashMap<>();
    private final Set<Long> foreignGroups = new HashSet<>();

    private long termStartIndex;
    private long round;
    private long heartbeatDeadline;
    private boolean commitAdvanced;
    private final ArrayDeque<Proposal> proposals = new ArrayDeque<>();
    private final ArrayDeque<RaftInput.Propose> heldProposals = new ArrayDeque<>();
    private final ArrayDeque<MembershipChange> changes = new ArrayDeque<>();
    private final List<MembershipChange> changesInLog = new ArrayList<>();
    private @Nullable String transferTarget;
    private boolean transferSent;
    private long transferDeadline;
    private final List<Long> transferTickets = new ArrayList<>();
    private final List<Long> leavingTickets = new ArrayList<>();

    private final List<LocalRead> newReads = new ArrayList<>();
    private final List<LocalRead> forwardedReads = new ArrayList<>();
    private long readId;
    private long readForwardedMillis;
    private final List<WaitingRead> waitingReads = new ArrayList<>();
    private final List<LeaderRead> leaderReads = new ArrayList<>();

    private final ArrayDeque<ApplyBatch> applyWindow = new ArrayDeque<>();
    private long applyWindowBytes;
    /** Snapshots that the state machine has not restored yet. */
    private final Set<Long> restoring = new HashSet<>();

    private boolean snapshotRunning;
    private long snapshotRetryMillis;
    private long bytesSinceSnapshot;
    private final List<Long> rewriteTickets = new ArrayList<>();
    private final List<Long> rewritesRunning = new ArrayList<>();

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
        this.readId = random.nextLong();
        electionDeadline = isOnlyVoter() ? nowMillis : nowMillis + electionTimeout();
    }

    /**
     * Processes inputs and timers.
     *
     * @param nowMillis the current time, which never decreases
     * @param inputs in the order of their arrival
     * @return the effects to execute, in order
     */
    List<RaftEffect> step(long nowMillis, List<? extends RaftInput> inputs) {
        now = nowMillis;
        for (RaftInput input : inputs) {
            handle(input);
        }
        tick();
        finish();
        List<RaftEffect> result = List.copyOf(effects);
        effects.clear();
        return result;
    }

    /** Returns when {@link #step} must next be called if there is no input. */
    long deadline() {
        long deadline = role == Role.LEADER ? heartbeatDeadline : electionDeadline;
        if (role == Role.LEADER && transferTarget != null) {
            deadline = Math.min(deadline, transferDeadline);
        }
        if (diskFailed && !diskRetrying) {
            deadline = Math.min(deadline, diskRetryMillis);
        }
        if (!forwardedReads.isEmpty() && leader != null && role != Role.LEADER) {
            deadline = Math.min(deadline, readForwardedMillis + timing.heartbeatMillis());
        }
        for (List<LocalRead> reads : List.of(newReads, forwardedReads)) {
            if (!reads.isEmpty()) {
                deadline = Math.min(deadline, reads.getFirst().deadline());
            }
        }
        for (WaitingRead waiting : waitingReads) {
            deadline = Math.min(deadline, waiting.read().deadline());
        }
        return deadline;
    }

    Role role() {
        return role;
    }

    long term() {
        return term;
    }

    @Nullable
    String leader() {
        return leader;
    }

    long commitIndex() {
        return commitIndex;
    }

    RaftLog log() {
        return log;
    }

    RaftHardState hardState() {
        return RaftHardState.newBuilder()
                .setTerm(term)
                .setVote(votedFor)
                .setGroup(group)
                .setIncarnation(incarnation)
                .build();
    }

    /** Returns whether this manager is the leader and has passed all entries of earlier terms to the state machine. */
    boolean ready() {
        return role == Role.LEADER && applyIndex >= termStartIndex;
    }

    /** Returns the members as this manager sees them. */
    List<MemberView> memberViews() {
        List<MemberView> views = new ArrayList<>();
        for (RaftMember member : log.membership().members()) {
            String id = member.getNodeId();
            boolean leads = id.equals(leader);
            views.add(new MemberView(id, member.getAddress(), member.getVoter(), leads, reachable(id)));
        }
        return views;
    }

    private boolean reachable(String id) {
        if (id.equals(self)) {
            return true;
        }
        if (role == Role.LEADER) {
            FollowerProgress peer = peers.get(id);
            return peer != null && reachable(peer);
        }
        if (leader != null && !id.equals(leader)) {
            return !unreachable.contains(id);
        }
        Long at = lastContactMillis.get(id);
        return at != null && now - at <= timing.electionMaxMillis();
    }

    private boolean reachable(FollowerProgress peer) {
        return !peer.disconnected && now - peer.lastContactMillis <= 3L * timing.heartbeatMillis();
    }

    private void handle(RaftInput input) {
        switch (input) {
            case RaftInput.Received received -> receive(received.from(), received.message());
            case RaftInput.Disconnected disconnected -> disconnected(disconnected.nodeId());
            case RaftInput.LearnAddress hint -> routes.put(hint.nodeId(), hint.address());
            case RaftInput.Propose propose -> propose(propose);
            case RaftInput.Read read -> read(read.ticket());
            case RaftInput.PutMember put ->
                enqueueChange(new MembershipChange(put.ticket(), put.nodeId(), put.address()));
            case RaftInput.RemoveMember remove ->
                enqueueChange(new MembershipChange(remove.ticket(), remove.nodeId(), null));
            case RaftInput.TransferLeadership transfer -> transfer(transfer.ticket());
            case RaftInput.StepDown giveUp -> stepDown(giveUp.reason());
            case RaftInput.Rewrite rewrite -> rewriteTickets.add(rewrite.ticket());
            case RaftInput.Persisted persisted -> persisted(persisted.sequence());
            case RaftInput.PersistFailed failed -> persistFailed(failed.epoch(), failed.reason());
            case RaftInput.Applied applied -> applied(applied.index());
            case RaftInput.SnapshotTaken taken -> snapshotTaken(taken.meta());
            case RaftInput.SnapshotFailed failed -> snapshotFailed(failed.reason());
            case RaftInput.ChunkRead read -> chunkRead(read);
            case RaftInput.ChunkReadFailed failed -> chunkReadFailed(failed);
            case RaftInput.ChunkWritten written -> chunkWritten(written);
            case RaftInput.ChunkWriteFailed failed -> chunkWriteFailed(failed);
            case RaftInput.Rewritten rewritten -> effects.add(new Completed(rewritten.ticket(), log.startIndex()));
            case RaftInput.CompactionFailed failed ->
                emitLog(true, "failed to delete obsolete files: " + failed.reason());
            case RaftInput.RewriteFailed failed ->
                effects.add(new Failed(failed.ticket(), Kind.REFUSED, failed.reason()));
        }
    }

    // Messages

    private void receive(String from, RaftMessage message) {
        if (!message.getTo().equals(self) || from.equals(self)) {
            return;
        }
        if (group == 0) {
            boolean fromLeader = switch (message.getKindCase()) {
                case HEARTBEAT, APPEND, SNAPSHOT_CHUNK -> message.getGroup() != 0;
                default -> false;
            };
            if (!fromLeader) {
                return;
            }
            group = message.getGroup();
            hardStateDirty = true;
        } else if (message.getGroup() != group) {
            if (foreignGroups.size() < UNKNOWN_PEERS_MAX && foreignGroups.add(message.getGroup())) {
                emitLog(
                        true,
                        "ignoring manager node.id=" + from + " at " + message.getFromAddress()
                                + ": it belongs to another cluster, or to this one before --force-new-cluster;"
                                + " make it leave and join again");
            }
            return;
        }
        if (!message.getFromAddress().isEmpty()) {
            if (learnedAddresses.size() >= UNKNOWN_PEERS_MAX) {
                learnedAddresses.keySet().removeIf(id -> log.membership().get(id) == null);
                lastContactMillis.keySet().removeIf(id -> log.membership().get(id) == null);
            }
            learnedAddresses.put(from, message.getFromAddress());
            routes.put(from, message.getFromAddress());
        }
        lastContactMillis.put(from, now);
        switch (message.getKindCase()) {
            case VOTE -> handleVoteRequest(from, message, message.getVote());
            case VOTE_ANSWER -> handleVoteResponse(from, message, message.getVoteAnswer());
            case HEARTBEAT -> handleHeartbeat(from, message, message.getHeartbeat());
            case APPEND -> handleAppendEntries(from, message, message.getAppend());
            case APPEND_ANSWER -> handleAppendResponse(from, message, message.getAppendAnswer());
            case SNAPSHOT_CHUNK -> handleSnapshotChunk(from, message, message.getSnapshotChunk());
            case SNAPSHOT_ANSWER -> handleSnapshotResponse(from, message, message.getSnapshotAnswer());
            case TIMEOUT_NOW -> handleTimeoutNow(from, message);
            case READ -> handleReadIndex(from, message, message.getRead());
            case READ_ANSWER -> handleReadIndexResponse(message.getReadAnswer());
            case PART, KIND_NOT_SET -> {
                // The transport reassembles parts. An unknown kind comes from a newer version and is dropped.
            }
        }
    }

    private void disconnected(String nodeId) {
        lastContactMillis.remove(nodeId);
        FollowerProgress peer = peers.get(nodeId);
        if (peer != null) {
            peer.disconnected = true;
        }
        if (role == Role.FOLLOWER && nodeId.equals(leader)) {
            contacted = false;
            if (promotable()) {
                electionDeadline = Math.min(electionDeadline, now + 10 + random.nextInt(50));
            }
        }
    }

    // Elections

    private boolean promotable() {
        return !diskFailed && !installing && log.membership().isVoter(self, incarnation);
    }

    private boolean isOnlyVoter() {
        return log.membership().voters() == 1 && log.membership().isVoter(self, incarnation);
    }

    private int electionTimeout() {
        return timing.electionMinMillis() + random.nextInt(timing.electionMaxMillis() - timing.electionMinMillis() + 1);
    }

    /** Returns how long a round of votes may take; longer after each that failed, for the sake of slow disks. */
    private int roundTimeout() {
        int base = Math.min(timing.electionMaxMillis(), (timing.electionMinMillis() / 4) << Math.min(attempts, 3));
        return base + random.nextInt(base);
    }

    private int retryDelay() {
        return 30 + random.nextInt(100 << Math.min(attempts, 3));
    }

    private boolean leaseActive() {
        if (role == Role.LEADER) {
            return quorumActiveSince(now - timing.leaseMillis());
        }
        return leader != null && contacted && now - contactMillis < timing.leaseMillis();
    }

    private boolean quorumActiveSince(long millis) {
        return log.membership().quorumValue(id -> {
                    FollowerProgress peer = peers.get(id);
                    return id.equals(self) ? now : peer == null ? Long.MIN_VALUE : peer.lastContactMillis;
                })
                >= millis;
    }

    private void tick() {
        if (role == Role.LEADER) {
            if (quorumActiveSince(now - timing.electionMaxMillis())) {
                postponed = false;
            } else if (now - heartbeatDeadline > STALL_MILLIS && !postponed) {
                // This process was stalled and sent no heartbeats, so the others get time to answer one.
                postponed = true;
                electionDeadline = now + timing.electionMaxMillis();
            } else if (!postponed || now >= electionDeadline) {
                emitLog(true, "stepping down: lost contact with a majority of managers");
                becomeFollower(term, null);
            }
        } else if (now >= electionDeadline) {
            if (!promotable()) {
                leader = null;
                requeueForwardedReads();
                electionDeadline = now + electionTimeout();
            } else if (now - electionDeadline > STALL_MILLIS && !postponed && !isOnlyVoter()) {
                // This process was stalled, so the leader's messages may still be queued.
                postponed = true;
                electionDeadline = now + timing.heartbeatMillis() + random.nextInt(timing.heartbeatMillis());
            } else {
                if (role != Role.FOLLOWER) {
                    attempts++;
                } else if (leader != null) {
                    emitLog(
                            false,
                            "starting an election: "
                                    + (contacted
                                            ? "no message from leader " + leader + " for " + (now - contactMillis)
                                                    + " ms"
                                            : "the connection to leader " + leader + " was closed"));
                }
                startPreVote();
            }
        }
        tickReads();
        if (diskFailed && !diskRetrying && now >= diskRetryMillis) {
            diskRetrying = true;
            hardStateDirty = true;
        }
    }

    private void startPreVote() {
        role = Role.PRE_CANDIDATE;
        leader = null;
        contacted = false;
        requeueForwardedReads();
        votes.clear();
        denials.clear();
        votes.add(self);
        electionDeadline = now + roundTimeout();
        if (votes.size() >= log.membership().quorum()) {
            startElection(false);
            return;
        }
        for (RaftMember member : log.membership().members()) {
            if (member.getVoter() && !member.getNodeId().equals(self)) {
                send(member.getNodeId(), message().setVote(voteRequest(true, false)));
            }
        }
    }

    private void startElection(boolean transfer) {
        role = Role.CANDIDATE;
        leader = null;
        contacted = false;
        requeueForwardedReads();
        term++;
        votedFor = self;
        hardStateDirty = true;
        votes.clear();
        denials.clear();
        ownVoteSequence = sequence + 1;
        campaignByTransfer = transfer;
        electionDeadline = now + 2L * roundTimeout();
        for (RaftMember member : log.membership().members()) {
            if (member.getVoter() && !member.getNodeId().equals(self)) {
                sendAfterWrite(member.getNodeId(), message().setVote(voteRequest(false, transfer)));
            }
        }
    }

    private RaftVote voteRequest(boolean preliminary, boolean transfer) {
        return RaftVote.newBuilder()
                .setPreliminary(preliminary)
                .setLastIndex(log.lastIndex())
                .setLastTerm(log.lastTerm())
                .setTransfer(transfer)
                .build();
    }

    private void handleVoteRequest(String from, RaftMessage message, RaftVote request) {
        boolean upToDate = request.getLastTerm() > log.lastTerm()
                || (request.getLastTerm() == log.lastTerm() && request.getLastIndex() >= log.lastIndex());
        boolean able = !diskFailed && !installing && log.lastIndex() > 0;
        if (request.getPreliminary()) {
            long asked = message.getTerm() + 1;
            boolean granted = able && asked > term && upToDate && !leaseActive();
            if (granted && role != Role.LEADER && role != Role.CANDIDATE) {
                // Two simultaneous candidates would split the vote, so let the requester go first.
                boolean equal = request.getLastTerm() == log.lastTerm() && request.getLastIndex() == log.lastIndex();
                if (role == Role.FOLLOWER || !equal || from.compareTo(self) < 0) {
                    role = Role.FOLLOWER;
                    electionDeadline = Math.max(electionDeadline, now + roundTimeout());
                }
            }
            send(from, message().setVoteAnswer(voteResponse(true, granted, asked)));
            return;
        }
        if (message.getTerm() > term) {
            if (leaseActive() && !request.getTransfer()) {
                send(from, message().setVoteAnswer(voteResponse(false, false, message.getTerm())));
                return;
            }
            becomeFollower(message.getTerm(), null);
            electionDeadline = now + roundTimeout();
        }
        boolean granted = able
                && message.getTerm() == term
                && upToDate
                && role == Role.FOLLOWER
                && (votedFor.isEmpty() || votedFor.equals(from));
        if (granted) {
            if (votedFor.isEmpty()) {
                votedFor = from;
                hardStateDirty = true;
            }
            electionDeadline = now + electionTimeout();
            sendAfterWrite(from, message().setVoteAnswer(voteResponse(false, true, message.getTerm())));
        } else {
            send(from, message().setVoteAnswer(voteResponse(false, false, message.getTerm())));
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
        if (message.getTerm() > term) {
            becomeFollower(message.getTerm(), null);
            electionDeadline = now + retryDelay();
            return;
        }
        boolean expected = answer.getPreliminary()
                ? role == Role.PRE_CANDIDATE && answer.getAskedTerm() == term + 1
                : role == Role.CANDIDATE && answer.getAskedTerm() == term;
        if (!expected || !log.membership().isVoter(from, message.getIncarnation())) {
            return;
        }
        if (answer.getGranted()) {
            votes.add(from);
            countVotes();
        } else if (denials.add(from)
                && log.membership().voters() - denials.size() < log.membership().quorum()) {
            electionDeadline = Math.min(electionDeadline, now + retryDelay());
        }
    }

    private void countVotes() {
        if (votes.size() < log.membership().quorum()) {
            return;
        }
        if (role == Role.PRE_CANDIDATE) {
            startElection(false);
        } else if (role == Role.CANDIDATE) {
            becomeLeader();
        }
    }

    private void handleTimeoutNow(String from, RaftMessage message) {
        if (message.getTerm() == term && role != Role.LEADER && promotable()) {
            emitLog(false, "starting an election: leadership transfer from node.id=" + from);
            startElection(true);
        }
    }

    private void becomeLeader() {
        role = Role.LEADER;
        leader = self;
        postponed = false;
        attempts = 0;
        round = 0;
        peers.clear();
        leaderReads.clear();
        receiving = null;
        appendNewEntry(RaftEntryType.RAFT_ENTRY_TYPE_NOTHING, ByteString.EMPTY);
        termStartIndex = log.lastIndex();
        syncProgress();
        heartbeatDeadline = now;
        emitLog(
                false,
                "became leader in term " + term + " with members " + log.membership()
                        + (campaignByTransfer ? " after a leadership transfer" : ""));
    }

    private void becomeFollower(long newTerm, @Nullable String newLeader) {
        Role before = role;
        boolean termChanged = newTerm > term;
        if (termChanged) {
            term = newTerm;
            votedFor = "";
            hardStateDirty = true;
        }
        boolean leaderChanged = termChanged || newLeader == null || !newLeader.equals(leader);
        role = Role.FOLLOWER;
        leader = newLeader;
        if (leaderChanged) {
            matchIndex = commitIndex;
            acknowledgedMatch = 0;
            leaderRound = 0;
            unreachable = Set.of();
            requeueForwardedReads();
            if (!installing) {
                receiving = null;
            }
        }
        if (newLeader == null) {
            contacted = false;
        }
        electionDeadline = now + electionTimeout();
        if (before == Role.LEADER) {
            failLeaderRequests();
        }
    }

    private void failLeaderRequests() {
        for (Proposal proposal : proposals) {
            fail(proposal.ticket(), Kind.UNKNOWN, "this manager lost leadership before the entry was committed");
        }
        proposals.clear();
        endTransfer(true, "");
        for (MembershipChange change : changes) {
            fail(change.ticket(), Kind.NOT_LEADER, "this manager is no longer the leader");
        }
        changes.clear();
        for (MembershipChange change : changesInLog) {
            fail(change.ticket(), Kind.UNKNOWN, "this manager lost leadership before the change was committed");
        }
        changesInLog.clear();
        for (LeaderRead read : leaderReads) {
            if (read.own() != null) {
                newReads.add(read.own());
            }
        }
        leaderReads.clear();
        peers.clear();
    }

    /** Records contact with the leader; returns false for a message of an earlier term. */
    private boolean acceptLeader(String from, RaftMessage message) {
        if (message.getTerm() < term) {
            // Tell the stale leader about the current term.
            send(from, message().setAppendAnswer(RaftAppendAnswer.getDefaultInstance()));
            return false;
        }
        if (message.getTerm() > term || role != Role.FOLLOWER || !from.equals(leader)) {
            if (message.getTerm() == term && role == Role.LEADER) {
                throw new IllegalStateException("manager " + from + " is a second leader in term " + term);
            }
            becomeFollower(message.getTerm(), from);
        }
        contacted = true;
        contactMillis = now;
        postponed = false;
        attempts = 0;
        electionDeadline = now + electionTimeout();
        return true;
    }

    // The follower's side of replication

    private void handleHeartbeat(String from, RaftMessage message, RaftHeartbeat heartbeat) {
        if (!acceptLeader(from, message)) {
            return;
        }
        if (heartbeat.getRound() >= leaderRound) {
            leaderRound = heartbeat.getRound();
            unreachable = Set.copyOf(heartbeat.getUnreachableList());
        }
        if (!installing) {
            commitIndex = Math.max(commitIndex, Math.min(heartbeat.getCommit(), matchIndex));
        }
        sendAppendResponse(from);
    }

    private void handleAppendEntries(String from, RaftMessage message, RaftAppend append) {
        if (!acceptLeader(from, message)) {
            return;
        }
        leaderRound = Math.max(leaderRound, append.getRound());
        if (installing) {
            return;
        }
        if (diskFailed) {
            sendAppendResponse(from);
            return;
        }
        long previous = append.getPreviousIndex();
        if (previous > commitIndex && log.term(previous) != append.getPreviousTerm()) {
            send(
                    from,
                    message()
                            .setAppendAnswer(appendResponse()
                                    .setRejected(true)
                                    .setRejectedIndex(previous)
                                    .setHint(conflictHint(previous))));
            return;
        }
        for (RaftEntry entry : append.getEntriesList()) {
            long index = entry.getIndex();
            if (index <= commitIndex || log.term(index) == entry.getTerm()) {
                continue;
            }
            if (index <= log.lastIndex()) {
                log.truncate(index);
                durable = Math.min(durable, index - 1);
                matchIndex = Math.min(matchIndex, index - 1);
            }
            appendToLog(entry);
        }
        matchIndex = Math.max(matchIndex, previous + append.getEntriesCount());
        commitIndex = Math.max(commitIndex, Math.min(append.getCommit(), matchIndex));
        if (durable >= matchIndex) {
            sendAppendResponse(from);
        }
    }

    /** Returns the last index at which the logs may match, given that they conflict at this one. */
    private long conflictHint(long previous) {
        if (previous > log.lastIndex()) {
            return log.lastIndex();
        }
        long conflicting = log.term(previous);
        long index = previous;
        while (index > commitIndex && log.term(index) == conflicting) {
            index--;
        }
        return index;
    }

    private RaftAppendAnswer.Builder appendResponse() {
        return RaftAppendAnswer.newBuilder()
                .setRound(leaderRound)
                .setMatch(Math.min(matchIndex, durable))
                .setLastIndex(log.lastIndex())
                .setUnable(diskFailed);
    }

    private void sendAppendResponse(String to) {
        acknowledgedMatch = Math.min(matchIndex, durable);
        send(to, message().setAppendAnswer(appendResponse()));
    }

    // The leader's side of replication

    private void appendNewEntry(RaftEntryType type, ByteString data) {
        RaftEntry entry = RaftEntry.newBuilder()
                .setIndex(log.lastIndex() + 1)
                .setTerm(term)
                .setType(type)
                .setData(data)
                .build();
        appendToLog(entry);
    }

    private void appendToLog(RaftEntry entry) {
        RaftConfiguration before = log.membership();
        log.append(entry);
        unsavedFrom = Math.min(unsavedFrom, entry.getIndex());
        if (log.membershipIndex() == entry.getIndex()) {
            for (RaftMember member : log.membership().members()) {
                RaftMember old = before.get(member.getNodeId());
                if (old == null || !old.getAddress().equals(member.getAddress())) {
                    routes.put(member.getNodeId(), member.getAddress());
                }
            }
        }
    }

    private void syncProgress() {
        for (RaftMember member : log.membership().members()) {
            if (!member.getNodeId().equals(self)) {
                FollowerProgress peer = peers.computeIfAbsent(
                        member.getNodeId(), id -> new FollowerProgress(id, Math.max(log.lastIndex(), 1), now));
                peer.retiredMillis = 0;
            }
        }
        for (FollowerProgress peer : peers.values()) {
            if (log.membership().get(peer.id) == null && peer.retiredMillis == 0) {
                peer.retiredMillis = now + RETIRED_MILLIS;
            }
        }
    }

    private void handleAppendResponse(String from, RaftMessage message, RaftAppendAnswer answer) {
        FollowerProgress peer = recordResponse(from, message);
        if (peer == null) {
            return;
        }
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
            peer.probeFrom(Math.max(log.lastIndex(), 1));
        } else if (peer.mode == FollowerProgress.Mode.PROBE && answer.getRound() > peer.sentRound + 1) {
            peer.probing = false;
        }
    }

    private @Nullable FollowerProgress recordResponse(String from, RaftMessage message) {
        if (message.getTerm() > term) {
            becomeFollower(message.getTerm(), null);
            return null;
        }
        if (role != Role.LEADER || message.getTerm() < term) {
            return null;
        }
        FollowerProgress peer = peers.get(from);
        if (peer != null) {
            peer.lastContactMillis = now;
            peer.disconnected = false;
            if (peer.incarnation != message.getIncarnation()) {
                if (peer.incarnation != 0) {
                    peer.matchIndex = 0;
                    peer.probeFrom(Math.max(log.lastIndex(), 1));
                }
                peer.incarnation = message.getIncarnation();
            }
        }
        return peer;
    }

    private long voterValue(String id, long own, ToLongFunction<FollowerProgress> value) {
        if (id.equals(self)) {
            return own;
        }
        FollowerProgress peer = peers.get(id);
        return peer != null && log.membership().isVoter(id, peer.incarnation) ? value.applyAsLong(peer) : 0;
    }

    private void advanceCommit() {
        long reached = log.membership().quorumValue(id -> voterValue(id, durable, peer -> peer.matchIndex));
        if (reached > commitIndex && log.term(reached) == term) {
            commitIndex = reached;
            commitAdvanced = true;
        }
    }

    private void replicate(FollowerProgress peer) {
        // A removed member receives the removal only once it is committed. If it had the entry earlier and this leader
        // lost it in a power failure, nobody could be elected: that member has no vote, but the longest log.
        long last = peer.retiredMillis == 0 ? log.lastIndex() : commitIndex;
        while (peer.mode != FollowerProgress.Mode.SNAPSHOT
                && !peer.diskFailed
                && peer.nextIndex <= last
                && (peer.mode == FollowerProgress.Mode.PROBE ? !peer.probing : peer.windowOpen())) {
            long previous = peer.nextIndex - 1;
            long previousTerm = log.term(previous);
            if (previousTerm == RaftLog.UNKNOWN_TERM) {
                beginSnapshot(peer);
                return;
            }
            List<RaftEntry> entries = log.slice(peer.nextIndex, last, limits.appendBytes());
            RaftAppend.Builder append = RaftAppend.newBuilder()
                    .setRound(round)
                    .setCommit(commitIndex)
                    .setPreviousIndex(previous)
                    .setPreviousTerm(previousTerm)
                    .addAllEntries(entries);
            long bytes = 0;
            for (RaftEntry entry : entries) {
                bytes += entry.getSerializedSize();
            }
            peer.sentRound = round;
            peer.sentCommitIndex = commitIndex;
            if (peer.mode == FollowerProgress.Mode.PROBE) {
                peer.probing = true;
            } else {
                peer.nextIndex += entries.size();
                peer.sent(peer.nextIndex - 1, bytes);
            }
            send(peer.id, message().setAppend(append));
        }
    }

    private void broadcastHeartbeat() {
        round++;
        heartbeatDeadline = now + timing.heartbeatMillis();
        for (FollowerProgress peer : peers.values()) {
            sendHeartbeat(peer);
        }
    }

    private void sendHeartbeat(FollowerProgress peer) {
        RaftHeartbeat.Builder heartbeat =
                RaftHeartbeat.newBuilder().setRound(round).setCommit(Math.min(commitIndex, peer.matchIndex));
        for (RaftMember member : log.membership().members()) {
            if (!reachable(member.getNodeId())) {
                heartbeat.addUnreachable(member.getNodeId());
            }
        }
        peer.sentCommitIndex = Math.min(commitIndex, peer.matchIndex);
        send(peer.id, message().setHeartbeat(heartbeat));
    }

    // Proposals

    private void propose(RaftInput.Propose propose) {
        if (role != Role.LEADER || propose.term() != term) {
            fail(
                    propose.ticket(),
                    Kind.NOT_LEADER,
                    role == Role.LEADER
                            ? "this manager is the leader of term " + term + ", not " + propose.term()
                            : "this manager is not the leader");
        } else if (transferTarget != null) {
            heldProposals.add(propose);
        } else {
            appendNewEntry(RaftEntryType.RAFT_ENTRY_TYPE_DATA, propose.data());
            proposals.add(new Proposal(propose.ticket(), log.lastIndex()));
        }
    }

    // Transfer of leadership

    private void transfer(long ticket) {
        if (role != Role.LEADER) {
            fail(ticket, Kind.NOT_LEADER, "this manager is not the leader");
            return;
        }
        if (transferTarget == null && !beginTransfer()) {
            fail(ticket, Kind.REFUSED, "no other voting manager is reachable");
            return;
        }
        transferTickets.add(ticket);
    }

    private boolean beginTransfer() {
        FollowerProgress target = bestTransferee();
        if (target == null) {
            return false;
        }
        transferTarget = target.id;
        transferSent = false;
        transferDeadline = now + timing.electionMaxMillis();
        return true;
    }

    private @Nullable FollowerProgress bestTransferee() {
        FollowerProgress best = null;
        for (FollowerProgress peer : peers.values()) {
            if (log.membership().isVoter(peer.id, peer.incarnation)
                    && reachable(peer)
                    && !peer.diskFailed
                    && (best == null || peer.matchIndex > best.matchIndex)) {
                best = peer;
            }
        }
        return best;
    }

    private void driveTransfer() {
        if (transferTarget == null) {
            return;
        }
        if (now >= transferDeadline) {
            endTransfer(false, "leadership transfer to manager " + transferTarget + " timed out");
            return;
        }
        FollowerProgress target = peers.get(transferTarget);
        if (target != null && !transferSent && target.matchIndex == log.lastIndex()) {
            transferSent = true;
            send(target.id, message().setTimeoutNow(RaftTimeoutNow.getDefaultInstance()));
        }
    }

    private void endTransfer(boolean done, String reason) {
        transferTarget = null;
        for (long ticket : transferTickets) {
            if (done) {
                effects.add(new Completed(ticket, commitIndex));
            } else {
                fail(ticket, Kind.REFUSED, reason);
            }
        }
        transferTickets.clear();
        for (long ticket : leavingTickets) {
            fail(ticket, done ? Kind.NOT_LEADER : Kind.REFUSED, done ? "leadership was transferred" : reason);
        }
        leavingTickets.clear();
        List<RaftInput.Propose> held = new ArrayList<>(heldProposals);
        heldProposals.clear();
        for (RaftInput.Propose propose : held) {
            propose(propose);
        }
    }

    private void stepDown(String reason) {
        if (role != Role.LEADER) {
            return;
        }
        emitLog(true, "stepping down: " + reason);
        FollowerProgress target = bestTransferee();
        if (target != null) {
            send(target.id, message().setTimeoutNow(RaftTimeoutNow.getDefaultInstance()));
        }
        becomeFollower(term, null);
    }

    // Membership

    private void enqueueChange(MembershipChange change) {
        if (role != Role.LEADER) {
            fail(change.ticket(), Kind.NOT_LEADER, "this manager is not the leader");
        } else if (changes.size() >= CHANGES_MAX) {
            fail(change.ticket(), Kind.REFUSED, "too many pending membership changes: the limit is " + CHANGES_MAX);
        } else {
            changes.add(change);
        }
    }

    private void driveMembership() {
        Iterator<MembershipChange> inLog = changesInLog.iterator();
        while (inLog.hasNext()) {
            MembershipChange change = inLog.next();
            if (fulfilled(change, log.membershipAt(commitIndex))) {
                inLog.remove();
                effects.add(new Completed(change.ticket(), commitIndex));
            } else if (log.membershipIndex() <= commitIndex && log.membership().get(change.nodeId()) == null) {
                inLog.remove();
                fail(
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
                changeMembership(log.membership().with(maintained));
            }
        }
    }

    private boolean mayChangeMembership() {
        return role == Role.LEADER
                && commitIndex >= termStartIndex
                && log.membershipIndex() <= commitIndex
                && transferTarget == null;
    }

    private static boolean fulfilled(MembershipChange change, RaftConfiguration membership) {
        if (change.address() == null) {
            return membership.get(change.nodeId()) == null;
        }
        RaftMember member = membership.get(change.nodeId());
        return member != null && member.getVoter() && member.getAddress().equals(change.address());
    }

    private void startChange(MembershipChange change) {
        if (fulfilled(change, log.membership())) {
            effects.add(new Completed(change.ticket(), commitIndex));
            return;
        }
        String newAddress = change.address();
        RaftMember known = log.membership().get(change.nodeId());
        if (newAddress != null) {
            changesInLog.add(change);
            learnedAddresses.remove(change.nodeId());
            routes.put(change.nodeId(), newAddress);
            if (known == null) {
                changeMembership(log.membership()
                        .with(RaftMember.newBuilder()
                                .setNodeId(change.nodeId())
                                .setAddress(newAddress)
                                .build()));
            } else if (!known.getAddress().equals(newAddress)) {
                changeMembership(log.membership()
                        .with(known.toBuilder().setAddress(newAddress).build()));
            }
            return;
        }
        RaftConfiguration rest = log.membership().without(change.nodeId());
        if (rest.voters() == 0) {
            fail(change.ticket(), Kind.REFUSED, "cannot remove the only manager");
        } else if (known != null && known.getVoter() && !reachesQuorum(rest)) {
            fail(
                    change.ticket(),
                    Kind.REFUSED,
                    "can't remove member from the raft: this would result in a loss of quorum");
        } else if (change.nodeId().equals(self)) {
            if (beginTransfer()) {
                leavingTickets.add(change.ticket());
            } else {
                fail(change.ticket(), Kind.REFUSED, "no other voting manager is reachable");
            }
        } else {
            changesInLog.add(change);
            changeMembership(rest);
        }
    }

    private boolean reachesQuorum(RaftConfiguration membership) {
        long count = membership.members().stream()
                .filter(member -> member.getVoter()
                        && reachable(member.getNodeId())
                        && (member.getNodeId().equals(self) || voterValue(member.getNodeId(), 1, peer -> 1) == 1))
                .count();
        return count >= membership.quorum();
    }

    /** Returns the next pending address change, promotion or demotion, or null if there is none. */
    private @Nullable RaftMember nextMemberUpdate() {
        for (RaftMember member : log.membership().members()) {
            String id = member.getNodeId();
            String current = id.equals(self) ? address : learnedAddresses.get(id);
            if (current != null && !current.equals(member.getAddress())) {
                emitLog(
                        false,
                        "member address changed from " + member.getAddress() + " to " + current + " node.id=" + id);
                return member.toBuilder().setAddress(current).build();
            }
            FollowerProgress peer = peers.get(id);
            if (peer == null || !reachable(peer) || peer.incarnation == 0) {
                continue;
            }
            if (!member.getVoter()
                    && peer.mode == FollowerProgress.Mode.REPLICATE
                    && peer.matchIndex + CAUGHT_UP_ENTRIES >= log.lastIndex()
                    && peer.matchIndex >= commitIndex - CAUGHT_UP_ENTRIES) {
                emitLog(false, "learner has caught up, promoting it to voter node.id=" + id);
                return member.toBuilder()
                        .setVoter(true)
                        .setIncarnation(peer.incarnation)
                        .build();
            }
            if (member.getVoter() && peer.incarnation != member.getIncarnation()) {
                RaftMember learner =
                        member.toBuilder().setVoter(false).clearIncarnation().build();
                if (reachesQuorum(log.membership().with(learner))) {
                    emitLog(true, "member lost its log, demoting it to learner until it catches up node.id=" + id);
                    return learner;
                }
            }
        }
        return null;
    }

    private void changeMembership(RaftConfiguration membership) {
        appendNewEntry(
                RaftEntryType.RAFT_ENTRY_TYPE_MEMBERSHIP, membership.toWire().toByteString());
        syncProgress();
    }

    // Reads

    private void read(long ticket) {
        if (newReads.size() + forwardedReads.size() + waitingReads.size() + leaderReads.size() >= READS_MAX) {
            fail(ticket, Kind.NOT_LEADER, "too many reads are waiting for a leader: the limit is " + READS_MAX);
            return;
        }
        newReads.add(new LocalRead(ticket, now + 2L * timing.electionMaxMillis()));
    }

    private void handleReadIndex(String from, RaftMessage message, RaftRead read) {
        if (role == Role.LEADER && message.getTerm() <= term && leaderReads.size() < READS_MAX) {
            leaderReads.add(new LeaderRead(from, read.getId(), null, 0, 0));
        }
    }

    private void handleReadIndexResponse(RaftReadAnswer answer) {
        if (answer.getId() == readId && !forwardedReads.isEmpty()) {
            for (LocalRead read : forwardedReads) {
                waitingReads.add(new WaitingRead(read, answer.getIndex()));
            }
            forwardedReads.clear();
        }
    }

    /** Requeues the reads that were forwarded to the previous leader. */
    private void requeueForwardedReads() {
        newReads.addAll(0, forwardedReads);
        forwardedReads.clear();
    }

    private void tickReads() {
        expire(newReads);
        expire(forwardedReads);
        Iterator<WaitingRead> waiting = waitingReads.iterator();
        while (waiting.hasNext()) {
            WaitingRead read = waiting.next();
            if (now >= read.read().deadline()) {
                waiting.remove();
                failRead(read.read());
            }
        }
        leaderReads.removeIf(read -> {
            LocalRead own = read.own();
            if (own != null && now >= own.deadline()) {
                failRead(own);
                return true;
            }
            return false;
        });
        if (!forwardedReads.isEmpty() && leader != null && now - readForwardedMillis >= timing.heartbeatMillis()) {
            sendReadIndex(leader);
        }
    }

    private void expire(List<LocalRead> reads) {
        while (!reads.isEmpty() && now >= reads.getFirst().deadline()) {
            failRead(reads.removeFirst());
        }
    }

    private void failRead(LocalRead read) {
        fail(
                read.ticket(),
                Kind.NOT_LEADER,
                "no leader confirmed a read within " + 2 * timing.electionMaxMillis() + " ms");
    }

    private void driveReads() {
        if (role == Role.LEADER) {
            for (LocalRead read : newReads) {
                leaderReads.add(new LeaderRead("", 0, read, 0, 0));
            }
            newReads.clear();
            confirmReads();
        } else if (diskFailed && isOnlyVoter()) {
            // No other manager can lead, so every entry on this disk stays in the log, and there are no others.
            commitIndex = durable;
            newReads.forEach(read -> waitingReads.add(new WaitingRead(read, commitIndex)));
            newReads.clear();
        } else if (leader != null && forwardedReads.isEmpty() && !newReads.isEmpty()) {
            forwardedReads.addAll(newReads);
            newReads.clear();
            readId++;
            sendReadIndex(leader);
        }
        waitingReads.removeIf(waiting -> {
            if (waiting.index() <= applyIndex) {
                effects.add(new Completed(waiting.read().ticket(), waiting.index()));
                return true;
            }
            return false;
        });
    }

    private void sendReadIndex(String whom) {
        readForwardedMillis = now;
        send(whom, message().setRead(RaftRead.newBuilder().setId(readId)));
    }

    private void confirmReads() {
        if (leaderReads.isEmpty() || commitIndex < termStartIndex) {
            return;
        }
        boolean waitsForRound = false;
        for (int i = 0; i < leaderReads.size(); i++) {
            LeaderRead read = leaderReads.get(i);
            if (read.round() == 0) {
                leaderReads.set(i, new LeaderRead(read.peer(), read.peerReadId(), read.own(), round + 1, commitIndex));
                waitsForRound = true;
            } else if (read.round() > round) {
                waitsForRound = true;
            }
        }
        if (waitsForRound && confirmedRound() >= round) {
            broadcastHeartbeat();
        }
        long confirmed = confirmedRound();
        leaderReads.removeIf(read -> {
            if (read.round() > confirmed) {
                return false;
            }
            LocalRead own = read.own();
            if (own != null) {
                waitingReads.add(new WaitingRead(own, read.index()));
            } else {
                send(
                        read.peer(),
                        message()
                                .setReadAnswer(RaftReadAnswer.newBuilder()
                                        .setId(read.peerReadId())
                                        .setIndex(read.index())));
            }
            return true;
        });
    }

    private long confirmedRound() {
        return log.membership().quorumValue(id -> voterValue(id, round, peer -> peer.ackedRound));
    }

    // The disk

    private void persisted(long upTo) {
        while (!pendingWrites.isEmpty() && pendingWrites.getFirst().sequence() <= upTo) {
            pendingWrites.removeFirst();
        }
        durable = durableIndex();
        while (!afterWrites.isEmpty() && afterWrites.getFirst().sequence() <= upTo) {
            effects.add(afterWrites.removeFirst().send());
        }
        if (diskFailed) {
            diskFailed = false;
            diskRetrying = false;
            electionDeadline = isOnlyVoter() ? now : now + electionTimeout();
            emitLog(true, "the log is writable again, resuming");
        }
        if (role == Role.CANDIDATE && ownVoteSequence <= upTo) {
            ownVoteSequence = Long.MAX_VALUE;
            votes.add(self);
            countVotes();
        }
    }

    private long durableIndex() {
        long first = unsavedFrom;
        for (PendingWrite write : pendingWrites) {
            first = Math.min(first, write.firstIndex());
        }
        return first == Long.MAX_VALUE ? log.lastIndex() : first - 1;
    }

    private void persistFailed(long failedEpoch, String reason) {
        if (failedEpoch != epoch) {
            return;
        }
        epoch++;
        if (!diskFailed) {
            emitLog(
                    true,
                    "failed to write the log: " + reason + "; retrying every second, and acknowledging no entries"
                            + " until it succeeds");
        }
        stepDown("failed to write the log: " + reason);
        durable = durableIndex();
        if (durable < log.lastIndex()) {
            log.truncate(durable + 1);
        }
        pendingWrites.clear();
        afterWrites.clear();
        heldForWrite.clear();
        unsavedFrom = Long.MAX_VALUE;
        hardStateDirty = true;
        commitIndex = Math.min(commitIndex, durable);
        matchIndex = Math.min(matchIndex, durable);
        diskFailed = true;
        diskRetrying = false;
        diskRetryMillis = now + DISK_RETRY_MILLIS;
        if (role != Role.FOLLOWER) {
            becomeFollower(term, null);
        }
    }

    private void persist() {
        if (diskFailed && !diskRetrying) {
            return;
        }
        boolean entries = unsavedFrom <= log.lastIndex();
        if (hardStateDirty || entries) {
            sequence++;
            List<RaftEntry> unsaved = entries ? log.slice(unsavedFrom, log.lastIndex(), Long.MAX_VALUE) : List.of();
            effects.add(new Persist(sequence, epoch, hardStateDirty ? hardState() : null, unsaved));
            pendingWrites.add(new PendingWrite(sequence, unsavedFrom));
            unsavedFrom = Long.MAX_VALUE;
            hardStateDirty = false;
        }
        for (Send send : heldForWrite) {
            if (pendingWrites.isEmpty()) {
                effects.add(send);
            } else {
                afterWrites.add(new DeferredSend(sequence, send));
            }
        }
        heldForWrite.clear();
    }

    // The state machine

    private void applied(long index) {
        while (!applyWindow.isEmpty() && applyWindow.getFirst().index() <= index) {
            applyWindowBytes -= applyWindow.removeFirst().bytes();
        }
        if (restoring.removeIf(restored -> restored <= index)) {
            compact(false);
        }
    }

    private void applyCommitted() {
        long limit = Math.min(commitIndex, durable);
        while (applyIndex < limit && applyWindowBytes < APPLY_WINDOW_BYTES) {
            List<RaftEntry> entries = log.slice(applyIndex + 1, limit, APPLY_BYTES);
            long bytes = 0;
            for (RaftEntry entry : entries) {
                bytes += entry.getSerializedSize();
            }
            applyIndex = entries.getLast().getIndex();
            applyWindow.add(new ApplyBatch(applyIndex, bytes));
            applyWindowBytes += bytes;
            bytesSinceSnapshot += bytes;
            effects.add(new Apply(entries));
            while (!proposals.isEmpty() && proposals.getFirst().index() <= applyIndex) {
                Proposal proposal = proposals.removeFirst();
                effects.add(new Completed(proposal.ticket(), proposal.index()));
            }
        }
        maybeSnapshot();
    }

    private void maybeSnapshot() {
        if (snapshotRunning || installing) {
            return;
        }
        long entries = applyIndex - snapshot.getIndex();
        if (!rewriteTickets.isEmpty()) {
            rewritesRunning.addAll(rewriteTickets);
            rewriteTickets.clear();
            if (entries == 0 && applyIndex == 0) {
                finishRewrites();
            } else {
                takeSnapshot();
            }
        } else if (entries > 0
                && (entries >= limits.snapshotEntries() || bytesSinceSnapshot >= limits.snapshotBytes())
                && now >= snapshotRetryMillis) {
            takeSnapshot();
        }
    }

    private void takeSnapshot() {
        snapshotRunning = true;
        effects.add(new TakeSnapshot(RaftSnapshotMeta.newBuilder()
                .setIndex(applyIndex)
                .setTerm(log.term(applyIndex))
                .setMembership(log.membershipAt(applyIndex).toWire())
                .setId(random.nextLong())
                .build()));
    }

    private void snapshotTaken(RaftSnapshotMeta meta) {
        snapshotRunning = false;
        boolean rewriting = !rewritesRunning.isEmpty();
        if (meta.getIndex() > snapshot.getIndex()) {
            snapshot = meta;
            bytesSinceSnapshot = log.bytes(meta.getIndex(), applyIndex);
        }
        compact(rewriting);
        if (rewriting) {
            finishRewrites();
        }
    }

    private void finishRewrites() {
        for (long ticket : rewritesRunning) {
            effects.add(
                    new Rewrite(ticket, log.start(), log.slice(log.startIndex() + 1, log.lastIndex(), Long.MAX_VALUE)));
        }
        rewritesRunning.clear();
    }

    private void snapshotFailed(String reason) {
        snapshotRunning = false;
        snapshotRetryMillis = now + SNAPSHOT_FAILED_RETRY_MILLIS;
        for (long ticket : rewritesRunning) {
            fail(ticket, Kind.REFUSED, "failed to write snapshot: " + reason);
        }
        rewritesRunning.clear();
        emitLog(
                true,
                "failed to write snapshot: " + reason + "; the log grows until a snapshot succeeds, retrying in "
                        + SNAPSHOT_FAILED_RETRY_MILLIS / 1000 + " s");
    }

    private void compact(boolean wholly) {
        long upTo = snapshot.getIndex();
        if (!wholly) {
            long bytes = 0;
            for (int count = 0; upTo > log.startIndex() && count < limits.trailingEntries(); count++) {
                bytes += log.entry(upTo).getSerializedSize();
                if (bytes > limits.trailingBytes()) {
                    break;
                }
                upTo--;
            }
        }
        Set<Long> inUse = new HashSet<>();
        inUse.add(snapshot.getIndex());
        inUse.addAll(restoring);
        for (FollowerProgress peer : peers.values()) {
            if (peer.mode == FollowerProgress.Mode.SNAPSHOT) {
                inUse.add(peer.snapshotIndex);
                upTo = wholly ? upTo : Math.min(upTo, peer.snapshotIndex);
            }
        }
        log.compact(upTo);
        effects.add(new Compact(log.startIndex(), Set.copyOf(inUse)));
    }

    // Snapshots for members that are behind

    private void beginSnapshot(FollowerProgress peer) {
        peer.mode = FollowerProgress.Mode.SNAPSHOT;
        peer.snapshotIndex = snapshot.getIndex();
        peer.snapshotChunk = 0;
        readChunk(peer);
        emitLog(
                false,
                "follower is too far behind, sending the snapshot at index " + peer.snapshotIndex + " node.id="
                        + peer.id);
    }

    private void readChunk(FollowerProgress peer) {
        peer.snapshotReading = true;
        peer.snapshotMillis = now;
        effects.add(new ReadChunk(peer.id, peer.snapshotIndex, peer.snapshotChunk));
    }

    private void chunkRead(RaftInput.ChunkRead read) {
        FollowerProgress peer = peers.get(read.peer());
        if (role != Role.LEADER
                || peer == null
                || peer.mode != FollowerProgress.Mode.SNAPSHOT
                || peer.snapshotIndex != read.meta().getIndex()
                || peer.snapshotChunk != read.chunk()) {
            return;
        }
        peer.snapshotReading = false;
        send(
                peer.id,
                message()
                        .setSnapshotChunk(RaftSnapshotChunk.newBuilder()
                                .setRound(round)
                                .setMeta(read.meta())
                                .setChunk(read.chunk())
                                .setData(read.data())
                                .setLast(read.last())));
    }

    private void chunkReadFailed(RaftInput.ChunkReadFailed failed) {
        emitLog(true, "failed to read snapshot for follower node.id=" + failed.peer() + ": " + failed.reason());
        FollowerProgress peer = peers.get(failed.peer());
        if (peer != null && peer.mode == FollowerProgress.Mode.SNAPSHOT) {
            peer.snapshotReading = false;
            if (peer.snapshotIndex != snapshot.getIndex()) {
                peer.probeFrom(peer.matchIndex + 1);
            }
        }
    }

    private void handleSnapshotResponse(String from, RaftMessage message, RaftSnapshotAnswer answer) {
        FollowerProgress peer = recordResponse(from, message);
        if (peer == null) {
            return;
        }
        peer.ackedRound = Math.max(peer.ackedRound, answer.getRound());
        if (peer.mode != FollowerProgress.Mode.SNAPSHOT || answer.getIndex() != peer.snapshotIndex) {
            return;
        }
        if (answer.getDone()) {
            peer.matchIndex = Math.max(peer.matchIndex, peer.snapshotIndex);
            peer.probeFrom(peer.matchIndex + 1);
            peer.mode = FollowerProgress.Mode.REPLICATE;
            if (peer.snapshotIndex != snapshot.getIndex()) {
                compact(false);
            }
        } else if (answer.getNextChunk() != peer.snapshotChunk && !peer.snapshotReading) {
            peer.snapshotChunk = answer.getNextChunk();
            readChunk(peer);
        }
    }

    private void tickSnapshots() {
        for (FollowerProgress peer : peers.values()) {
            if (peer.mode != FollowerProgress.Mode.SNAPSHOT || now - peer.snapshotMillis < SNAPSHOT_RETRY_MILLIS) {
                continue;
            }
            if (!reachable(peer)) {
                // Do not retain the snapshot and the log after it for an unreachable follower.
                peer.probeFrom(peer.matchIndex + 1);
                peer.probing = true;
                peer.sentRound = round;
            } else if (!peer.snapshotReading) {
                readChunk(peer);
            }
        }
    }

    private void handleSnapshotChunk(String from, RaftMessage message, RaftSnapshotChunk chunk) {
        if (!acceptLeader(from, message)) {
            return;
        }
        leaderRound = Math.max(leaderRound, chunk.getRound());
        if (installing || diskFailed) {
            return;
        }
        RaftSnapshotMeta meta = chunk.getMeta();
        if (containsSnapshotEntry(meta)) {
            if (durable >= meta.getIndex()) {
                commitIndex = Math.max(commitIndex, meta.getIndex());
                matchIndex = Math.max(matchIndex, meta.getIndex());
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
        installing = chunk.getLast();
        effects.add(new WriteChunk(meta, chunk.getChunk(), chunk.getData(), chunk.getLast()));
    }

    private boolean containsSnapshotEntry(RaftSnapshotMeta meta) {
        return meta.getIndex() <= commitIndex || log.term(meta.getIndex()) == meta.getTerm();
    }

    private void chunkWritten(RaftInput.ChunkWritten written) {
        RaftSnapshotMeta meta = written.meta();
        if (written.last()) {
            installing = false;
            receiving = null;
            log.reset(meta.getIndex(), meta.getTerm(), RaftConfiguration.of(meta.getMembership()));
            snapshot = meta;
            bytesSinceSnapshot = 0;
            commitIndex = meta.getIndex();
            applyIndex = meta.getIndex();
            applyWindow.clear();
            applyWindowBytes = 0;
            unsavedFrom = Long.MAX_VALUE;
            durable = meta.getIndex();
            matchIndex = meta.getIndex();
            effects.add(new Restore(meta.getIndex()));
            restoring.add(meta.getIndex());
            emitLog(false, "installed the leader's snapshot at index " + meta.getIndex());
            if (role == Role.FOLLOWER && leader != null) {
                sendSnapshotResponse(leader, meta, 0, true);
            }
            return;
        }
        IncomingSnapshot current = receiving;
        if (current != null && current.meta.equals(meta) && current.next == written.chunk()) {
            current.writing = false;
            current.next++;
            if (leader != null && role == Role.FOLLOWER) {
                sendSnapshotResponse(leader, meta, current.next, false);
            }
        }
    }

    private void chunkWriteFailed(RaftInput.ChunkWriteFailed failed) {
        installing = false;
        receiving = null;
        emitLog(true, "failed to write the leader's snapshot: " + failed.reason() + "; the leader will resend it");
    }

    private void sendSnapshotResponse(String to, RaftSnapshotMeta meta, int nextChunk, boolean done) {
        send(
                to,
                message()
                        .setSnapshotAnswer(RaftSnapshotAnswer.newBuilder()
                                .setRound(leaderRound)
                                .setIndex(meta.getIndex())
                                .setNextChunk(nextChunk)
                                .setDone(done)));
    }

    // The end of a step

    private void finish() {
        if (role == Role.LEADER) {
            advanceCommit();
            driveTransfer();
            driveMembership();
        }
        persist();
        if (role == Role.LEADER) {
            driveReplication();
        } else if (role == Role.FOLLOWER && leader != null && Math.min(matchIndex, durable) > acknowledgedMatch) {
            sendAppendResponse(leader);
        }
        driveReads();
        applyCommitted();
        driveReads();
        notifyLeadership();
    }

    private void driveReplication() {
        if (now >= heartbeatDeadline) {
            boolean settled = log.membershipIndex() <= commitIndex;
            peers.values().removeIf(peer -> settled && peer.retiredMillis != 0 && now >= peer.retiredMillis);
            tickSnapshots();
            broadcastHeartbeat();
        }
        for (FollowerProgress peer : peers.values()) {
            replicate(peer);
            if (commitAdvanced && peer.sentCommitIndex < Math.min(commitIndex, peer.matchIndex)) {
                sendHeartbeat(peer);
            }
        }
        commitAdvanced = false;
    }

    private void notifyLeadership() {
        boolean ready = ready();
        if (term != notifiedTerm || ready != notifiedReady || !Objects.equals(leader, notifiedLeader)) {
            notifiedTerm = term;
            notifiedLeader = leader;
            notifiedReady = ready;
            effects.add(new LeadershipChanged(term, leader, ready));
        }
    }

    private RaftMessage.Builder message() {
        return RaftMessage.newBuilder();
    }

    private void send(String to, RaftMessage.Builder message) {
        effects.add(envelope(to, message));
    }

    /** Sends a message once what is in memory now is on stable storage. */
    private void sendAfterWrite(String to, RaftMessage.Builder message) {
        heldForWrite.add(envelope(to, message));
    }

    private Send envelope(String to, RaftMessage.Builder message) {
        String route = routes.get(to);
        RaftMember member = log.membership().get(to);
        String where = route != null ? route : member != null ? member.getAddress() : "";
        return new Send(
                to,
                where,
                message.setGroup(group)
                        .setTo(to)
                        .setFromAddress(address)
                        .setTerm(term)
                        .setIncarnation(incarnation)
                        .build());
    }

    private void fail(long ticket, Kind kind, String reason) {
        effects.add(new Failed(ticket, kind, reason));
    }

    private void emitLog(boolean warning, String text) {
        effects.add(new LogMessage(warning, text));
    }
}
