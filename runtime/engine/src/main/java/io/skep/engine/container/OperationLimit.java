package io.skep.engine.container;

import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Limits how many container operations run at once; the others wait in order.
 *
 * <p>Each start or cleanup runs several processes. Hundreds at once finish no sooner, and leave the daemon so little
 * CPU time that its node is declared down. An operation that takes long stops counting, so that a hung mount or hook
 * cannot block the others. Thread-safe.
 */
public final class OperationLimit {
    private static final int PERMITS_PER_CORE = 2;
    private static final Duration COUNTED_MAX = Duration.ofSeconds(5);

    private final Semaphore permits;
    private final Duration countedMax;
    private final ScheduledExecutorService timer;

    /** A permit for one operation; close it when the operation finishes. */
    public interface Permit extends AutoCloseable {
        @Override
        void close();
    }

    /** Creates a limit that suits this host's cores. */
    public OperationLimit(ScheduledExecutorService timer) {
        this(PERMITS_PER_CORE * Runtime.getRuntime().availableProcessors(), COUNTED_MAX, timer);
    }

    OperationLimit(int permits, Duration countedMax, ScheduledExecutorService timer) {
        this.permits = new Semaphore(permits, true);
        this.countedMax = countedMax;
        this.timer = timer;
    }

    /** Waits until another operation may begin. */
    public Permit acquire() throws InterruptedException {
        permits.acquire();
        AtomicBoolean held = new AtomicBoolean(true);
        Runnable release = () -> {
            if (held.getAndSet(false)) {
                permits.release();
            }
        };
        try {
            Future<?> expiry = timer.schedule(release, countedMax.toMillis(), TimeUnit.MILLISECONDS);
            return () -> {
                expiry.cancel(false);
                release.run();
            };
        } catch (RejectedExecutionException _) {
            // The engine is stopping.
            return release::run;
        }
    }
}
