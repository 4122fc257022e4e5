package io.skep.http;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.UnaryOperator;

/** Repeats a check until it has a result. The check enforces its own deadline, by returning a result or throwing. */
public final class PollLoop {
    /** One iteration of the loop. */
    @FunctionalInterface
    public interface Check<T> {
        /**
         * Returns the result, or empty to poll again.
         *
         * @param attempt counts from 1
         */
        Optional<T> run(int attempt) throws IOException, InterruptedException;
    }

    /**
     * Tolerates failed requests for a limited time, because a manager may be restarting or electing a leader. Not
     * thread-safe.
     */
    public static final class OutageLimit {
        private final InstantSource clock;
        private final Duration limit;
        private final UnaryOperator<String> message;
        private Instant lastSuccess;

        /**
         * Starts the limit, which each successful request resets.
         *
         * @param message builds the final error message from that of the last failure
         */
        public OutageLimit(InstantSource clock, Duration limit, UnaryOperator<String> message) {
            this.clock = clock;
            this.limit = limit;
            this.message = message;
            this.lastSuccess = clock.instant();
        }

        /** Returns the response, or empty if the request failed within the limit. */
        public <T> Optional<T> attempt(EngineConnection.Exchange<T> request) throws IOException {
            try {
                T response = request.run();
                lastSuccess = clock.instant();
                return Optional.of(response);
            } catch (IOException e) {
                if (clock.instant().isAfter(lastSuccess.plus(limit))) {
                    throw new IOException(message.apply(String.valueOf(e.getMessage())), e);
                }
                return Optional.empty();
            }
        }
    }

    private final IntFunction<Duration> pauseBeforeAttempt;

    private PollLoop(IntFunction<Duration> pauseBeforeAttempt) {
        this.pauseBeforeAttempt = pauseBeforeAttempt;
    }

    /** Checks immediately, and then after each interval. */
    public static PollLoop every(Duration interval) {
        return new PollLoop(attempt -> attempt == 1 ? Duration.ZERO : interval);
    }

    /** Pauses for one step before the first check, two before the second, and so on up to {@code stepsMax}. */
    public static PollLoop backingOff(Duration step, int stepsMax) {
        return new PollLoop(attempt -> step.multipliedBy(Math.min(attempt, stepsMax)));
    }

    public <T> T until(Check<T> check) throws IOException, InterruptedException {
        for (int attempt = 1; ; attempt++) {
            Duration pause = pauseBeforeAttempt.apply(attempt);
            if (pause.isPositive()) {
                Thread.sleep(pause);
            }
            Optional<T> result = check.run(attempt);
            if (result.isPresent()) {
                return result.get();
            }
        }
    }
}
