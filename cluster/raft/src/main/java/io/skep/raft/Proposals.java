package io.skep.raft;

import io.skep.raft.RaftEffect.Completed;
import io.skep.raft.RaftException.Kind;
import io.skep.raft.RaftState.Role;
import io.skep.wire.RaftEntryType;
import java.util.ArrayDeque;

/** The leader's proposals, from their append until they are applied. */
final class Proposals {
    private record Proposal(long ticket, long index) {}

    private final RaftState state;
    private final RaftOutput output;
    private final LogWriter writer;

    private final ArrayDeque<Proposal> pending = new ArrayDeque<>();

    Proposals(RaftState state, RaftOutput output, LogWriter writer) {
        this.state = state;
        this.output = output;
        this.writer = writer;
    }

    /** Returns whether this manager is the leader of the term that the proposal was computed in. */
    boolean accepts(RaftInput.Propose propose) {
        return state.role == Role.LEADER && propose.term() == state.term;
    }

    void propose(RaftInput.Propose propose) {
        if (!accepts(propose)) {
            output.fail(
                    propose.ticket(),
                    Kind.NOT_LEADER,
                    state.role == Role.LEADER
                            ? "this manager is the leader of term " + state.term + ", not " + propose.term()
                            : "this manager is not the leader");
        } else {
            writer.appendNewEntry(RaftEntryType.RAFT_ENTRY_TYPE_DATA, propose.data());
            pending.add(new Proposal(propose.ticket(), state.log.lastIndex()));
        }
    }

    void completeApplied() {
        while (!pending.isEmpty() && pending.getFirst().index() <= state.applyIndex) {
            Proposal proposal = pending.removeFirst();
            output.add(new Completed(proposal.ticket(), proposal.index()));
        }
    }

    void leadershipLost() {
        for (Proposal proposal : pending) {
            output.fail(proposal.ticket(), Kind.UNKNOWN, "this manager lost leadership before the entry was committed");
        }
        pending.clear();
    }
}
