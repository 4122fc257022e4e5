package io.skep.e2e.lab;

import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/** Polls for a condition in another process, where there is no event to wait for. */
public final class Await {
    private static final long PERIOD_NANOS_MIN = 50_000_000;
    private static final long PERIOD_NANOS_MAX = 500_000_000;

    private Await() {}

    /**
     * Waits until the condition holds; the failure message includes the result of {@code seen}. The pause between
     * checks grows with their duration, because most checks start a process that competes with the daemons for CPU.
     */
    public static void until(String what, Duration timeout, Supplier<Boolean> condition, Supplier<String> seen) {
        long end = System.nanoTime() + timeout.toNanos();
        while (true) {
            long asked = System.nanoTime();
            if (condition.get()) {
                return;
            }
            long answered = System.nanoTime();
            if (answered > end) {
                throw new AssertionError("not within " + timeout.toSeconds() + " s: " + what + "; seen: " + seen.get());
            }
            LockSupport.parkNanos(Math.clamp(3 * (answered - asked), PERIOD_NANOS_MIN, PERIOD_NANOS_MAX));
        }
    }

    /** Waits until the supplier returns the expected value. */
    public static <T> void untilEquals(String what, Duration timeout, T expected, Supplier<T> actual) {
        until(what, timeout, () -> expected.equals(actual.get()), () -> String.valueOf(actual.get()));
    }
}
