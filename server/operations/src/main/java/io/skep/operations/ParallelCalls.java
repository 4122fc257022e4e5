package io.skep.operations;

import io.skep.common.text.ControlCharacters;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** Calls many nodes at once, with one timeout for all of them. */
public final class ParallelCalls {
    private static final int CONCURRENT_CALLS_MAX = 32;

    /** The call for one target, such as a node. */
    @FunctionalInterface
    public interface TargetCall<N, T> {
        T call(N target) throws Exception;
    }

    /**
     * The outcome of one call.
     *
     * @param value empty if the call failed or timed out
     * @param rejection the error with which the node responded; empty if it did not respond
     */
    public record Outcome<N, T>(N target, Optional<T> value, Optional<String> rejection) {}

    private ParallelCalls() {}

    /** Returns the outcomes in the order of the targets. */
    public static <N, T> List<Outcome<N, T>> each(List<N> targets, TargetCall<N, T> call, Duration timeout)
            throws InterruptedException {
        ExecutorService threads = Executors.newFixedThreadPool(
                CONCURRENT_CALLS_MAX, Thread.ofVirtual().factory());
        try {
            List<Future<T>> results = threads.invokeAll(
                    targets.stream()
                            .<Callable<T>>map(target -> () -> call.call(target))
                            .toList(),
                    timeout.toMillis(),
                    TimeUnit.MILLISECONDS);
            return IntStream.range(0, targets.size())
                    .mapToObj(i -> outcome(targets.get(i), results.get(i)))
                    .toList();
        } finally {
            threads.shutdownNow();
        }
    }

    /** Returns the results of the calls that succeed, in their order. */
    public static <T> List<T> successes(List<Callable<T>> calls, Duration timeout) throws InterruptedException {
        return each(calls, Callable::call, timeout).stream()
                .flatMap(outcome -> outcome.value().stream())
                .toList();
    }

    private static <N, T> Outcome<N, T> outcome(N target, Future<T> result) {
        if (result.state() == Future.State.SUCCESS) {
            return new Outcome<>(target, Optional.of(result.resultNow()), Optional.empty());
        }
        return new Outcome<>(
                target,
                Optional.empty(),
                result.state() == Future.State.FAILED
                                && result.exceptionNow() instanceof NodeRequests.RejectedException e
                        ? Optional.of(ControlCharacters.escape(String.valueOf(e.getMessage())))
                        : Optional.empty());
    }
}
