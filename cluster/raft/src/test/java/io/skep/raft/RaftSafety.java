package io.skep.raft;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftEntryType;
import io.skep.wire.RaftHardState;
import io.skep.wire.RaftMember;
import io.skep.wire.RaftMembership;
import io.skep.wire.RaftMessage;
import io.skep.wire.RaftSnapshotMeta;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Checks the safety rules of Ongaro's dissertation at the step that would break them.
 *
 * <p>A broken rule rarely loses data in the same run, because that takes several more faults in the right order. So
 * each promise is checked when it is made: a vote or an acknowledgement against the synced bytes of the disk, and an
 * election or a commit against the promises that were made. Majorities are counted here, not by the code under test.
 */
final class RaftSafety {
    /** The groups of rules. */
    enum Rule {
        PERSISTENCE,
        ELECTIONS,
        REPLICATION,
        COMMITMENT,
        SNAPSHOTS,
        MEMBERSHIP,
        READS;

        String prefix() {
            return "safety rule (" + name().toLowerCase(Locale.ROOT) + "): ";
        }
    }

    /** One incarnation of a manager. After a disk loss it has no record of its votes, and counts as a new voter. */
    private record Voter(String id, long incarnation) {}

    private record InTerm(long term, Voter voter) {}

    private record Position(long term, long index) {
        boolean isBehind(Position other) {
            return term != other.term ? term < other.term : index < other.index;
        }
    }

    private record Written(long previousTerm, RaftEntry entry) {}

    private record Committed(RaftEntry entry, long inTerm, RaftMembership membership) {}

    /** A manager's state before a step. */
    record Before(
            RaftHardState hardState,
            boolean leader,
            long commit,
            long lastIndex,
            long lastTerm,
            RaftMembership membership) {
        static Before of(RaftCore core) {
            return new Before(
                    core.hardState(),
                    core.role() == RaftState.Role.LEADER,
                    core.commitIndex(),
                    core.log().lastIndex(),
                    core.log().lastTerm(),
                    core.log().membership().toWire());
        }
    }

    private final Map<Long, String> leaders = new HashMap<>();
    private final Map<Long, Map<Long, Long>> leaderLogs = new HashMap<>();
    private final Map<InTerm, String> votes = new HashMap<>();
    private final Map<String, Position> candidates = new HashMap<>();
    private final Map<InTerm, Long> acknowledged = new HashMap<>();
    private final Map<Position, Written> written = new HashMap<>();
    private final Map<Voter, StableLog> disks = new HashMap<>();
    private final List<Committed> committed = new ArrayList<>();

    static AssertionError violation(Rule rule, String what) {
        return new AssertionError(rule.prefix() + what);
    }

    private static void require(boolean holds, Rule rule, Supplier<String> what) {
        if (!holds) {
            throw violation(rule, what.get());
        }
    }

    int elections() {
        return leaders.size();
    }

    long commitIndex() {
        return committed.size();
    }

    private Committed committed(long index) {
        return committed.get((int) index - 1);
    }

    /** Checks what a disk holds after a write or a restart against what it held before. */
    void synced(String id, StableLog now) {
        RaftHardState state = now.hardState();
        StableLog before = disks.put(new Voter(id, state.getIncarnation()), now);
        require(
                now.loaded().end().getTerm() <= state.getTerm()
                        || now.loaded().entries().isEmpty(),
                Rule.PERSISTENCE,
                () -> id + " stored an entry before its term");
        if (before == null) {
            return;
        }
        RaftHardState old = before.hardState();
        require(
                state.getTerm() > old.getTerm()
                        || (state.getTerm() == old.getTerm()
                                && (old.getVote().isEmpty() || old.getVote().equals(state.getVote()))),
                Rule.PERSISTENCE,
                () -> id + " lost its stored term or vote");
        for (long index = Math.min(before.lastIndex(), commitIndex()); index > 0; index--) {
            long held = index;
            Committed entry = committed(held);
            if (before.holds(held, entry.entry().getTerm())) {
                // Until it hears of the committing term, it may still follow an older leader.
                require(
                        now.holds(held, entry.entry().getTerm()) || old.getTerm() < entry.inTerm(),
                        Rule.REPLICATION,
                        () -> id + " deleted committed entry " + held);
                return;
            }
        }
    }

    /** Checks that a restarted manager has everything that was synced. */
    void started(String id, RaftCore core, StableLog stable) {
        RaftHardState state = core.hardState();
        require(
                state.getTerm() == stable.hardState().getTerm()
                        && state.getVote().equals(stable.hardState().getVote())
                        && core.log().lastIndex() == stable.lastIndex(),
                Rule.PERSISTENCE,
                () -> id + " started with a term, vote or log other than the synced one");
        require(
                core.commitIndex() <= commitIndex(),
                Rule.COMMITMENT,
                () -> id + " started with an uncommitted commit index");
    }

    /** Checks the vote or acknowledgement in a message when it is sent. */
    void sent(String id, RaftMessage message, StableLog stable) {
        InTerm sender = new InTerm(message.getTerm(), new Voter(id, message.getIncarnation()));
        if (message.hasVote() && !message.getVote().getPreliminary()) {
            voted(sender, id, stable);
        } else if (message.getVoteAnswer().getGranted()
                && !message.getVoteAnswer().getPreliminary()) {
            voted(sender, message.getTo(), stable);
        } else if (message.hasAppendAnswer()) {
            acknowledged(sender, message.getAppendAnswer().getMatch(), stable);
        } else if (message.getSnapshotAnswer().getDone()) {
            acknowledged(sender, message.getSnapshotAnswer().getIndex(), stable);
        } else if (message.hasAppend() || message.hasHeartbeat() || message.hasSnapshotChunk()) {
            require(id.equals(leaders.get(message.getTerm())), Rule.ELECTIONS, () -> id + " acts as leader unelected");
        }
    }

    private void voted(InTerm sender, String candidate, StableLog stable) {
        String id = sender.voter().id();
        String earlier = votes.putIfAbsent(sender, candidate);
        require(earlier == null || earlier.equals(candidate), Rule.ELECTIONS, () -> id + " voted twice in a term");
        RaftHardState state = stable.hardState();
        require(
                state.getTerm() > sender.term()
                        || (state.getTerm() == sender.term() && state.getVote().equals(candidate)),
                Rule.PERSISTENCE,
                () -> id + " voted before the vote was synced");
    }

    private void acknowledged(InTerm sender, long index, StableLog stable) {
        Long term = leaderLogs.getOrDefault(sender.term(), Map.of()).get(index);
        if (term == null && index <= commitIndex()) {
            term = index == 0 ? 0 : committed(index).entry().getTerm();
        }
        String id = sender.voter().id();
        require(term != null, Rule.REPLICATION, () -> id + " acknowledged entry " + index + ", which its leader lacks");
        require(
                stable.holds(index, Objects.requireNonNull(term)),
                Rule.PERSISTENCE,
                () -> id + " acknowledged entry " + index + ", which is not synced there");
        acknowledged.merge(sender, index, Math::max);
    }

    /** Checks the decisions of a step, before its effects are carried out. */
    void stepped(String id, Before before, List<RaftInput> inputs, RaftCore core, StableLog stable) {
        terms(id, before, inputs, core);
        entries(id, before, core);
        membership(id, core);
        if (core.role() == RaftState.Role.LEADER) {
            if (!before.leader()) {
                elected(id, before, core, stable);
            }
            leads(id, before, core);
        }
        commits(id, before, core, stable);
    }

    private void terms(String id, Before before, List<RaftInput> inputs, RaftCore core) {
        RaftHardState old = before.hardState();
        RaftHardState state = core.hardState();
        require(state.getTerm() >= old.getTerm(), Rule.ELECTIONS, () -> "the term of " + id + " went back");
        boolean newVote = state.getTerm() != old.getTerm() || !state.getVote().equals(old.getVote());
        require(
                !newVote || state.getTerm() > old.getTerm() || old.getVote().isEmpty(),
                Rule.ELECTIONS,
                () -> id + " changed its vote within a term");
        Position own = new Position(before.lastTerm(), before.lastIndex());
        if (newVote && state.getVote().equals(id)) {
            candidates.put(state.getTerm() + id, own);
        } else if (newVote && !state.getVote().isEmpty()) {
            Position candidate = candidates.get(state.getTerm() + state.getVote());
            require(
                    candidate != null && !candidate.isBehind(own),
                    Rule.ELECTIONS,
                    () -> id + " voted for a candidate whose log is behind its own");
        }
        if (inputs.size() == 1 && inputs.getFirst() instanceof RaftInput.Received received && old.getGroup() != 0) {
            RaftMessage message = received.message();
            boolean fromLeader = message.hasAppend() || message.hasHeartbeat() || message.hasSnapshotChunk();
            if (fromLeader || message.hasAppendAnswer() || message.hasVoteAnswer()) {
                require(
                        state.getTerm() >= message.getTerm()
                                && (message.getTerm() <= old.getTerm() || core.role() != RaftState.Role.LEADER),
                        Rule.ELECTIONS,
                        () -> id + " ignored a higher term");
            }
        }
        String leader = core.leader();
        require(
                leader == null || leader.equals(id) || leader.equals(leaders.get(state.getTerm())),
                Rule.ELECTIONS,
                () -> id + " follows " + leader + ", which does not lead its term");
    }

    /** The Log Matching Property: index and term determine an entry and the entry before it. */
    private void entries(String id, Before before, RaftCore core) {
        RaftLog log = core.log();
        if (log.lastIndex() != before.lastIndex() || log.lastTerm() != before.lastTerm() || written.isEmpty()) {
            for (long index = log.startIndex() + 1; index <= log.lastIndex(); index++) {
                Written entry = new Written(log.term(index - 1), log.entry(index));
                Written known = written.putIfAbsent(new Position(log.term(index), index), entry);
                require(
                        known == null || known.equals(entry),
                        Rule.REPLICATION,
                        () -> "entry " + entry.entry().getIndex() + " of " + id + " differs from another of its term");
            }
        }
        long promised = acknowledged.getOrDefault(
                new InTerm(core.term(), new Voter(id, core.hardState().getIncarnation())), 0L);
        require(log.lastIndex() >= promised, Rule.REPLICATION, () -> id + " dropped entries that it had acknowledged");
    }

    /** Each manager uses the latest configuration in its log, committed or not. */
    private void membership(String id, RaftCore core) {
        RaftLog log = core.log();
        require(log.startIndex() <= commitIndex(), Rule.SNAPSHOTS, () -> id + " compacted uncommitted entries");
        require(
                log.membership().toWire().equals(membershipAt(log, log.lastIndex())),
                Rule.MEMBERSHIP,
                () -> id + " does not use the latest configuration of its log");
    }

    private RaftMembership membershipAt(RaftLog log, long last) {
        for (long index = last; index > log.startIndex(); index--) {
            if (log.entry(index).getType() == RaftEntryType.RAFT_ENTRY_TYPE_MEMBERSHIP) {
                return parse(log.entry(index));
            }
        }
        return log.startIndex() == 0
                ? RaftMembership.getDefaultInstance()
                : committed(log.startIndex()).membership();
    }

    private static RaftMembership parse(RaftEntry entry) {
        try {
            return RaftMembership.parseFrom(entry.getData());
        } catch (InvalidProtocolBufferException e) {
            throw new AssertionError(e);
        }
    }

    private static Set<Voter> voters(RaftMembership membership) {
        return membership.getMembersList().stream()
                .filter(RaftMember::getVoter)
                .map(member -> new Voter(member.getNodeId(), member.getIncarnation()))
                .collect(Collectors.toSet());
    }

    private static boolean majority(RaftMembership membership, Predicate<Voter> counts) {
        Set<Voter> voters = voters(membership);
        return 2 * voters.stream().filter(counts).count() > voters.size();
    }

    private void elected(String id, Before before, RaftCore core, StableLog stable) {
        long term = core.term();
        String other = leaders.putIfAbsent(term, id);
        require(other == null, Rule.ELECTIONS, () -> other + " and " + id + " were both elected in term " + term);
        Voter self = new Voter(id, core.hardState().getIncarnation());
        voted(new InTerm(term, self), id, stable);
        require(voters(before.membership()).contains(self), Rule.MEMBERSHIP, () -> id + " leads without being a voter");
        require(
                majority(before.membership(), voter -> id.equals(votes.get(new InTerm(term, voter)))),
                Rule.ELECTIONS,
                () -> id + " leads term " + term + " without a majority of votes");
        RaftLog log = core.log();
        for (long index = log.startIndex() + 1; index <= commitIndex(); index++) {
            Committed entry = committed(index);
            require(
                    entry.inTerm() > term || log.term(index) == entry.entry().getTerm(),
                    Rule.COMMITMENT,
                    () -> "leader " + id + " lacks committed entry "
                            + entry.entry().getIndex());
        }
    }

    /** The Leader Append-Only Property, and the conditions for a change of membership. */
    private void leads(String id, Before before, RaftCore core) {
        RaftLog log = core.log();
        require(
                log.lastIndex() >= before.lastIndex()
                        && (before.lastIndex() < log.startIndex() || log.term(before.lastIndex()) == before.lastTerm()),
                Rule.REPLICATION,
                () -> "leader " + id + " overwrote its own log");
        Map<Long, Long> terms = leaderLogs.computeIfAbsent(core.term(), _ -> new HashMap<>());
        for (long index = log.lastIndex(); index >= log.startIndex() && !terms.containsKey(index); index--) {
            terms.put(index, log.term(index));
        }
        for (long index = before.lastIndex() + 1; index <= log.lastIndex(); index++) {
            if (log.entry(index).getType() == RaftEntryType.RAFT_ENTRY_TYPE_MEMBERSHIP) {
                reconfigures(id, core, index);
            }
        }
    }

    private void reconfigures(String id, RaftCore core, long index) {
        RaftLog log = core.log();
        for (long earlier = core.commitIndex() + 1; earlier < index; earlier++) {
            require(
                    log.entry(earlier).getType() != RaftEntryType.RAFT_ENTRY_TYPE_MEMBERSHIP,
                    Rule.MEMBERSHIP,
                    () -> id + " changed the membership before the previous change was committed");
        }
        require(
                log.term(core.commitIndex()) == core.term(),
                Rule.MEMBERSHIP,
                () -> id + " changed the membership before it committed an entry of its term");
        Set<Voter> old = voters(membershipAt(log, index - 1));
        Set<Voter> next = voters(parse(log.entry(index)));
        Set<Voter> all = new HashSet<>(old);
        all.addAll(next);
        require(
                2 * all.size() - old.size() - next.size() <= 1,
                Rule.MEMBERSHIP,
                () -> id + " changed more than one voter at a time");
    }

    private void commits(String id, Before before, RaftCore core, StableLog stable) {
        RaftLog log = core.log();
        long commit = core.commitIndex();
        if (commit <= before.commit()) {
            return;
        }
        require(commit <= log.lastIndex(), Rule.COMMITMENT, () -> id + " committed entries that it lacks");
        Voter self = new Voter(id, core.hardState().getIncarnation());
        boolean alone = voters(before.membership()).equals(Set.of(self));
        if (core.role() == RaftState.Role.LEADER || (alone && commit > commitIndex())) {
            require(
                    alone || log.term(commit) == core.term(),
                    Rule.COMMITMENT,
                    () -> id + " committed an entry of an earlier term by counting replicas");
            require(
                    majority(
                            before.membership(),
                            voter -> voter.equals(self)
                                    ? stable.holds(commit, log.term(commit))
                                    : acknowledged.getOrDefault(new InTerm(core.term(), voter), 0L) >= commit),
                    Rule.COMMITMENT,
                    () -> id + " committed entry " + commit + " before a majority had synced it");
            for (long index = commitIndex() + 1; index <= commit; index++) {
                committed.add(new Committed(log.entry(index), core.term(), membershipAt(log, index)));
            }
        }
        require(commit <= commitIndex(), Rule.COMMITMENT, () -> id + " committed what no leader has committed");
        for (long index = Math.max(before.commit(), log.startIndex()) + 1; index <= commit; index++) {
            RaftEntry entry = committed(index).entry();
            require(
                    log.entry(index).equals(entry),
                    Rule.COMMITMENT,
                    () -> id + " committed another entry at index " + entry.getIndex());
        }
    }

    /** State Machine Safety: only committed entries are applied, each once and in order. */
    void applied(String id, long previous, RaftEntry entry) {
        require(
                entry.getIndex() == previous + 1
                        && entry.getIndex() <= commitIndex()
                        && committed(entry.getIndex()).entry().equals(entry),
                Rule.COMMITMENT,
                () -> id + " applied entry " + entry.getIndex() + " after " + previous
                        + " uncommitted or out of order");
    }

    void proposalCompleted(String id, long index, String value) {
        require(
                index <= commitIndex()
                        && committed(index).entry().getData().toStringUtf8().equals(value),
                Rule.COMMITMENT,
                () -> id + " confirmed a proposal that is not committed");
    }

    /** Checks a read that began when the cluster's commit index was {@code atStart}. */
    void readCompleted(String id, long atStart, long applied) {
        require(applied >= atStart, Rule.READS, () -> id + " served a read without entry " + atStart);
    }

    void snapshotTaken(String id, long applied, RaftSnapshotMeta meta) {
        require(
                meta.getIndex() == applied
                        && meta.getTerm() == committed(applied).entry().getTerm()
                        && meta.getMembership().equals(committed(applied).membership()),
                Rule.SNAPSHOTS,
                () -> "the snapshot of " + id + " has the wrong index, term or configuration");
    }

    void restored(String id, long applied, long index, List<ByteString> state) {
        require(index >= applied, Rule.SNAPSHOTS, () -> "a snapshot took " + id + " back to index " + index);
        List<ByteString> expected = committed.stream()
                .limit(index)
                .map(Committed::entry)
                .filter(entry -> entry.getType() == RaftEntryType.RAFT_ENTRY_TYPE_DATA)
                .map(RaftEntry::getData)
                .toList();
        require(
                index <= commitIndex() && state.equals(expected),
                Rule.SNAPSHOTS,
                () -> "the snapshot of " + id + " is not the state at index " + index);
    }
}
