package io.skep.network.overlay;

import io.skep.network.kernel.NetworkDiff;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the delayed work of {@link ClusterNetworks} and its parts on one thread, and gives callbacks their lock. */
final class OverlayTimer {
    private static final Logger LOG = LoggerFactory.getLogger(OverlayTimer.class);

    /** How long gossip may take to converge, before the state that a previous process left is replaced. */
    private static final int SETTLE_MILLIS = 5000;

    private final Object lock;
    private final ScheduledThreadPoolExecutor scheduler = new ScheduledThreadPoolExecutor(
            1, Thread.ofVirtual().name("cluster-networks").factory());

    /** @param lock the monitor that guards the state of the overlay networks */
    OverlayTimer(Object lock) {
        this.lock = lock;
        scheduler.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    }

    /** Wraps a callback so that it holds the lock. */
    Runnable locked(Runnable work) {
        return () -> {
            synchronized (lock) {
                work.run();
            }
        };
    }

    /** Runs work later, with the lock; does nothing after {@link #close}. */
    void after(int millis, Runnable work) {
        if (!scheduler.isShutdown()) {
            var _ = scheduler.schedule(locked(work), millis, TimeUnit.MILLISECONDS);
        }
    }

    /** Runs work periodically, with the lock. */
    void every(int millis, Runnable work) {
        var _ = scheduler.scheduleWithFixedDelay(locked(work), millis, millis, TimeUnit.MILLISECONDS);
    }

    /**
     * Runs a step, without the lock, once gossip has had time to converge.
     *
     * @param operation completes "failed to" in the log
     */
    void whenSettled(String operation, NetworkDiff.Step step) {
        var _ = scheduler.schedule(
                () -> {
                    try {
                        step.run();
                    } catch (IOException | UncheckedIOException e) {
                        LOG.error("overlay: failed to {}: {}", operation, e.getMessage());
                    }
                },
                SETTLE_MILLIS,
                TimeUnit.MILLISECONDS);
    }

    void close() {
        scheduler.shutdownNow();
    }
}
