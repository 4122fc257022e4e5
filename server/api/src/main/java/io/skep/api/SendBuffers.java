package io.skep.api;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;

/**
 * Reusable direct buffers for bulk output. Netty's pool is configured for small messages, and would allocate, clear and
 * free native memory for each large one. Thread-safe.
 */
final class SendBuffers {
    /** Netty's pool serves smaller messages. */
    static final int BYTES_MIN = 16 << 10;

    /** A full pipe and its frame header. */
    static final int BYTES_MAX = 257 << 10;

    private static final int SPARE_MAX = 3;

    private final BlockingQueue<ByteBuf> spare = new ArrayBlockingQueue<>(SPARE_MAX);

    /** Returns an empty buffer with two references: one for the write, and one for {@link #recycle}. */
    ByteBuf take() {
        ByteBuf buffer = spare.poll();
        return (buffer == null ? Unpooled.directBuffer(BYTES_MAX, BYTES_MAX) : buffer.clear()).retain();
    }

    /** Takes a buffer back after its write has completed or failed. */
    void recycle(ByteBuf buffer) {
        if (buffer.refCnt() > 1 || !spare.offer(buffer)) {
            buffer.release();
        }
    }
}
