package io.skep.common;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A thread for I/O that only the leader does: one run at a time, interrupted when leadership ends, with a pause after a
 * failure. The work must record its progress in the cluster state, from which the next leader continues.
 *
 * <p>Thread-safe.
 */
public final class LeaderJob {
    /** One run. */
    public interface Work {
        void run() throws InterruptedException;
    }

    private final String name;
    private final Duration pause;
    private final InstantSource clock;
    private final Consumer<RuntimeException> onFailure;
    private @Nullable Thread running;
    private volatile Instant failedAt = Instant.EPOCH;

    public LeaderJob(String name, Duration pause, InstantSource clock, Consumer<RuntimeException> onFailure) {
        this.name = name;
        this.pause = pause;
        this.clock = clock;
        this.onFailure = onFailure;
    }

    /** Starts a run, unless one is in progress or has just failed. Does not block. */
    public synchronized void start(Work work) {
        boolean paused = Duration.between(failedAt, clock.instant()).abs().compareTo(pause) < 0;
        if (!paused && (running == null || !running.isAlive())) {
            running = Thread.ofPlatform().daemon().name(name).start(() -> run(work));
        }
    }

    private void run(Work work) {
        try {
            work.run();
        } catch (InterruptedException _) {
            // Cancelled.
        } catch (RuntimeException e) {
            failedAt = clock.instant();
            onFailure.accept(e);
        }
    }

    /** Interrupts the current run, without waiting for it. */
    public synchronized void cancel() {
        if (running != null) {
            running.interrupt();
        }
    }
}
