package io.skep.certs.swarm;

import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.random.RandomGenerator;

/** Computes when a node renews its certificate. Pure: the caller supplies time and randomness. */
public final class RenewalSchedule {
    /** The delay before a renewal that a manager requested or a role change requires. */
    public static final Duration FORCED_DELAY = Duration.ofMillis(500);

    private static final Duration BACKOFF_BASE = Duration.ofSeconds(5);
    private static final Duration BACKOFF_MAXIMUM = Duration.ofHours(1);

    private RenewalSchedule() {}

    /** Returns a random time between 50% and 80% of the validity period. A past time means renew immediately. */
    public static Instant next(X509Certificate leaf, RandomGenerator random) {
        Instant notBefore = leaf.getNotBefore().toInstant();
        long seconds =
                Duration.between(notBefore, leaf.getNotAfter().toInstant()).toSeconds();
        long earliest = seconds / 2;
        long latest = Math.max(earliest + 1, seconds * 4 / 5);
        return notBefore.plusSeconds(random.nextLong(earliest, latest));
    }

    /**
     * How long to wait after failures, or after an expired certificate could not be replaced: random, below 5 s + 5 s ·
     * 2<sup>failures</sup>, at most an hour.
     *
     * @param failures since the last success, 0 or more
     */
    public static Duration retryDelay(int failures, RandomGenerator random) {
        long factor = 1L << Math.min(failures, 20);
        long bound = Math.min(BACKOFF_BASE.toMillis() * (1 + factor), BACKOFF_MAXIMUM.toMillis());
        return Duration.ofMillis(random.nextLong(bound));
    }
}
