package io.skep.gossip;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Sends gossip messages over a real or simulated network. */
public interface GossipTransport {
    /** Sends a datagram, which may be lost. */
    void sendDatagram(InetSocketAddress to, byte[] message);

    /**
     * Sends a message on a new connection.
     *
     * @param answer called asynchronously if a response arrives before the timeout; null if none is expected
     */
    void sendStream(InetSocketAddress to, byte[] message, long timeoutMillis, @Nullable Consumer<ByteBuffer> answer);
}
