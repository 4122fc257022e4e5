package io.skep.manager.dispatcher;

import io.skep.manager.rpc.ManagerEnvironment;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A task that runs after each wake-up, never concurrently with itself and at most once per interval. Wake-ups before a
 * run are coalesced.
 */
final class CoalescingTask {
    private static final Logger LOG = LoggerFactory.getLogger(CoalescingTask.class);

    private final ManagerEnvironment ports;
    private final long intervalNanos;
    private final Runnable task;

    private boolean wanted;
    private boolean running;
    private boolean waiting;
    private long lastNanos;

    CoalescingTask(ManagerEnvironment ports, Duration interval, Runnable task) {
        this.ports = ports;
        this.intervalNanos = interval.toNanos();
        this.task = task;
        this.lastNanos = ports.ticker().nanoTime() - intervalNanos;
    }

    /** Runs the task as soon as the interval since its last run has passed. */
    synchronized void wake() {
        wanted = true;
        if (running || waiting) {
            return;
        }
        long delay = lastNanos + intervalNanos - ports.ticker().nanoTime();
        try {
            waiting = true;
            if (delay <= 0) {
                ports.executor().execute(this::run);
            } else {
                var _ = ports.executor().schedule(this::run, delay, TimeUnit.NANOSECONDS);
            }
        } catch (RejectedExecutionException e) {
            waiting = false;
            LOG.debug("dispatcher: stopping, send not scheduled");
        }
    }

    /** Runs the task immediately, ignoring the interval. */
    synchronized void wakeNow() {
        wanted = true;
        lastNanos = ports.ticker().nanoTime() - intervalNanos;
        if (!running) {
            try {
                ports.executor().execute(this::run);
            } catch (RejectedExecutionException e) {
                LOG.debug("dispatcher: stopping, send not scheduled");
            }
        }
    }

    private void run() {
        synchronized (this) {
            waiting = false;
            if (!wanted || running) {
                return;
            }
            wanted = false;
            running = true;
        }
        try {
            task.run();
        } catch (RuntimeException e) {
            LOG.error("dispatcher: failed to send message", e);
        } finally {
            synchronized (this) {
                running = false;
                lastNanos = ports.ticker().nanoTime();
                if (wanted) {
                    wake();
                }
            }
        }
    }
}
