package io.skep.engine;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What could not be taken back when a container ended, such as its place in a network. It never keeps the end from
 * being recorded: it is tried again after pauses that double up to a minute, and before the next run. The lock of the
 * container guards it.
 */
final class Leftovers {
    private static final Logger LOG = LoggerFactory.getLogger(Leftovers.class);
    private static final Duration PAUSE_MIN = Duration.ofMillis(200);
    private static final Duration PAUSE_MAX = Duration.ofMinutes(1);

    /** Takes something back; it is no error when it is gone. */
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
            LOG.warn("{} cannot be taken back yet: {}", left.what, e.getMessage());
            return false;
        }
    }

    boolean isEmpty() {
        return all.isEmpty();
    }

    /** The next run begins: what is still left could be its own by now. */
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
