package io.skep.manager.runner;

import io.skep.common.LeaderJob;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.ThreadFactory;
import org.jspecify.annotations.Nullable;

/** The runs of one job: one at a time, with a delay after a failure, until it is cancelled. Called by one thread. */
final class JobThread {
    private final InstantSource clock;
    private final ThreadFactory threads;
    private final FailureStreak failures;
    private @Nullable Thread thread;
    private boolean runsToCompletion;
    private boolean cancelled;
    private volatile Instant retryAt = Instant.MIN;

    JobThread(String name, InstantSource clock, ThreadFactory threads) {
        this.clock = clock;
        this.threads = threads;
        this.failures = new FailureStreak(name, clock);
    }

    /** Starts a run, unless one is in progress or has just failed. */
    void start(LeaderJob job) {
        if (!cancelled && !isRunning() && !clock.instant().isBefore(retryAt)) {
            runsToCompletion = job.runsToCompletion();
            Thread next = threads.newThread(() -> run(job));
            next.setName(job.name());
            next.start();
            thread = next;
        }
    }

    private void run(LeaderJob job) {
        try {
            job.work().run(failures);
        } catch (InterruptedException _) {
            // Cancelled.
        } catch (RuntimeException | Error e) {
            // An Error, such as a class that fails to load, would otherwise recur every second, unreported.
            retryAt = clock.instant().plus(job.retryDelay());
            failures.report("interrupted", e);
        }
    }

    /** Called while the runner does not list the job. */
    void withdraw() {
        if (!runsToCompletion || !isRunning()) {
            cancel();
        }
    }

    /** Interrupts the current run, without waiting for it, and starts no other. */
    void cancel() {
        cancelled = true;
        if (thread != null) {
            thread.interrupt();
        }
    }

    /**
     * Returns whether a cancelled job has ended. If not, interrupts it again, as a library may swallow an interrupt.
     */
    boolean reap() {
        if (cancelled) {
            cancel();
        }
        return cancelled && !isRunning();
    }

    boolean keepsFailing() {
        return !cancelled && failures.isPersistent();
    }

    private boolean isRunning() {
        return thread != null && thread.isAlive();
    }
}
