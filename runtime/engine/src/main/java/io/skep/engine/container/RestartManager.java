package io.skep.engine.container;

import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.RestartPolicy;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Applies a container's restart policy and schedules its restarts.
 *
 * <p>The restart delay doubles from 100 ms up to a minute, and resets after a run of 10 s. Guarded by the container's
 * lock.
 */
final class RestartManager {
    private static final Duration DELAY_MIN = Duration.ofMillis(100);
    private static final Duration DELAY_MAX = Duration.ofMinutes(1);
    private static final Duration STEADY_RUN = Duration.ofSeconds(10);
    private static final Duration NETWORK_DELAY = Duration.ofSeconds(2);
    private static final int NETWORK_ATTEMPTS_MAX = 150;

    private final ScheduledExecutorService timer;
    private final Runnable restart;
    private Duration delay = DELAY_MIN;
    private int networkAttemptsLeft;
    private @Nullable Future<?> scheduled;

    /** @param restart runs on the timer when a restart is due, so it must not block */
    RestartManager(ScheduledExecutorService timer, Runnable restart) {
        this.timer = timer;
        this.restart = restart;
    }

    /** Returns whether the restart policy requires a restart after an exit with this code. */
    static boolean shouldRestart(ContainerRecord record, int exitCode) {
        ContainerState state = record.getState();
        RestartPolicy policy = record.getHostConfig().getRestartPolicy();
        if (state.getStoppedByUser()) {
            return false;
        }
        return switch (policy.getName()) {
            case "always", "unless-stopped" -> true;
            case "on-failure" ->
                exitCode != 0
                        && (policy.getMaximumRetryCount() == 0
                                || state.getRestartCount() < policy.getMaximumRetryCount());
            default -> false;
        };
    }

    /** Schedules the restart after a run of the given length. */
    void scheduleAfterRun(Duration uptime) {
        if (uptime.compareTo(STEADY_RUN) >= 0) {
            resetDelay();
        }
        scheduleWithBackoff();
    }

    void scheduleWithBackoff() {
        schedule(delay);
        Duration doubled = delay.multipliedBy(2);
        delay = doubled.compareTo(DELAY_MAX) < 0 ? doubled : DELAY_MAX;
    }

    /** Schedules the restart when the engine starts. */
    void scheduleImmediately() {
        networkAttemptsLeft = NETWORK_ATTEMPTS_MAX;
        schedule(Duration.ZERO);
    }

    /**
     * Schedules another attempt that the policy does not count, because overlay networks need a manager, which starts
     * after the engine. Returns false if the container has joined its networks since, or has waited long enough.
     */
    boolean awaitNetworks() {
        if (networkAttemptsLeft == 0) {
            return false;
        }
        networkAttemptsLeft--;
        schedule(NETWORK_DELAY);
        return true;
    }

    void onNetworksJoined() {
        networkAttemptsLeft = 0;
    }

    private void schedule(Duration after) {
        scheduled = timer.schedule(restart, after.toMillis(), TimeUnit.MILLISECONDS);
    }

    void cancel() {
        if (scheduled != null) {
            scheduled.cancel(false);
            scheduled = null;
        }
    }

    void resetDelay() {
        delay = DELAY_MIN;
    }
}
