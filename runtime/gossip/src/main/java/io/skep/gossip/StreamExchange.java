package io.skep.gossip;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * One TCP connection of {@link GossipNode}: an encrypted request and an optional response. Buffers grow with the bytes
 * received, not with the announced length.
 */
final class StreamExchange {
    private static final int FIRST_BYTES = 4096;

    /** The most bytes per write, because the JDK permanently caches an off-heap buffer of that size. */
    private static final int SLICE_BYTES = 64 << 10;

    /** Receives a complete message, including its header, and returns the response or null. */
    interface Receiver {
        byte @Nullable [] received(ByteBuffer sealed);
    }

    final long deadlineMillis;
    private final SocketChannel channel;
    private final SelectionKey key;
    private final @Nullable Receiver receiver;
    private ByteBuffer out;
    private byte[] in = new byte[FIRST_BYTES];
    private int received;
    private boolean done;

    /** @param receiver null if no inbound message is expected */
    StreamExchange(
            Selector selector,
            SocketChannel channel,
            byte @Nullable [] message,
            @Nullable Receiver receiver,
            long deadlineMillis)
            throws IOException {
        this.channel = channel;
        this.receiver = receiver;
        this.deadlineMillis = deadlineMillis;
        this.out = ByteBuffer.wrap(message == null ? new byte[0] : message);
        int interest = !channel.isConnected()
                ? SelectionKey.OP_CONNECT
                : message == null ? SelectionKey.OP_READ : SelectionKey.OP_WRITE;
        this.key = channel.register(selector, interest, this);
    }

    /** Returns the size of the receive buffer. */
    int bufferedBytes() {
        return in.length;
    }

    /** Performs all I/O that is possible without blocking, and returns whether the exchange is complete. */
    boolean processIo() throws IOException {
        if (key.isConnectable()) {
            channel.finishConnect();
            key.interestOps(SelectionKey.OP_WRITE);
        }
        if (key.isReadable()) {
            read();
        }
        if (!done && out.hasRemaining()) {
            write();
        }
        return done;
    }

    void close() {
        done = true;
        try {
            channel.close();
        } catch (IOException ignored) {
            // The connection is no longer needed.
        }
    }

    private void write() throws IOException {
        while (out.hasRemaining()) {
            ByteBuffer slice = out.slice(out.position(), Math.min(SLICE_BYTES, out.remaining()));
            int written = channel.write(slice);
            out.position(out.position() + written);
            if (written == 0) {
                key.interestOps(SelectionKey.OP_WRITE);
                return;
            }
        }
        if (receiver == null || received > 0) {
            done = true;
        } else {
            key.interestOps(SelectionKey.OP_READ);
        }
    }

    private void read() throws IOException {
        while (true) {
            int wanted = received < GossipKeyring.HEAD_BYTES
                    ? GossipKeyring.HEAD_BYTES
                    : GossipKeyring.HEAD_BYTES + GossipKeyring.length(ByteBuffer.wrap(in));
            if (received == wanted) {
                done = true;
                byte[] answer = receiver == null ? null : receiver.received(ByteBuffer.wrap(in, 0, received));
                if (answer != null) {
                    done = false;
                    out = ByteBuffer.wrap(answer);
                }
                return;
            }
            if (received == in.length) {
                in = Arrays.copyOf(in, Math.min(wanted, 2 * in.length));
            }
            int freeBytes = Math.min(wanted, in.length) - received;
            int count = channel.read(ByteBuffer.wrap(in, received, Math.min(freeBytes, SLICE_BYTES)));
            if (count < 0) {
                throw new IOException("connection closed before the message was complete");
            }
            if (count == 0) {
                return;
            }
            received += count;
        }
    }
}
