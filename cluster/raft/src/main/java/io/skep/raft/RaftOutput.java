package io.skep.raft;

import io.skep.raft.RaftEffect.Failed;
import io.skep.raft.RaftEffect.LogMessage;
import io.skep.raft.RaftEffect.Send;
import io.skep.raft.RaftException.Kind;
import io.skep.wire.RaftMessage;
import java.util.ArrayList;
import java.util.List;

/** Collects the effects of one step of {@link RaftCore}, in order. */
final class RaftOutput {

    private final RaftState state;
    private final KnownPeers known;

    private final List<RaftEffect> effects = new ArrayList<>();

    RaftOutput(RaftState state, KnownPeers known) {
        this.state = state;
        this.known = known;
    }

    static RaftMessage.Builder message() {
        return RaftMessage.newBuilder();
    }

    void send(String to, RaftMessage.Builder message) {
        effects.add(envelope(to, message));
    }

    Send envelope(String to, RaftMessage.Builder message) {
        return new Send(
                to,
                known.route(to),
                message.setGroup(state.group)
                        .setTo(to)
                        .setFromAddress(state.address)
                        .setTerm(state.term)
                        .setIncarnation(state.incarnation)
                        .setPauseMillis(state.timing.pauseMillis())
                        .build());
    }

    void fail(long ticket, Kind kind, String reason) {
        effects.add(new Failed(ticket, kind, reason));
    }

    void emitLog(boolean warning, String text) {
        effects.add(new LogMessage(warning, text));
    }

    void add(RaftEffect effect) {
        effects.add(effect);
    }

    /** Removes and returns the collected effects. */
    List<RaftEffect> drain() {
        List<RaftEffect> result = List.copyOf(effects);
        effects.clear();
        return result;
    }
}
