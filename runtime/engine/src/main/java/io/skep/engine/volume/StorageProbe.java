package io.skep.engine.volume;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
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
public final class StorageProbe<T> {
    /** Longer than a sleeping disk needs to spin up. */
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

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

    /** Calls of one kind. Retries join one that has not returned, so a dead mount blocks one thread. Thread-safe. */
    public static final class ByPath<T> {
        private final Map<String, StorageProbe<T>> blocked = new ConcurrentHashMap<>();

        public StorageProbe<T> start(String path, Callable<T> call) throws InterruptedException {
            blocked.values().removeIf(StorageProbe::isDone);
            StorageProbe<T> probe = blocked.get(path);
            if (probe == null) {
                probe = StorageProbe.start(call);
                blocked.put(path, probe);
            }
            return probe;
        }
    }

    /** Starts a call, and waits as long as a file system that works usually needs. */
    public static <T> StorageProbe<T> start(Callable<T> call) throws InterruptedException {
        TURNS.acquire();
        try {
            StorageProbe<T> probe = new StorageProbe<>(call);
            probe.await(TURN);
            return probe;
        } finally {
            TURNS.release();
        }
    }

    public void await(Duration limit) throws InterruptedException {
        try {
            result.get(limit.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException _) {
            // Reported by get.
        }
    }

    public boolean isDone() {
        return result.isDone();
    }

    public boolean isOverdue() {
        return remainingNanos() <= 0;
    }

    private long remainingNanos() {
        return startNanos + TIMEOUT.toNanos() - System.nanoTime();
    }

    /** Waits for the result until the call is overdue. */
    public T get() throws IOException, InterruptedException {
        try {
            return result.get(remainingNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new IOException("no response within " + TIMEOUT.toSeconds() + " seconds", e);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        }
    }
}
