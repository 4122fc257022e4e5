package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.net.InetSocketAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What one node tells another about who is there (memberlist). */
sealed interface Message {
    /** What a node is to others. */
    enum State {
        ALIVE,
        SUSPECT,
        DEAD,
        LEFT
    }

    /** A node as its neighbours describe it. */
    record NodeState(
            String name,
            InetSocketAddress address,
            ByteString meta,
            long incarnation,
            State state,
            ByteString versions) {}

    /** Asks whether a node is there. The answer goes to the source, or to where the question came from. */
    record Ping(long sequence, String node, @Nullable InetSocketAddress source, String sourceNode) implements Message {}

    /** Asks to ping another node. */
    record IndirectPing(
            long sequence,
            InetSocketAddress target,
            String node,
            boolean nack,
            @Nullable InetSocketAddress source,
            String sourceNode)
            implements Message {}

    record Ack(long sequence) implements Message {}

    /** The node that was to be pinged does not answer. */
    record Nack(long sequence) implements Message {}

    record Failure(String reason) implements Message {}

    record Suspect(long incarnation, String node, String from) implements Message {}

    record Alive(long incarnation, String node, InetSocketAddress address, ByteString meta, ByteString versions)
            implements Message {}

    /** A node is gone; it left if it says so itself. */
    record Dead(long incarnation, String node, String from) implements Message {}

    /** All that a node knows; answered with the same. */
    record PushPull(boolean join, List<NodeState> nodes, ByteString user) implements Message {}

    /** A message of the layer above. */
    record User(ByteString body) implements Message {}
}
