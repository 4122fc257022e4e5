package io.skep.api.backend;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Calls many nodes at once, with one timeout for all of them. */
public final class ParallelCalls {
    private static final int CONCURRENT_CALLS_MAX = 32;

    private ParallelCalls() {}

    /** Returns the results in the order of the calls; empty for a call that failed or timed out. */
    public static <T> List<Optional<T>> run(List<Callable<T>> calls, Duration timeout) throws InterruptedException {
        ExecutorService threads = Executors.newFixedThreadPool(
                CONCURRENT_CALLS_MAX, Thread.ofVirtual().factory());
        try {
            return threads.invokeAll(calls, timeout.toMillis(), TimeUnit.MILLISECONDS).stream()
                    .map(result -> result.state() == Future.State.SUCCESS
                            ? Optional.of(result.resultNow())
                            : Optional.<T>empty())
                    .toList();
        } finally {
            threads.shutdownNow();
        }
    }
}
