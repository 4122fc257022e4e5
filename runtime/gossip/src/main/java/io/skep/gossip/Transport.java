package io.skep.gossip;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Sends gossip messages over a real or simulated network. */
public interface Transport {
    /** Sends bytes that may be lost. */
    void datagram(InetSocketAddress to, byte[] message);

    /**
     * Sends bytes by a connection of their own.
     *
     * @param answer takes what comes back by it, later, if anything does within the time. Not given when nothing is
     *     expected
     */
    void stream(InetSocketAddress to, byte[] message, long timeoutMillis, @Nullable Consumer<ByteBuffer> answer);
}
