package io.skep.raft;

import static io.skep.raft.RaftOutput.message;

import io.skep.wire.RaftAppend;
import io.skep.wire.RaftAppendAnswer;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftHeartbeat;
import java.util.Set;

/** The follower's side of log replication: appends the leader's entries and acknowledges the durable ones. */
final class EntryReceiver {

    private final RaftState state;
    private final RaftOutput output;
    private final LogWriter writer;

    private long acknowledgedMatch;
    /** The members that the leader reported as unreachable. */
    private Set<String> unreachable = Set.of();

    EntryReceiver(RaftState state, RaftOutput output, LogWriter writer) {
        this.state = state;
        this.output = output;
        this.writer = writer;
    }

    /** Resets the replication state of the previous leader. */
    void leaderChanged() {
        state.matchIndex = state.commitIndex;
        acknowledgedMatch = 0;
        state.leaderRound = 0;
        unreachable = Set.of();
    }

    boolean reachableFromLeader(String id) {
        return !unreachable.contains(id);
    }

    void handleHeartbeat(String from, RaftHeartbeat heartbeat) {
        if (heartbeat.getRound() >= state.leaderRound) {
            state.leaderRound = heartbeat.getRound();
            unreachable = Set.copyOf(heartbeat.getUnreachableList());
        }
        if (!state.installing) {
            state.commitIndex = Math.max(state.commitIndex, Math.min(heartbeat.getCommit(), state.matchIndex));
        }
        sendAppendResponse(from);
    }

    void handleAppendEntries(String from, RaftAppend append) {
        state.leaderRound = Math.max(state.leaderRound, append.getRound());
        if (state.installing) {
            return;
        }
        if (state.diskFailed) {
            sendAppendResponse(from);
            return;
        }
        long previous = append.getPreviousIndex();
        if (previous > state.commitIndex && state.log.term(previous) != append.getPreviousTerm()) {
            output.send(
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
            if (index <= state.commitIndex || state.log.term(index) == entry.getTerm()) {
                continue;
            }
            if (index <= state.log.lastIndex()) {
                state.log.truncate(index);
                state.durable = Math.min(state.durable, index - 1);
                state.matchIndex = Math.min(state.matchIndex, index - 1);
            }
            writer.appendToLog(entry);
        }
        state.matchIndex = Math.max(state.matchIndex, previous + append.getEntriesCount());
        state.commitIndex = Math.max(state.commitIndex, Math.min(append.getCommit(), state.matchIndex));
        if (state.durable >= state.matchIndex) {
            sendAppendResponse(from);
        }
    }

    /** Acknowledges the entries that have become durable since the last response. */
    void acknowledge(String to) {
        if (Math.min(state.matchIndex, state.durable) > acknowledgedMatch) {
            sendAppendResponse(to);
        }
    }

    /** Returns the last index at which the logs may match, given that they conflict at this one. */
    private long conflictHint(long previous) {
        if (previous > state.log.lastIndex()) {
            return state.log.lastIndex();
        }
        long conflicting = state.log.term(previous);
        long index = previous;
        while (index > state.commitIndex && state.log.term(index) == conflicting) {
            index--;
        }
        return index;
    }

    private RaftAppendAnswer.Builder appendResponse() {
        return RaftAppendAnswer.newBuilder()
                .setRound(state.leaderRound)
                .setMatch(Math.min(state.matchIndex, state.durable))
                .setLastIndex(state.log.lastIndex())
                .setUnable(state.diskFailed);
    }

    private void sendAppendResponse(String to) {
        acknowledgedMatch = Math.min(state.matchIndex, state.durable);
        output.send(to, message().setAppendAnswer(appendResponse()));
    }
}
