package io.skep.e2e.lab;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Polls for a condition in another process, where there is no event to wait for. */
public final class Await {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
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
        untilMatches(what, timeout, actual, expected::equals);
    }

    /** Waits until the supplier returns a wanted value, and returns it. The failure message has the last value. */
    public static <T> T untilMatches(String what, Duration timeout, Supplier<T> actual, Predicate<T> wanted) {
        List<T> last = new ArrayList<>();
        until(
                what,
                timeout,
                () -> {
                    last.clear();
                    last.add(actual.get());
                    return wanted.test(last.getFirst());
                },
                () -> String.valueOf(last.getFirst()));
        return last.getFirst();
    }

    /** Waits until a text contains all parts. */
    public static void untilContains(Supplier<String> text, String... parts) {
        untilMatches("the text contains " + List.of(parts), TIMEOUT, text, each -> containsAll(each, parts));
    }

    /** Repeats a command until its standard output contains all parts, and returns that output. */
    public static String untilPrints(Supplier<Shell.Result> command, String... parts) {
        return untilMatches(
                        "the output contains " + List.of(parts),
                        TIMEOUT,
                        command,
                        result -> containsAll(result.out(), parts))
                .out();
    }

    /** Repeats a command for up to a minute, until its standard output is a text, apart from surrounding whitespace. */
    public static void untilPrintsOnly(Supplier<Shell.Result> command, String expected) {
        untilMatches(
                "the output is " + expected,
                LabSwarm.SOON,
                command,
                result -> result.out().strip().equals(expected));
    }

    /** Repeats a command until its exit status is 0. */
    public static void untilSucceeds(Supplier<Shell.Result> command) {
        untilMatches("the command succeeds", TIMEOUT, command, result -> result.status() == 0);
    }

    private static boolean containsAll(String text, String... parts) {
        return Stream.of(parts).allMatch(text::contains);
    }
}
