package io.skep.manager.runner;

import io.skep.common.LeaderJob;
import io.skep.control.model.CommandException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs a job's failures, and decides whether it keeps failing. Only a quiet time ends a streak, because a loop never
 * reports success, and may do part of its work between failures. Thread-safe.
 */
final class FailureStreak implements LeaderJob.Failures {
    private static final Logger LOG = LoggerFactory.getLogger(FailureStreak.class);
    private static final int FAILURES_MIN = 3;
    private static final Duration LENGTH_MIN = Duration.ofMinutes(1);
    private static final Duration QUIET = Duration.ofMinutes(5);

    private final String name;
    private final InstantSource clock;
    private Instant first = Instant.MIN;
    private Instant last = Instant.MIN;
    private long count;

    FailureStreak(String name, InstantSource clock) {
        this.name = name;
        this.clock = clock;
    }

    @Override
    public void report(String what, Throwable cause) {
        LOG.warn(
                "{}: {}, retrying: {}",
                name,
                what,
                cause.getMessage(),
                cause instanceof CommandException ? null : cause);
        // Elections are normal, and a lost quorum has its own finding.
        if (!(cause instanceof CommandException e && e.code() == CommandException.Code.UNAVAILABLE)) {
            extend();
        }
    }

    private synchronized void extend() {
        if (hasEnded()) {
            first = clock.instant();
            count = 0;
        }
        last = clock.instant();
        count++;
    }

    synchronized boolean isPersistent() {
        return count >= FAILURES_MIN && !last.isBefore(first.plus(LENGTH_MIN)) && !hasEnded();
    }

    private boolean hasEnded() {
        return !clock.instant().isBefore(last.plus(QUIET));
    }
}
