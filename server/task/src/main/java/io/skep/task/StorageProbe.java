package io.skep.task;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A call to a file system that may never return, as on a dead mount. It runs on a platform thread, because virtual
 * threads share few carriers.
 */
final class StorageProbe<T> {
    /** Longer than a sleeping disk needs to spin up. */
    static final Duration TIMEOUT = Duration.ofSeconds(30);

    private static final Duration TURN = Duration.ofMillis(100);
    private static final ExecutorService THREADS = Executors.newCachedThreadPool(
            Thread.ofPlatform().name("storage-probe").daemon().factory());

    /** All tasks are checked at the same moments, and would otherwise need a thread each. */
    private static final Semaphore TURNS = new Semaphore(2, true);

    private final Future<T> result;
    private final long startNanos = System.nanoTime();

    private StorageProbe(Callable<T> call) {
        result = THREADS.submit(call);
    }

    /** Starts a call, and waits as long as a file system that works usually needs. */
    static <T> StorageProbe<T> start(Callable<T> call) throws InterruptedException {
        TURNS.acquire();
        try {
            StorageProbe<T> probe = new StorageProbe<>(call);
            probe.await(TURN);
            return probe;
        } finally {
            TURNS.release();
        }
    }

    void await(Duration limit) throws InterruptedException {
        try {
            result.get(limit.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException _) {
            // Reported by get.
        }
    }

    boolean isDone() {
        return result.isDone();
    }

    boolean isOverdue() {
        return remainingNanos() <= 0;
    }

    private long remainingNanos() {
        return startNanos + TIMEOUT.toNanos() - System.nanoTime();
    }

    /** Waits for the result until the call is overdue. */
    T get() throws IOException, InterruptedException {
        try {
            return result.get(remainingNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new IOException("no response within " + TIMEOUT.toSeconds() + " seconds", e);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        }
    }
}
