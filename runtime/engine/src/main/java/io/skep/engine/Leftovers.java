package io.skep.engine;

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
final class Leftovers {
    private static final Logger LOG = LoggerFactory.getLogger(Leftovers.class);
    private static final Duration PAUSE_MIN = Duration.ofMillis(200);
    private static final Duration PAUSE_MAX = Duration.ofMinutes(1);

    /** Releases a resource; succeeds if it is already gone. */
    @FunctionalInterface
    interface Step {
        void run() throws IOException;
    }

    private record Left(String what, Step step) {}

    private final List<Left> all = new ArrayList<>();
    private Duration pause = PAUSE_MIN;

    /** Takes something back, now or later. */
    void take(String what, Step step) {
        Left left = new Left(what, step);
        if (!isTaken(left)) {
            all.add(left);
        }
    }

    /** Tries all once more. */
    void again() {
        all.removeIf(Leftovers::isTaken);
    }

    private static boolean isTaken(Left left) {
        try {
            left.step.run();
            return true;
        } catch (IOException | RuntimeException e) {
            LOG.warn("failed to clean up {}, will retry: {}", left.what, e.getMessage());
            return false;
        }
    }

    boolean isEmpty() {
        return all.isEmpty();
    }

    /** Drops all pending steps when a new run starts, because they could release its resources. */
    void forget() {
        all.clear();
        pause = PAUSE_MIN;
    }

    /** Returns how long to wait until the next attempt. */
    Duration nextPause() {
        Duration next = pause;
        pause = next.multipliedBy(2).compareTo(PAUSE_MAX) < 0 ? next.multipliedBy(2) : PAUSE_MAX;
        return next;
    }
}
