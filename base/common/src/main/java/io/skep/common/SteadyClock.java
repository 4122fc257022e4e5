package io.skep.common;

import java.time.Instant;
import java.time.InstantSource;

/**
 * A clock that starts at a wall clock's time and ignores its later jumps. For local retries and expiry: a wall clock
 * that is a year ahead for a moment would expire everything, and then postpone the next retry by a year.
 */
public final class SteadyClock implements InstantSource {
    private final Instant start;
    private final long startNanos = System.nanoTime();

    public SteadyClock(InstantSource wallClock) {
        this.start = wallClock.instant();
    }

    @Override
    public Instant instant() {
        return start.plusNanos(System.nanoTime() - startNanos);
    }
}
