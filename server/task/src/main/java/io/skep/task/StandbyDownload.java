package io.skep.task;

import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Fetches something for a standby in the background, and retries with a growing delay. Thread-safe. */
final class StandbyDownload {
    private static final Logger LOG = LoggerFactory.getLogger(StandbyDownload.class);
    private static final Duration DELAY_MIN = Duration.ofSeconds(5);
    /** Registries limit the number of pulls. */
    private static final Duration DELAY_MAX = Duration.ofMinutes(10);

    interface Work {
        void run() throws IOException, InterruptedException;
    }

    private final Work work;
    private final Semaphore limit;
    private final Runnable onEnd;
    private @Nullable Thread thread;
    private @Nullable String error;
    private Duration delay = DELAY_MIN;
    private long nextNanos = System.nanoTime();

    StandbyDownload(Work work, Semaphore limit, Runnable onEnd) {
        this.work = work;
        this.limit = limit;
        this.onEnd = onEnd;
    }

    /**
     * Returns null until an attempt has ended, and the empty string after a success. Of a series of failures it returns
     * the first, because their texts may differ only in a port or an address.
     */
    synchronized @Nullable String error() {
        return error;
    }

    /** Starts an attempt, unless one runs or the last one was too recent. */
    synchronized void request() {
        if (thread == null && System.nanoTime() - nextNanos >= 0) {
            thread = Thread.ofVirtual().name("standby-download").start(this::attempt);
        }
    }

    synchronized void resetDelay() {
        delay = DELAY_MIN;
        nextNanos = System.nanoTime();
    }

    synchronized void cancel() {
        if (thread != null) {
            thread.interrupt();
        }
    }

    private void attempt() {
        try {
            limit.acquire();
            try {
                work.run();
            } finally {
                limit.release();
            }
            end("");
        } catch (IOException | InterruptedException | RuntimeException e) {
            LOG.debug("standby: download failed", e);
            end(String.valueOf(e.getMessage()));
        }
        onEnd.run();
    }

    private synchronized void end(String failure) {
        if (error == null || error.isEmpty() != failure.isEmpty()) {
            error = failure;
            delay = DELAY_MIN;
        }
        thread = null;
        nextNanos = System.nanoTime() + delay.toNanos();
        delay = Collections.min(List.of(delay.multipliedBy(2), DELAY_MAX));
    }
}
