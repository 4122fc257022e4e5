package io.skep.provision.apply;

import io.skep.http.PollLoop;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Runs work on many hosts at once, and waits for conditions on them. */
public final class HostTasks {
    /** Each host takes a few ssh processes. */
    private static final int PARALLEL_MAX = 32;

    private static final Duration POLL_PERIOD = Duration.ofMillis(200);

    @FunctionalInterface
    public interface Work<T> {
        void run(T item) throws IOException;
    }

    /** A condition that returns why it is not met yet, or an empty string once it is. */
    @FunctionalInterface
    public interface Pending {
        String reason() throws IOException;
    }

    private HostTasks() {}

    /**
     * Runs the work for all items, also if some fail. Returns the message of each failure, in the order of the items.
     */
    public static <T> Map<T, String> parallel(Collection<T> items, Work<T> work) throws InterruptedIOException {
        Map<T, String> failures = new LinkedHashMap<>();
        try (ExecutorService threads = Executors.newFixedThreadPool(PARALLEL_MAX)) {
            List<Future<T>> results = new ArrayList<>();
            for (T item : items) {
                results.add(threads.submit(() -> {
                    work.run(item);
                    return item;
                }));
            }
            int index = 0;
            for (T item : items) {
                try {
                    results.get(index++).get();
                } catch (ExecutionException e) {
                    if (!(e.getCause() instanceof IOException failure)) {
                        throw new IllegalStateException(e);
                    }
                    failures.put(item, String.valueOf(failure.getMessage()));
                }
            }
        } catch (InterruptedException e) {
            throw interrupted();
        }
        return failures;
    }

    /** Polls until nothing is pending. A failed request counts as pending, because daemons may be restarting. */
    public static void await(Duration timeout, Pending pending) throws IOException {
        await(timeout, POLL_PERIOD, pending);
    }

    public static void await(Duration timeout, Duration period, Pending pending) throws IOException {
        long start = System.nanoTime();
        try {
            var _ = PollLoop.every(period).until(_ -> {
                String reason = reasonOrFailure(pending);
                if (reason.isEmpty()) {
                    return Optional.of(true);
                }
                if (System.nanoTime() - start > timeout.toNanos()) {
                    throw new IOException(reason + " (waited " + timeout.toSeconds() + " s)");
                }
                return Optional.empty();
            });
        } catch (InterruptedException e) {
            throw interrupted();
        }
    }

    private static String reasonOrFailure(Pending pending) {
        try {
            return pending.reason();
        } catch (IOException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private static InterruptedIOException interrupted() {
        Thread.currentThread().interrupt();
        return new InterruptedIOException("interrupted");
    }
}
