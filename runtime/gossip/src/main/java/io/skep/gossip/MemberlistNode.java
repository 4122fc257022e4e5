package io.skep.gossip;

import com.google.protobuf.ByteString;
import io.skep.gossip.MemberlistMessage.NodeState;
import io.skep.gossip.MemberlistMessage.State;
import java.net.InetSocketAddress;
import java.util.HashSet;
import java.util.Set;

/** The state of one node in {@link Memberlist}. */
final class MemberlistNode {
    final String name;
    InetSocketAddress address;
    ByteString meta = ByteString.EMPTY;
    ByteString versions = ByteString.EMPTY;
    long incarnation;
    State state = State.DEAD;
    long changedMillis;

    /** The nodes that suspect this one. Their number determines the suspicion timeout. */
    final Set<String> accusers = new HashSet<>();

    /** Incremented at each state change, to invalidate earlier suspicion timers. */
    long suspicion;

    MemberlistNode(String name, InetSocketAddress address) {
        this.name = name;
        this.address = address;
    }

    boolean isPresent() {
        return state == State.ALIVE || state == State.SUSPECT;
    }

    void setState(State next, long nowMillis) {
        state = next;
        changedMillis = nowMillis;
        accusers.clear();
        suspicion++;
    }

    NodeState describe() {
        return new NodeState(name, address, meta, incarnation, state, versions);
    }

    /** Whether the node runs Skep. Docker Engines send no metadata. */
    boolean isSkep() {
        return !meta.isEmpty();
    }
}
