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
                    "sendAfterWrite(from, message().setVoteAnswer(",
                    "send(from, message().setVoteAnswer("),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a vote in a known term is not stored",
                    "RaftCore",
                    "votedFor = from; hardStateDirty = true;",
                    "votedFor = from;"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a candidate asks before its term is synced",
                    "RaftCore",
                    "sendAfterWrite(member.getNodeId(),",
                    "send(member.getNodeId(),"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a new term is not stored",
                    "RaftCore",
                    "votedFor = \"\"; hardStateDirty = true;",
                    "votedFor = \"\";"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a restart forgets the vote",
                    "RaftCore",
                    "this.votedFor = hardState.getVote();",
                    "this.votedFor = \"\";"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "a restart takes the term from the log",
                    "RaftCore",
                    "this.term = hardState.getTerm();",
                    "this.term = log.lastTerm();"),
            new PlantedRaftBug(
                    Rule.PERSISTENCE,
                    "entries are acknowledged before they are synced",
                    "RaftCore",
                    ".setMatch(Math.min(matchIndex, durable))",
                    ".setMatch(matchIndex)"),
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
                    "&& (votedFor.isEmpty() || votedFor.equals(from))",
                    ""),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "stepping down clears the vote",
                    "RaftCore",
                    "boolean leaderChanged =",
                    "votedFor = \"\"; boolean leaderChanged ="),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "logs are compared by length only",
                    "RaftCore",
                    "boolean upToDate =",
                    "boolean upToDate = request.getLastIndex() >= log.lastIndex() ||"),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "logs are compared by term only",
                    "RaftCore",
                    " && request.getLastIndex() >= log.lastIndex()",
                    ""),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "votes of an earlier term count",
                    "RaftCore",
                    "role == Role.CANDIDATE && answer.getAskedTerm() == term",
                    "role == Role.CANDIDATE"),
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
                    "if (message.getTerm() < term) {",
                    "if (message.getTerm() < 0) {"),
            new PlantedRaftBug(
                    Rule.ELECTIONS,
                    "a leader ignores a higher term",
                    "RaftCore",
                    "becomeFollower(message.getTerm(), null); return null;",
                    "return null;"),
            new PlantedRaftBug(
                    Rule.REPLICATION,
                    "the term of the previous entry is not checked",
                    "RaftCore",
                    "previous > commitIndex && log.term(previous) != append.getPreviousTerm()",
                    "previous > log.lastIndex()"),
            new PlantedRaftBug(
                    Rule.REPLICATION,
                    "a late append truncates matching entries",
                    "RaftCore",
                    "index <= commitIndex || log.term(index) == entry.getTerm()",
                    "index <= commitIndex"),
            new PlantedRaftBug(
                    Rule.REPLICATION,
                    "conflicting entries are kept",
                    "RaftCore",
                    "index <= commitIndex || log.term(index) == entry.getTerm()",
                    "index <= log.lastIndex()"),
            new PlantedRaftBug(
                    Rule.REPLICATION,
                    "a match with the previous leader counts for the next",
                    "RaftCore",
                    "matchIndex = commitIndex; acknowledgedMatch",
                    "acknowledgedMatch"),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "entries of earlier terms are committed by counting",
                    "RaftCore",
                    " && log.term(reached) == term",
                    ""),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "the leader counts its unsynced entries",
                    "RaftCore",
                    "voterValue(id, durable,",
                    "voterValue(id, log.lastIndex(),"),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "the leader counts entries that it has only sent",
                    "RaftCore",
                    "peer -> peer.matchIndex))",
                    "peer -> peer.nextIndex - 1))"),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "a follower commits entries that it has not compared",
                    "RaftCore",
                    "Math.min(append.getCommit(), matchIndex)",
                    "append.getCommit()"),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "uncommitted entries are applied",
                    "RaftCore",
                    "long limit = Math.min(commitIndex, durable);",
                    "long limit = durable;"),
            new PlantedRaftBug(
                    Rule.COMMITMENT,
                    "a manager that lost its disk still counts",
                    "RaftConfiguration",
                    " && member.getIncarnation() == incarnation",
                    ""),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS,
                    "a snapshot has the newest configuration",
                    "RaftCore",
                    "log.membershipAt(applyIndex)",
                    "log.membership()"),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS,
                    "a snapshot has the current term",
                    "RaftCore",
                    ".setTerm(log.term(applyIndex))",
                    ".setTerm(term)"),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS,
                    "a snapshot replaces a log that has its entries",
                    "RaftCore",
                    "if (containsSnapshotEntry(meta)) {",
                    "if (false) {"),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS, "a chunk is skipped", "RaftCore", "current.next++;", "current.next += 2;"),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS,
                    "the configuration of a snapshot is ignored",
                    "RaftCore",
                    "RaftConfiguration.of(meta.getMembership()));",
                    "log.membership());"),
            new PlantedRaftBug(
                    Rule.SNAPSHOTS,
                    "the log is compacted past the snapshot",
                    "RaftCore",
                    "long upTo = snapshot.getIndex();",
                    "long upTo = applyIndex;"),
            new PlantedRaftBug(Rule.SNAPSHOTS, "a snapshot is not synced", "SnapshotFiles", "file.sync();", ""),
            new PlantedRaftBug(
                    Rule.MEMBERSHIP,
                    "two changes are uncommitted at once",
                    "RaftCore",
                    "&& log.membershipIndex() <= commitIndex && transferTarget",
                    "&& transferTarget"),
            new PlantedRaftBug(
                    Rule.MEMBERSHIP,
                    "a new leader changes the membership at once",
                    "RaftCore",
                    "&& commitIndex >= termStartIndex &&",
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
                    "!installing && log.membership().isVoter(self, incarnation)",
                    "!installing && log.membership().voters() > 0"),
            new PlantedRaftBug(
                    Rule.READS,
                    "leadership is not confirmed",
                    "RaftCore",
                    "long confirmed = confirmedRound();",
                    "long confirmed = Long.MAX_VALUE;"),
            new PlantedRaftBug(
                    Rule.READS,
                    "a new leader reads before it has committed",
                    "RaftCore",
                    "leaderReads.isEmpty() || commitIndex < termStartIndex",
                    "leaderReads.isEmpty()"),
            new PlantedRaftBug(
                    Rule.READS,
                    "a read does not wait for the state machine",
                    "RaftCore",
                    "if (waiting.index() <= applyIndex) {",
                    "if (true) {"),
            new PlantedRaftBug(
                    Rule.READS,
                    "the answer to an earlier read is used",
                    "RaftCore",
                    "answer.getId() == readId && ",
                    ""));

    /** Matches a string or character literal (group 1), or a comment. */
    private static final Pattern LITERAL_OR_COMMENT =
            Pattern.compile("(\"(?:\\\\.|[^\"\\\\])*+\"|'(?:\\\\.|[^'\\\\])*+')|//[^\\n]*|(?s:/\\*.*?\\*/)");

    /** Returns how often {@code right} occurs in the code of a source file. */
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
