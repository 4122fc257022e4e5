package io.skep.engine.container;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Cleanup steps that failed when a container exited, such as releasing its network endpoints.
 *
 * <p>A failed step never prevents the exit from being recorded. It is retried with a delay that doubles up to a minute,
 * and before the next run. Guarded by the container's lock.
 */
final class PendingCleanups {
    private static final Logger LOG = LoggerFactory.getLogger(PendingCleanups.class);
    private static final Duration DELAY_MIN = Duration.ofMillis(200);
    private static final Duration DELAY_MAX = Duration.ofMinutes(1);

    /** Releases a resource; succeeds if it is already gone. */
    @FunctionalInterface
    interface Step {
        void run() throws IOException;
    }

    private record Cleanup(String resource, Step step) {}

    private final List<Cleanup> all = new ArrayList<>();
    private Duration delay = DELAY_MIN;

    /** Runs a step, and keeps it for a retry if it fails. */
    void runOrDefer(String resource, Step step) {
        Cleanup cleanup = new Cleanup(resource, step);
        if (!tryRun(cleanup)) {
            all.add(cleanup);
        }
    }

    /** Retries all pending steps. */
    void retry() {
        all.removeIf(PendingCleanups::tryRun);
    }

    private static boolean tryRun(Cleanup cleanup) {
        try {
            cleanup.step.run();
            return true;
        } catch (IOException | RuntimeException e) {
            LOG.warn("failed to clean up {}, will retry: {}", cleanup.resource, e.getMessage());
            return false;
        }
    }

    boolean isEmpty() {
        return all.isEmpty();
    }

    /** Drops all pending steps when a new run starts, because they could release its resources. */
    void clear() {
        all.clear();
        delay = DELAY_MIN;
    }

    /** Returns how long to wait until the next attempt. */
    Duration nextDelay() {
        Duration next = delay;
        delay = next.multipliedBy(2).compareTo(DELAY_MAX) < 0 ? next.multipliedBy(2) : DELAY_MAX;
        return next;
    }
}
