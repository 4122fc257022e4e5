package io.skep.raft;

import io.skep.raft.RaftSafety.Rule;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * A bug that breaks one of Raft's safety rules, and that the simulation must find.
 *
 * @param type the class to change
 * @param original code that occurs exactly once in its source, ignoring whitespace and comments
 * @param replacement the replacement
 */
record PlantedRaftBug(Rule rule, String name, String type, String original, String replacement) {
    static final List<PlantedRaftBug> ALL = List.of(
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a vote is sent before it is synced",
                    "RaftCore",
                    "writer.sendAfterWrite(from, message().setVoteAnswer(",
                    "output.send(from, message().setVoteAnswer("),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a vote in a known term is not stored",
                    "RaftCore",
                    "state.votedFor = from; state.hardStateDirty = true;",
                    "state.votedFor = from;"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a candidate asks before its term is synced",
                    "RaftCore",
                    "writer.sendAfterWrite(member.getNodeId(),",
                    "output.send(member.getNodeId(),"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a new term is not stored",
                    "RaftCore",
                    "state.votedFor = \"\"; state.hardStateDirty = true;",
                    "state.votedFor = \"\";"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a restart forgets the vote",
                    "RaftState",
                    "this.votedFor = hardState.getVote();",
                    "this.votedFor = \"\";"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a restart takes the term from the log",
                    "RaftState",
                    "this.term = hardState.getTerm();",
                    "this.term = state.log.lastTerm();"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "entries are acknowledged before they are synced",
                    "EntryReceiver",
                    ".setMatch(Math.min(state.matchIndex, state.durable))",
                    ".setMatch(state.matchIndex)"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "the log is not synced",
                    "DiskWorker",
                    "log.sync();",
                    "if (written < 0) log.sync();"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "the name of a new segment is not synced",
                    "WriteAheadLog",
                    "segment.name()); disk.syncDirectory();",
                    "segment.name());"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "the last writes of a killed process are not synced",
                    "WriteAheadLog",
                    "if (isLast) { file.sync();",
                    "if (false) { file.sync();"),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "two votes in a term",
                    "RaftCore",
                    "&& (state.votedFor.isEmpty() || state.votedFor.equals(from))",
                    ""),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "stepping down clears the vote",
                    "RaftCore",
                    "boolean leaderChanged =",
                    "state.votedFor = \"\"; boolean leaderChanged ="),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "logs are compared by length only",
                    "RaftCore",
                    "boolean upToDate =",
                    "boolean upToDate = request.getLastIndex() >= state.log.lastIndex() ||"),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "logs are compared by term only",
                    "RaftCore",
                    " && request.getLastIndex() >= state.log.lastIndex()",
                    ""),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "votes of an earlier term count",
                    "RaftCore",
                    "state.role == Role.CANDIDATE && answer.getAskedTerm() == state.term",
                    "state.role == Role.CANDIDATE"),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "pre-votes count as votes",
                    "RaftCore",
                    "votes.clear(); denials.clear(); ownVoteSequence",
                    "denials.clear(); ownVoteSequence"),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "half of the voters are a majority",
                    "RaftConfiguration",
                    "voters / 2 + 1",
                    "(voters + 1) / 2"),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "a leader of an earlier term is followed",
                    "RaftCore",
                    "if (message.getTerm() < state.term) {",
                    "if (message.getTerm() < 0) {"),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "a leader ignores a higher term",
                    "RaftCore",
                    "becomeFollower(message.getTerm(), null); return;",
                    "return;"),
            new PlantedRaftBug(
                    Rule.REPLICATION,
                    "the term of the previous entry is not checked",
                    "EntryReceiver",
                    "previous > state.commitIndex && state.log.term(previous) != append.getPreviousTerm()",
                    "previous > state.log.lastIndex()"),
            new PlantedRaftBug(
                    Rule.REPLICATION,
                    "a late append truncates matching entries",
                    "EntryReceiver",
                    "index <= state.commitIndex || state.log.term(index) == entry.getTerm()",
                    "index <= state.commitIndex"),
            new PlantedRaftBug(
                    Rule.REPLICATION,
                    "conflicting entries are kept",
                    "EntryReceiver",
                    "index <= state.commitIndex || state.log.term(index) == entry.getTerm()",
                    "index <= state.log.lastIndex()"),
            new PlantedRaftBug(
                    Rule.REPLICATION,
                    "a match with the previous leader counts for the next",
                    "EntryReceiver",
                    "state.matchIndex = state.commitIndex; acknowledgedMatch",
                    "acknowledgedMatch"),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "entries of earlier terms are committed by counting",
                    "Replicator",
                    " && state.log.term(reached) == state.term",
                    ""),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "the leader counts its unsynced entries",
                    "Replicator",
                    "followers.voterValue(id, state.durable,",
                    "followers.voterValue(id, state.log.lastIndex(),"),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "the leader counts entries that it has only sent",
                    "Replicator",
                    "peer -> peer.matchIndex))",
                    "peer -> peer.nextIndex - 1))"),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "a follower commits entries that it has not compared",
                    "EntryReceiver",
                    "Math.min(append.getCommit(), state.matchIndex)",
                    "append.getCommit()"),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "uncommitted entries are applied",
                    "LogApplier",
                    "long limit = Math.min(state.commitIndex, state.durable);",
                    "long limit = state.durable;"),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "a manager that lost its disk still counts",
                    "RaftConfiguration",
                    " && member.getIncarnation() == incarnation",
                    ""),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS,
                    "a snapshot has the newest configuration",
                    "LogApplier",
                    "state.log.membershipAt(state.applyIndex)",
                    "state.log.membership()"),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS,
                    "a snapshot has the current term",
                    "LogApplier",
                    ".setTerm(state.log.term(state.applyIndex))",
                    ".setTerm(state.term)"),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS,
                    "a snapshot replaces a log that has its entries",
                    "SnapshotReceiver",
                    "if (containsSnapshotEntry(meta)) {",
                    "if (false) {"),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS, "a chunk is skipped", "SnapshotReceiver", "current.next++;", "current.next += 2;"),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS,
                    "the configuration of a snapshot is ignored",
                    "LogWriter",
                    "RaftConfiguration.of(meta.getMembership()));",
                    "state.log.membership());"),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS,
                    "the log is compacted past the snapshot",
                    "LogApplier",
                    "long upTo = state.snapshot.getIndex();",
                    "long upTo = state.applyIndex;"),
            new PlantedRaftBug(Rule.SNAPSHOTS, "a snapshot is not synced", "SnapshotFiles", "file.sync();", ""),
            new PlantedRaftBug(
                    Rule.MEMBERSHIP,
                    "two changes are uncommitted at once",
                    "MembershipChanges",
                    "&& state.log.membershipIndex() <= state.commitIndex && !transfer",
                    "&& !transfer"),
            new PlantedRaftBug(
                    Rule.MEMBERSHIP,
                    "a new leader changes the membership at once",
                    "MembershipChanges",
                    "&& state.commitIndex >= state.termStartIndex &&",
                    "&&"),
            new PlantedRaftBug(
                    Rule.MEMBERSHIP,
                    "a truncated configuration stays in use",
                    "RaftLog",
                    "memberships.tailMap(from, true).clear();",
                    ""),
            new PlantedRaftBug(
                    Rule.MEMBERSHIP,
                    "a removed manager starts elections",
                    "RaftCore",
                    "!state.installing && state.log.membership().isVoter(state.self, state.incarnation)",
                    "!state.installing && state.log.membership().voters() > 0"),
            new PlantedRaftBug(
                    Rule.READS,
                    "leadership is not confirmed",
                    "ReadIndex",
                    "long confirmed = followers.confirmedRound();",
                    "long confirmed = Long.MAX_VALUE;"),
            new PlantedRaftBug(
                    Rule.READS,
                    "a new leader reads before it has committed",
                    "ReadIndex",
                    "leaderReads.isEmpty() || state.commitIndex < state.termStartIndex",
                    "leaderReads.isEmpty()"),
            new PlantedRaftBug(
                    Rule.READS,
                    "a read does not wait for the state machine",
                    "ReadIndex",
                    "if (waiting.index() <= state.applyIndex) {",
                    "if (true) {"),
            new PlantedRaftBug(
                    Rule.READS,
                    "the answer to an earlier read is used",
                    "ReadIndex",
                    "answer.getId() == readId && ",
                    ""));

    /** Matches a string or character literal (group 1), or a comment. */
    private static final Pattern LITERAL_OR_COMMENT =
            Pattern.compile("(\"(?:\\\\.|[^\"\\\\])*+\"|'(?:\\\\.|[^'\\\\])*+')|//[^\\n]*|(?s:/\\*.*?\\*/)");

    /** Returns how often {@code original} occurs in the code of a source file. */
    long occurrences(String source) {
        return matcher(source).results().count();
    }

    /** Returns the source with the bug planted and without comments. */
    String plant(String source) {
        return matcher(source).replaceFirst(Matcher.quoteReplacement(replacement));
    }

    private Matcher matcher(String source) {
        String code = LITERAL_OR_COMMENT.matcher(source).replaceAll(match -> match.group(1) == null ? " " : "$1");
        String pattern = original.chars()
                .filter(c -> !Character.isWhitespace(c))
                .mapToObj(c -> Pattern.quote(Character.toString(c)))
                .collect(Collectors.joining("\\s*"));
        return Pattern.compile(pattern).matcher(code);
    }

    @Override
    public String toString() {
        return rule + ": " + name;
    }
}
