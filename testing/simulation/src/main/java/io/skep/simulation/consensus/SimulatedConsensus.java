package io.skep.simulation.consensus;

import com.google.protobuf.ByteString;
import io.skep.simulation.consensus.LogDisk.Entry;
import io.skep.simulation.consensus.LogDisk.QuorumMember;
import io.skep.simulation.consensus.LogDisk.Snapshot;
import io.skep.simulation.consensus.SimulatedQuorum.Moment;
import io.skep.simulation.environment.SimulatedHost;
import io.skep.simulation.environment.SimulatedProcess;
import io.skep.store.Consensus;
import io.skep.store.StateMachine;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One manager process's view of the simulated replicated log.
 *
 * <p>It follows the contract of {@link Consensus} and uses all the freedom that the contract allows: a stale leader
 * stays leader until it learns of its successor, entries can commit although the proposer got no response, lagging
 * followers receive a snapshot, and entries that a majority has not synced are lost in a crash.
 */
public final class SimulatedConsensus implements Consensus {
    private static final long HEARTBEAT_NANOS = 350_000_000;
    private static final long SILENCE_NANOS = 1_200_000_000;
    private static final long BARRIER_NANOS = 1_500_000_000;
    private static final long RETIRED_NANOS = 5_000_000_000L;
    private static final long SYNC_MIN_NANOS = 100_000;
    private static final int SYNC_SPREAD_NANOS = 2_000_000;
    private static final int SYNC_RARE = 100;
    private static final int SYNC_RARE_NANOS = 150_000_000;
    private static final int APPLY_SPREAD_NANOS = 300_000;
    private static final int ENTRIES_PER_MESSAGE_MAX = 32;

    private static final class Progress {
        long next;
        long match;
        long heardNanos;
        long round;

        /** The disk that the follower's responses refer to, or null before its first response. */
        @Nullable
        LogDisk disk;

        Progress(long next, long heardNanos) {
            this.next = next;
            this.heardNanos = heardNanos;
        }
    }

    private record Proposal(long index, long term, CompletableFuture<Long> outcome) {}

    private record PendingRead(long round, CompletableFuture<Long> index) {}

    private record Waiting(long index, CompletableFuture<Void> applied) {}

    private final SimulatedQuorum quorum;
    private final String selfId;
    private final String address;
    private final LogDisk disk;
    private final SimulatedProcess process;
    private final StateMachine machine;
    private final int snapshotEntries;
    private final List<LeadershipListener> listeners = new ArrayList<>();
    private final ArrayDeque<Proposal> proposals = new ArrayDeque<>();
    private final List<PendingRead> readings = new ArrayList<>();
    private final List<Waiting> waitings = new ArrayList<>();
    private final Map<String, Progress> progress = new LinkedHashMap<>();
    private final Map<String, CompletableFuture<Void>> changes = new TreeMap<>();
    private final Map<String, Long> retired = new TreeMap<>();
    private final List<Runnable> memberListeners = new ArrayList<>();
    private List<Member> toldMembers = List.of();
    private final ArrayDeque<Runnable> wanted = new ArrayDeque<>();
    private Leadership leadership;
    private long commit;
    private long applied;
    private long round;
    private long termStartIndex;
    private long contactNanos;
    private boolean leads;
    private boolean syncing;
    private boolean applying;
    private boolean snapshotting;

    public SimulatedConsensus(
            SimulatedQuorum quorum,
            String selfId,
            String address,
            LogDisk disk,
            SimulatedProcess process,
            StateMachine machine,
            int snapshotEntries) {
        this.quorum = quorum;
        this.selfId = selfId;
        this.address = address;
        this.disk = disk;
        this.process = process;
        this.machine = machine;
        this.snapshotEntries = snapshotEntries;
        this.leadership = new Leadership(disk.term, null, false);
        Snapshot kept = disk.snapshot;
        if (kept != null) {
            commit = kept.index();
            applied = kept.index();
            restore(kept);
        }
        quorum.join(this);
    }

    /** Initializes the log with this manager as its first member. */
    public void bootstrap() {
        disk.append(new Entry(0, null, List.of(new QuorumMember(selfId, address, true, disk))));
        disk.synced(1);
    }

    LogDisk disk() {
        return disk;
    }

    SimulatedProcess process() {
        return process;
    }

    SimulatedHost host() {
        return process.host();
    }

    boolean leads() {
        return leads;
    }

    long term() {
        return disk.term;
    }

    /** Returns the number of pending requests. */
    public int waiting() {
        return proposals.size() + readings.size() + waitings.size() + changes.size();
    }

    @Override
    public String selfId() {
        return selfId;
    }

    @Override
    public Leadership leadership() {
        return leadership;
    }

    @Override
    public void onLeadership(LeadershipListener listener) {
        listeners.add(listener);
    }

    private void leadership(Leadership next) {
        if (next.equals(leadership)) {
            return;
        }
        leadership = next;
        notifyMemberListeners();
        quorum.trace().log("leader", host().name(), () -> next.toString());
        // Listeners are notified later, in order, so a caller of leadership() may see the change first.
        quorum.time()
                .afterNanos(
                        0, () -> process.run(() -> listeners.forEach(listener -> listener.leadershipChanged(next))));
    }

    // Leading

    /** Records that this manager voted. */
    void voted(long term) {
        if (leads) {
            resign();
        }
        disk.term = term;
        leadership(new Leadership(term, null, false));
    }

    void lead(long term) {
        resign();
        disk.term = term;
        leads = true;
        round = 0;
        long now = quorum.time().nanos();
        progress.clear();
        retired.clear();
        for (QuorumMember seat : disk.members()) {
            progress.put(seat.nodeId(), new Progress(disk.last() + 1, now));
        }
        disk.append(new Entry(term, null, null));
        termStartIndex = disk.last();
        leadership(new Leadership(term, selfId, false));
        sync();
        heartbeat(term);
    }

    private void heartbeat(long term) {
        if (!leads || disk.term != term) {
            return;
        }
        checkSilence();
        if (leads) {
            notifyMemberListeners();
            broadcast();
            advanceMembership();
            quorum.time().afterNanos(HEARTBEAT_NANOS, () -> process.run(() -> heartbeat(term)));
        }
    }

    private void checkSilence() {
        long now = quorum.time().nanos();
        if (!isMajority(disk.members(), seat -> isRecentlyActive(seat.nodeId(), now))) {
            stepDown(disk.term, null);
        }
    }

    /** Returns whether a majority of the voters satisfies the predicate. */
    static boolean isMajority(List<QuorumMember> seats, Predicate<QuorumMember> holds) {
        int voters = 0;
        int found = 0;
        for (QuorumMember seat : seats) {
            if (seat.voter()) {
                voters++;
                found += holds.test(seat) ? 1 : 0;
            }
        }
        return found > voters / 2;
    }

    /** Returns a member's last synced index, or 0 unless it still has the disk with which it became a voter. */
    private long synced(QuorumMember seat) {
        if (seat.nodeId().equals(selfId)) {
            return disk.synced();
        }
        Progress known = progress.get(seat.nodeId());
        return known != null && known.disk == seat.disk() ? known.match : 0;
    }

    /** Returns the last heartbeat round that a member acknowledged. */
    private long confirmedRound(QuorumMember seat) {
        if (seat.nodeId().equals(selfId)) {
            return round;
        }
        Progress known = progress.get(seat.nodeId());
        return known != null && known.disk == seat.disk() ? known.round : 0;
    }

    /** Forgets the leader after a time without contact. */
    void checkContact() {
        if (!leads
                && leadership.leaderId() != null
                && !process.isStopped()
                && quorum.time().nanos() - contactNanos > SILENCE_NANOS) {
            leadership(new Leadership(disk.term, null, false));
        }
    }

    private boolean isRecentlyActive(String nodeId, long now) {
        Progress known = progress.get(nodeId);
        return nodeId.equals(selfId) || (known != null && now - known.heardNanos < SILENCE_NANOS);
    }

    private void broadcast() {
        // A sync can depose this leader, which must not then send its log under its successor's term.
        if (!leads) {
            return;
        }
        round++;
        long now = quorum.time().nanos();
        retired.values().removeIf(end -> end < now);
        for (QuorumMember seat : disk.members()) {
            if (!seat.nodeId().equals(selfId)) {
                replicate(seat.nodeId());
            }
        }
        // Removed members must learn of their removal.
        retired.keySet().forEach(this::replicate);
    }

    private void replicate(String to) {
        Progress known = progress.computeIfAbsent(
                to, id -> new Progress(disk.last() + 1, quorum.time().nanos()));
        long term = disk.term;
        long upTo = commit;
        long thisRound = round;
        Snapshot kept = disk.snapshot;
        if (known.next <= disk.base() && kept != null) {
            quorum.send(this, to, target -> target.install(selfId, term, kept, thisRound));
            return;
        }
        long next = Math.min(known.next, disk.last() + 1);
        long previous = next - 1;
        long previousTerm = disk.termOf(previous);
        // A removed member receives the removal only once it is committed. If it had the entry earlier and the leader
        // lost it, that member would block elections without being electable itself.
        long last = retired.containsKey(to) ? Math.max(commit, previous) : disk.last();
        List<Entry> entries = disk.from(next, (int) Math.min(ENTRIES_PER_MESSAGE_MAX, last - previous));
        quorum.send(this, to, target -> target.append(selfId, term, previous, previousTerm, entries, upTo, thisRound));
    }

    /** Runs one membership change at a time, and promotes learners that have caught up. */
    private void advanceMembership() {
        if (leads && isMembershipCommitted()) {
            Runnable next = wanted.poll();
            if (next != null) {
                next.run();
                return;
            }
            for (QuorumMember seat : disk.members()) {
                Progress known = progress.get(seat.nodeId());
                if (!seat.voter() && known != null && known.disk != null && known.match >= commit && commit > 0) {
                    appendMembership(with(new QuorumMember(seat.nodeId(), seat.address(), true, known.disk)));
                    return;
                }
            }
        }
    }

    private boolean isMembershipCommitted() {
        for (long index = disk.last(); index > commit; index--) {
            if (disk.entry(index).seats() != null) {
                return false;
            }
        }
        return commit >= termStartIndex;
    }

    private void appendMembership(List<QuorumMember> seats) {
        disk.append(new Entry(disk.term, null, seats));
        notifyMemberListeners();
        sync();
        broadcast();
    }

    private @Nullable QuorumMember findMember(List<QuorumMember> seats, String nodeId) {
        for (QuorumMember seat : seats) {
            if (seat.nodeId().equals(nodeId)) {
                return seat;
            }
        }
        return null;
    }

    private List<QuorumMember> with(QuorumMember changed) {
        List<QuorumMember> seats = new ArrayList<>(disk.members());
        seats.replaceAll(seat -> seat.nodeId().equals(changed.nodeId()) ? changed : seat);
        if (!seats.contains(changed)) {
            seats.add(changed);
        }
        return List.copyOf(seats);
    }

    private List<QuorumMember> without(String nodeId) {
        return disk.members().stream()
                .filter(seat -> !seat.nodeId().equals(nodeId))
                .toList();
    }

    private void acknowledged(
            String from, LogDisk fromDisk, long term, long match, boolean accepted, long last, long ofRound) {
        if (term > disk.term) {
            stepDown(term, null);
        }
        if (!leads || term != disk.term) {
            return;
        }
        Progress known = progress.get(from);
        if (known == null) {
            return;
        }
        if (known.disk != fromDisk) {
            if (known.disk != null) {
                known = new Progress(1, known.heardNanos);
                progress.put(from, known);
            }
            known.disk = fromDisk;
        }
        known.heardNanos = quorum.time().nanos();
        known.round = Math.max(known.round, ofRound);
        if (accepted) {
            known.match = Math.max(known.match, match);
            known.next = Math.max(known.next, known.match + 1);
            if (known.next <= disk.last()) {
                replicate(from);
            }
        } else {
            known.next = Math.max(known.match + 1, Math.min(known.next - 1, last + 1));
            replicate(from);
        }
        advanceCommit();
        answerReadings();
        advanceMembership();
    }

    private void advanceCommit() {
        if (!leads) {
            return;
        }
        for (long index = disk.last(); index > commit && disk.termOf(index) == disk.term; index--) {
            long at = index;
            if (isMajority(disk.members(), seat -> synced(seat) >= at)) {
                commitTo(index);
                quorum.reached(Moment.COMMITTED);
                if (leads && quorum.random().nextBoolean()) {
                    broadcast();
                }
                return;
            }
        }
    }

    private void stepDown(long term, @Nullable String leader) {
        disk.term = Math.max(disk.term, term);
        resign();
        leadership(new Leadership(disk.term, leader, false));
    }

    private void resign() {
        if (!leads) {
            return;
        }
        leads = false;
        while (!proposals.isEmpty()) {
            proposals.remove().outcome().completeExceptionally(new OutcomeUnknownException("leadership was lost"));
        }
        List<PendingRead> failed = List.copyOf(readings);
        readings.clear();
        failed.forEach(reading -> reading.index().completeExceptionally(notLeader()));
        List<CompletableFuture<Void>> unanswered = List.copyOf(changes.values());
        changes.clear();
        wanted.clear();
        unanswered.forEach(change -> change.completeExceptionally(notLeader()));
    }

    /** Marks a manager as unreachable immediately, because its connection has closed. */
    void disconnected(String nodeId) {
        Progress known = progress.get(nodeId);
        if (leads && known != null) {
            known.heardNanos = quorum.time().nanos() - SILENCE_NANOS;
            notifyMemberListeners();
        }
    }

    // Following

    private void append(
            String leader,
            long term,
            long previous,
            long previousTerm,
            List<Entry> entries,
            long leaderCommit,
            long ofRound) {
        if (!follow(leader, term)) {
            return;
        }
        long first = previous + 1;
        if (previous >= disk.base() && disk.termOf(previous) != previousTerm) {
            long last = Math.min(disk.last(), previous - 1);
            reply(leader, 0, false, last, ofRound);
            return;
        }
        for (int i = 0; i < entries.size(); i++) {
            long index = first + i;
            if (index <= disk.base()) {
                continue;
            }
            if (disk.has(index)) {
                if (disk.termOf(index) == entries.get(i).term()) {
                    continue;
                }
                if (index <= commit) {
                    throw quorum.verdict()
                            .violation("consistent history", selfId + " was told to truncate committed entry " + index);
                }
                disk.truncate(index - 1);
            }
            disk.append(entries.get(i));
        }
        notifyMemberListeners();
        long match = previous + entries.size();
        long known = Math.min(leaderCommit, match);
        if (known > commit) {
            commitTo(known);
        }
        afterSync(match, () -> {
            quorum.reached(Moment.REPLICATED);
            if (disk.term == term) {
                reply(leader, match, true, match, ofRound);
            } else {
                // The sender was just deposed. If re-elected, it must not count this as a response in its new term.
                reply(leader, 0, false, 0, 0);
            }
        });
    }

    /** Accepts the sender as leader; returns false if its term is stale. */
    private boolean follow(String leader, long term) {
        if (term < disk.term) {
            reply(leader, 0, false, 0, 0);
            return false;
        }
        contactNanos = quorum.time().nanos();
        if (term > disk.term || !leader.equals(leadership.leaderId())) {
            stepDown(term, leader);
        }
        return true;
    }

    private void reply(String leader, long match, boolean accepted, long last, long ofRound) {
        long term = disk.term;
        quorum.send(this, leader, target -> target.acknowledged(selfId, disk, term, match, accepted, last, ofRound));
    }

    private void install(String leader, long term, Snapshot sent, long ofRound) {
        if (!follow(leader, term)) {
            return;
        }
        if (sent.index() > commit) {
            quorum.trace().log("snapshot", host().name(), () -> "installed at index " + sent.index());
            disk.install(sent);
            commit = sent.index();
            applied = sent.index();
            restore(sent);
            notifyMemberListeners();
            answerWaiting();
        }
        afterSync(sent.index(), () -> reply(leader, sent.index(), true, sent.index(), ofRound));
    }

    private void restore(Snapshot from) {
        try {
            ByteString.Output bytes = ByteString.newOutput();
            from.state().writeTo(bytes);
            machine.restore(bytes.toByteString().newInput());
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }

    // Disk

    private void afterSync(long index, Runnable then) {
        long term = disk.term;
        if (disk.synced() >= Math.min(index, disk.last())) {
            then.run();
            return;
        }
        quorum.time()
                .afterNanos(
                        syncNanos(),
                        () -> process.run(() -> {
                            if (disk.term == term) {
                                disk.synced(index);
                                then.run();
                            }
                        }));
    }

    private void sync() {
        if (syncing) {
            return;
        }
        syncing = true;
        long index = disk.last();
        long term = disk.term;
        quorum.reached(Moment.PROPOSED);
        quorum.time()
                .afterNanos(
                        syncNanos(),
                        () -> process.run(() -> {
                            syncing = false;
                            if (leads && disk.term == term) {
                                disk.synced(index);
                                advanceCommit();
                            }
                            // A term that began in the meantime has its own entry to sync.
                            if (leads && disk.synced() < disk.last()) {
                                sync();
                            }
                        }));
    }

    private long syncNanos() {
        long taken = SYNC_MIN_NANOS + quorum.random().nextInt(SYNC_SPREAD_NANOS) + host().diskDelayNanos;
        return quorum.random().nextInt(SYNC_RARE) == 0 ? taken + quorum.random().nextInt(SYNC_RARE_NANOS) : taken;
    }

    // Applying

    private void commitTo(long index) {
        for (long each = commit + 1; each <= index; each++) {
            quorum.committed(selfId, each, disk.entry(each));
        }
        commit = index;
        applyLater();
    }

    private void applyLater() {
        if (!applying && applied < commit) {
            applying = true;
            quorum.time().afterNanos(quorum.random().nextInt(APPLY_SPREAD_NANOS), () -> process.run(this::apply));
        }
    }

    private void apply() {
        applying = false;
        if (applied >= commit || !disk.has(applied + 1)) {
            return;
        }
        long index = ++applied;
        Entry entry = disk.entry(index);
        ByteString data = entry.data();
        if (data != null) {
            machine.apply(index, data);
        }
        if (entry.seats() != null && leads) {
            onMembershipApplied();
        }
        if (leads) {
            quorum.reached(Moment.APPLIED);
        }
        while (!proposals.isEmpty() && proposals.peek().index() <= index) {
            Proposal proposal = proposals.remove();
            proposal.outcome().complete(proposal.index());
        }
        answerWaiting();
        if (leads && index >= termStartIndex && !leadership.ready()) {
            leadership(new Leadership(disk.term, selfId, true));
        }
        applyLater();
        if (applied - disk.base() >= snapshotEntries && !snapshotting) {
            takeSnapshot();
        }
    }

    /** Captures the state now and writes it later, while further entries are applied. */
    private void takeSnapshot() {
        snapshotting = true;
        long index = applied;
        long term = disk.termOf(index);
        StateMachine.Snapshot frozen = machine.snapshot();
        List<QuorumMember> seats = disk.membersAt(index);
        quorum.time()
                .afterNanos(
                        syncNanos(),
                        () -> process.run(() -> {
                            snapshotting = false;
                            if (index <= disk.base() || disk.synced() < index) {
                                return;
                            }
                            disk.snapshot = new Snapshot(index, term, frozen, seats);
                            disk.compact(index);
                        }));
    }

    private void onMembershipApplied() {
        List<QuorumMember> now = disk.membersAt(applied);
        for (String nodeId : List.copyOf(changes.keySet())) {
            boolean removal = nodeId.startsWith(REMOVAL);
            String id = removal ? nodeId.substring(REMOVAL.length()) : nodeId;
            QuorumMember found = findMember(now, id);
            if (removal ? found == null : found != null && found.voter()) {
                CompletableFuture<Void> done = changes.remove(nodeId);
                if (done != null) {
                    done.complete(null);
                }
            }
        }
    }

    // Requests

    @Override
    public CompletableFuture<Long> propose(long term, ByteString entry) {
        if (!leads || term != disk.term) {
            return CompletableFuture.failedFuture(notLeader());
        }
        disk.append(new Entry(term, entry, null));
        Proposal proposal = new Proposal(disk.last(), term, new CompletableFuture<>());
        proposals.add(proposal);
        quorum.time()
                .afterNanos(
                        0,
                        () -> process.run(() -> {
                            if (leads && disk.term == term) {
                                sync();
                                broadcast();
                            }
                        }));
        return proposal.outcome();
    }

    @Override
    public CompletableFuture<Void> readBarrier() {
        CompletableFuture<Void> answer = new CompletableFuture<>();
        quorum.time().afterNanos(BARRIER_NANOS, () -> process.run(() -> answer.completeExceptionally(notLeader())));
        String leader = leadership.leaderId();
        if (leads) {
            var _ = read().whenComplete((index, failure) -> reading(answer, index, failure));
        } else if (leader == null) {
            return CompletableFuture.failedFuture(notLeader());
        } else {
            quorum.send(this, leader, target -> {
                var _ = target.read().whenComplete((index, failure) -> {
                    Consumer<SimulatedConsensus> back = self -> self.reading(answer, index, failure);
                    quorum.send(target, selfId, back);
                });
            });
        }
        return answer;
    }

    private void reading(CompletableFuture<Void> answer, @Nullable Long index, @Nullable Throwable failure) {
        if (failure != null || index == null) {
            answer.completeExceptionally(failure == null ? notLeader() : failure);
        } else if (applied >= index) {
            answer.complete(null);
        } else {
            Waiting waiting = new Waiting(index, answer);
            waitings.add(waiting);
            // A removed manager may never receive the entry.
            var _ = answer.whenComplete((done, givenUp) -> waitings.remove(waiting));
        }
    }

    /** Returns the index that a read which begins now must see. */
    private CompletableFuture<Long> read() {
        if (!leads) {
            return CompletableFuture.failedFuture(notLeader());
        }
        broadcast();
        PendingRead reading = new PendingRead(round, new CompletableFuture<>());
        readings.add(reading);
        answerReadings();
        return reading.index();
    }

    private void answerReadings() {
        // A leader does not know the commit index until an entry of its own term is committed.
        if (!leads || commit < termStartIndex || readings.isEmpty()) {
            return;
        }
        for (PendingRead reading : List.copyOf(readings)) {
            if (isMajority(disk.members(), seat -> confirmedRound(seat) >= reading.round())) {
                readings.remove(reading);
                reading.index().complete(commit);
            }
        }
    }

    private void answerWaiting() {
        if (waitings.isEmpty()) {
            return;
        }
        for (Waiting waiting : List.copyOf(waitings)) {
            if (applied >= waiting.index()) {
                waiting.applied().complete(null);
            }
        }
    }

    @Override
    public List<Member> members() {
        long now = quorum.time().nanos();
        String leader = leadership.leaderId();
        List<Member> told = new ArrayList<>();
        for (QuorumMember seat : disk.members()) {
            boolean reachable = leads && isRecentlyActive(seat.nodeId(), now);
            told.add(new Member(
                    seat.nodeId(), seat.address(), seat.voter(), seat.nodeId().equals(leader), reachable));
        }
        told.sort(Comparator.comparing(Member::nodeId));
        return told;
    }

    @Override
    public void onMembers(Runnable listener) {
        memberListeners.add(listener);
        quorum.time().afterNanos(0, () -> process.run(listener));
    }

    private void notifyMemberListeners() {
        List<Member> now = members();
        if (!now.equals(toldMembers)) {
            toldMembers = now;
            quorum.time().afterNanos(0, () -> process.run(() -> memberListeners.forEach(Runnable::run)));
        }
    }

    @Override
    public CompletableFuture<Void> putMember(String nodeId, String newAddress) {
        if (!leads) {
            return CompletableFuture.failedFuture(notLeader());
        }
        QuorumMember present = findMember(disk.members(), nodeId);
        if (present != null && present.voter() && present.address().equals(newAddress)) {
            return CompletableFuture.completedFuture(null);
        }
        return queueMembershipChange(nodeId, () -> {
            retired.remove(nodeId);
            QuorumMember known = findMember(disk.members(), nodeId);
            if (known == null) {
                // A rejoining member starts with an empty log, so its earlier progress is discarded.
                progress.put(nodeId, new Progress(1, quorum.time().nanos()));
            }
            appendMembership(with(
                    known == null
                            ? new QuorumMember(nodeId, newAddress, false, null)
                            : new QuorumMember(nodeId, newAddress, known.voter(), known.disk())));
        });
    }

    /** Queues a membership change, which starts once the earlier ones have finished. */
    private CompletableFuture<Void> queueMembershipChange(String name, Runnable change) {
        CompletableFuture<Void> known = changes.get(name);
        if (known != null) {
            return known;
        }
        CompletableFuture<Void> done = new CompletableFuture<>();
        changes.put(name, done);
        wanted.add(change);
        quorum.time().afterNanos(0, () -> process.run(this::advanceMembership));
        return done;
    }

    private static final String REMOVAL = "-";

    @Override
    public CompletableFuture<Void> removeMember(String nodeId) {
        if (!leads) {
            return CompletableFuture.failedFuture(notLeader());
        }
        if (findMember(disk.members(), nodeId) == null) {
            return CompletableFuture.completedFuture(null);
        }
        return queueMembershipChange(REMOVAL + nodeId, () -> {
            long now = quorum.time().nanos();
            List<QuorumMember> rest = without(nodeId);
            if (!isMajority(rest, seat -> isRecentlyActive(seat.nodeId(), now) && confirmedRound(seat) > 0)) {
                refuse(REMOVAL + nodeId, "the remaining managers would have no quorum");
            } else if (!nodeId.equals(selfId)) {
                retired.put(nodeId, now + RETIRED_NANOS);
                endAddition(nodeId);
                appendMembership(rest);
            } else if (!quorum.transfer(this)) {
                refuse(REMOVAL + nodeId, "no other manager can lead");
            }
        });
    }

    /** Fails a pending addition of a member once its removal completes. */
    private void endAddition(String nodeId) {
        CompletableFuture<Void> addition = changes.remove(nodeId);
        CompletableFuture<Void> removal = changes.get(REMOVAL + nodeId);
        if (addition != null && removal != null) {
            var _ = removal.whenComplete((done, failure) -> addition.completeExceptionally(
                    failure == null ? new RejectedException("removed before it became a voter") : failure));
        }
    }

    private void refuse(String name, String reason) {
        CompletableFuture<Void> change = changes.remove(name);
        if (change != null) {
            change.completeExceptionally(new RejectedException(reason));
        }
    }

    @Override
    public CompletableFuture<Void> transferLeadership() {
        if (!leads || !quorum.transfer(this)) {
            return CompletableFuture.failedFuture(new RejectedException("no other manager can lead"));
        }
        return CompletableFuture.completedFuture(null);
    }

    private static NotLeaderException notLeader() {
        return new NotLeaderException("not the leader");
    }

    /** Stops this instance. A power loss also discards unsynced entries. */
    public void crash(boolean power) {
        quorum.leave(this);
        leads = false;
        if (power) {
            disk.losePower();
        } else {
            quorum.disconnected(this);
        }
    }

    @Override
    public void close() {
        crash(false);
    }
}
