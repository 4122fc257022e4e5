package io.skep.gossip;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Sends gossip messages over a real or simulated network. */
public interface GossipTransport {
    /** Sends bytes that may be lost. */
    void sendDatagram(InetSocketAddress to, byte[] message);

    /**
     * Sends bytes by a connection of their own.
     *
     * @param answer takes what comes back by it, later, if anything does within the time. Not given when nothing is
     *     expected
     */
    void sendStream(InetSocketAddress to, byte[] message, long timeoutMillis, @Nullable Consumer<ByteBuffer> answer);
}
