package io.skep.api;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * A request body that is read while it arrives.
 *
 * <p>The event loop adds chunks and the request thread consumes them. At {@value #QUEUED_BYTES_MAX} queued bytes,
 * reading from the connection pauses until half are consumed, which applies backpressure to the client.
 */
final class RequestBodyInput extends InputStream {
    private static final int QUEUED_BYTES_MAX = 1 << 20;

    private final Channel channel;
    private final Deque<byte[]> pieces = new ArrayDeque<>();
    private int queuedBytes;
    private int position;
    private boolean paused;
    private boolean wakeScheduled;
    private boolean ended;
    private @Nullable IOException failure;

    RequestBodyInput(Channel channel) {
        this.channel = channel;
    }

    /** Called by the event loop. */
    synchronized void add(ByteBuf content) {
        byte[] piece = new byte[content.readableBytes()];
        content.readBytes(piece);
        if (piece.length == 0 || ended) {
            return;
        }
        pieces.add(piece);
        queuedBytes += piece.length;
        if (queuedBytes >= QUEUED_BYTES_MAX && !paused) {
            paused = true;
            channel.config().setAutoRead(false);
        }
        if (!wakeScheduled) {
            // Once for all chunks of this read: waking a virtual thread costs more than decrypting a TLS record.
            wakeScheduled = true;
            channel.eventLoop().execute(this::wake);
        }
    }

    private synchronized void wake() {
        wakeScheduled = false;
        notifyAll();
    }

    /** Called by the event loop when the body is complete. */
    synchronized void end() {
        ended = true;
        notifyAll();
    }

    /** Called by the event loop when the body ends prematurely. */
    synchronized void fail(String reason) {
        if (!ended) {
            failure = new IOException(reason);
            ended = true;
            notifyAll();
        }
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public synchronized int read(byte[] bytes, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        }
        while (pieces.isEmpty() && !ended) {
            try {
                wait();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                InterruptedIOException interrupted = new InterruptedIOException("request interrupted");
                interrupted.initCause(e);
                throw interrupted;
            }
        }
        if (pieces.isEmpty()) {
            if (failure != null) {
                throw failure;
            }
            return -1;
        }
        int count = 0;
        while (count < length && !pieces.isEmpty()) {
            byte[] piece = pieces.element();
            int taken = Math.min(length - count, piece.length - position);
            System.arraycopy(piece, position, bytes, offset + count, taken);
            position += taken;
            count += taken;
            if (position == piece.length) {
                pieces.remove();
                position = 0;
            }
        }
        queuedBytes -= count;
        if (paused && queuedBytes <= QUEUED_BYTES_MAX / 2) {
            paused = false;
            channel.config().setAutoRead(true);
        }
        return count;
    }

    /**
     * Discards the rest of the body, up to {@code max} bytes. Many clients read a response only after sending it all.
     *
     * @return whether the body ended normally, so that the connection can carry another request
     */
    boolean drain(long max) {
        byte[] bytes = new byte[1 << 16];
        long left = max;
        try {
            while (left >= 0) {
                int count = read(bytes, 0, bytes.length);
                if (count < 0) {
                    return true;
                }
                left -= count;
            }
            return false;
        } catch (IOException _) {
            return false;
        }
    }
}
