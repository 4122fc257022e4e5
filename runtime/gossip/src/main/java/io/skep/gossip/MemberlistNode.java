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

    /** Who suspects it; the time that is left to it depends on how many do. */
    final Set<String> accusers = new HashSet<>();

    /** Tells one suspicion from the next. */
    long suspicion;

    MemberlistNode(String name, InetSocketAddress address) {
        this.name = name;
        this.address = address;
    }

    /** Whether it takes part: not dead, and did not leave. */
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

    /** Whether it runs Skep: engines of Docker say nothing of themselves. */
    boolean isSkep() {
        return !meta.isEmpty();
    }
}
