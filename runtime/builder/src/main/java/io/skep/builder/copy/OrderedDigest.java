package io.skep.builder.copy;

import io.skep.common.Digests;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.security.MessageDigest;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** The SHA-256 digest of a sequence of parts, some of which other threads compute. Not thread-safe. */
final class OrderedDigest implements AutoCloseable {
    private static final int THREADS_MAX = 4;
    private static final int PENDING_MAX = 4096;

    private final MessageDigest digest = Digests.sha256();
    private final Deque<Future<byte[]>> pending = new ArrayDeque<>();

    // Native hashing would block the carriers of virtual threads.
    private final ExecutorService workers = Executors.newFixedThreadPool(
            Math.min(Runtime.getRuntime().availableProcessors(), THREADS_MAX),
            Thread.ofPlatform().daemon().name("build-hash-", 0).factory());

    void add(byte[] part) throws IOException {
        if (pending.isEmpty()) {
            digest.update(part);
        } else {
            pending.add(CompletableFuture.completedFuture(part));
            drainTo(PENDING_MAX);
        }
    }

    void addInBackground(DigestCache.Loader part) throws IOException {
        pending.add(workers.submit(part::digest));
        drainTo(PENDING_MAX);
    }

    byte[] finish() throws IOException {
        drainTo(0);
        return digest.digest();
    }

    private void drainTo(int count) throws IOException {
        try {
            while (pending.size() > count) {
                digest.update(pending.remove().get());
            }
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException("failed to hash a file", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("build cancelled");
        }
    }

    /** Waits for the threads, so that no file is open afterwards. */
    @Override
    public void close() {
        var _ = workers.shutdownNow();
        workers.close();
    }
}
