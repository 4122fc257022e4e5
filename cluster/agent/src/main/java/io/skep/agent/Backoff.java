package io.skep.agent;

import java.time.Duration;
import java.util.random.RandomGenerator;

/**
 * Exponential reconnect backoff with full jitter: the upper bound grows from 100 ms to 8 s with each failure. Not
 * thread-safe.
 */
final class Backoff {
    private static final long FIRST_MILLIS = 100;
    private static final long BOUND_MAX_MILLIS = 8_000;

    private final RandomGenerator random;
    private long boundMillis;

    Backoff(RandomGenerator random) {
        this.random = random;
    }

    /** Resets the delay after a success. */
    void reset() {
        boundMillis = 0;
    }

    Duration next() {
        boundMillis = Math.min(FIRST_MILLIS + 2 * boundMillis, BOUND_MAX_MILLIS);
        return Duration.ofMillis(random.nextLong(boundMillis));
    }
}
