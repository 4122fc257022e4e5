package io.skep.engine.file;

import io.skep.linux.NativeDeflate;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.zip.CRC32;

/**
 * A gzip stream that compresses and writes its blocks on other threads, as pigz does. The result is one gzip member.
 * With zlib, it depends only on the input. Not thread-safe.
 */
final class ParallelGzip extends OutputStream {
    private static final byte[] HEADER = {0x1f, (byte) 0x8b, 8, 0, 0, 0, 0, 0, 0, (byte) 0xff};
    private static final byte[] EMPTY_FINAL_BLOCK = {3, 0};
    private static final int TRAILER_BYTES = 8;

    private final OutputStream out;
    private final int threads;
    private final Optional<NativeDeflate> faster;
    private final ExecutorService workers;
    private final Deque<Submitted> submitted = new ArrayDeque<>();
    private final CRC32 checksum = new CRC32();
    private DeflateBlock filling = new DeflateBlock();
    private long sizeBytes;

    private record Submitted(DeflateBlock block, Future<?> written) {}

    /** Starts a stream. {@code out} is used by one thread at a time, and is not closed. */
    ParallelGzip(OutputStream out, int threads, Optional<NativeDeflate> faster) throws IOException {
        this.out = out;
        this.threads = threads;
        this.faster = faster;
        // Native compression would block the carriers of virtual threads.
        this.workers = Executors.newFixedThreadPool(
                threads, Thread.ofPlatform().daemon().name("build-gzip-", 0).factory());
        out.write(HEADER);
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        checksum.update(bytes, offset, length);
        sizeBytes += length;
        int done = 0;
        while (done < length) {
            done += filling.add(bytes, offset + done, length - done);
            if (filling.isFull()) {
                submit();
            }
        }
    }

    private void submit() throws IOException {
        DeflateBlock full = filling;
        Future<?> previous = lastWrite();
        // Tasks start in order, so the previous one never waits for a thread.
        submitted.add(new Submitted(full, workers.submit(() -> {
            write(full, previous);
            return full;
        })));
        if (submitted.size() > threads) {
            Submitted oldest = submitted.remove();
            await(oldest.written());
            filling = oldest.block();
        } else {
            filling = new DeflateBlock();
        }
        filling.startAfter(full);
    }

    private Future<?> lastWrite() {
        return submitted.isEmpty()
                ? CompletableFuture.completedFuture(true)
                : submitted.getLast().written();
    }

    private void write(DeflateBlock block, Future<?> previous) throws IOException {
        block.compress(faster);
        await(previous);
        block.writeTo(out);
    }

    private static void await(Future<?> written) throws IOException {
        try {
            var _ = written.get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException("failed to compress", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("compression interrupted");
        }
    }

    /** Writes the rest of the stream. */
    void finish() throws IOException {
        write(filling, lastWrite());
        out.write(EMPTY_FINAL_BLOCK);
        out.write(ByteBuffer.allocate(TRAILER_BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt((int) checksum.getValue())
                .putInt((int) sizeBytes)
                .array());
    }

    /** Waits for the threads, so that nothing is written afterwards. */
    @Override
    public void close() {
        workers.close();
    }
}
