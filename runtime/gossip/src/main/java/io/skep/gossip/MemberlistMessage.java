package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.net.InetSocketAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A message of the memberlist protocol. */
sealed interface MemberlistMessage {
    /** The membership state of a node. */
    enum State {
        ALIVE,
        SUSPECT,
        DEAD,
        LEFT
    }

    /** A node's entry in a push/pull exchange. */
    record NodeState(
            String name,
            InetSocketAddress address,
            ByteString meta,
            long incarnation,
            State state,
            ByteString versions) {}

    /** Probes a node. The ack goes to the source or, without one, to the sender's address. */
    record Ping(long sequence, String node, @Nullable InetSocketAddress source, String sourceNode)
            implements MemberlistMessage {}

    /** Requests that the receiver ping another node. */
    record IndirectPing(
            long sequence,
            InetSocketAddress target,
            String node,
            boolean nack,
            @Nullable InetSocketAddress source,
            String sourceNode)
            implements MemberlistMessage {}

    record Ack(long sequence) implements MemberlistMessage {}

    /** Reports that the target of an indirect ping did not respond. */
    record Nack(long sequence) implements MemberlistMessage {}

    record Failure(String reason) implements MemberlistMessage {}

    record Suspect(long incarnation, String node, String from) implements MemberlistMessage {}

    record Alive(long incarnation, String node, InetSocketAddress address, ByteString meta, ByteString versions)
            implements MemberlistMessage {}

    /** Declares a node dead. If the node sends it about itself, it has left gracefully. */
    record Dead(long incarnation, String node, String from) implements MemberlistMessage {}

    /** A node's full state. The receiver responds with its own. */
    record PushPull(boolean join, List<NodeState> nodes, ByteString user) implements MemberlistMessage {}

    /** A message for the delegate (NetworkDB). */
    record User(ByteString body) implements MemberlistMessage {}
}
