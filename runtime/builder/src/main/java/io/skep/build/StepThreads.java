package io.skep.build;

import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs each step once, and independent steps in parallel. The first failure cancels all other steps. All steps have
 * terminated when {@link #finish} returns.
 *
 * @param <T> the result of a step
 */
final class StepThreads<T> {
    private final Work<T> work;
    private final boolean sideBySide;
    private final IdentityHashMap<Step, CompletableFuture<T>> results = new IdentityHashMap<>();
    private final CompletableFuture<T> outcome = new CompletableFuture<>();
    private final ExecutorService threads = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("build-wait-", 0).factory());

    /**
     * A step may copy or pack for minutes without a pause. Virtual threads take no turns, so as many such steps as
     * there are cores would stop the API and the node's heartbeat.
     */
    private final ExecutorService workers = Executors.newCachedThreadPool(
            Thread.ofPlatform().daemon().name("build-step-", 0).factory());

    /** Executes one step. May request the results of its dependencies. */
    @FunctionalInterface
    interface Work<T> {
        T of(Step step) throws InterruptedException;
    }

    /** @param sideBySide false for one step after the other */
    StepThreads(Work<T> work, boolean sideBySide) {
        this.work = work;
        this.sideBySide = sideBySide;
    }

    /** Starts a background task, which is canceled when the steps have finished. */
    void beside(Runnable action) {
        workers.execute(action);
    }

    /**
     * Does a step and all that it needs.
     *
     * @param first runs before, and may request steps in an order of its own
     */
    T finish(Action first, Step last) throws InterruptedException {
        try (workers;
                threads) {
            try {
                first.run();
                var _ = begin(last).thenAccept(outcome::complete);
                return await(outcome);
            } finally {
                threads.shutdownNow();
                workers.shutdownNow();
            }
        }
    }

    /** Returns what a step makes, once it has. */
    T result(Step step) throws InterruptedException {
        return await(begin(step));
    }

    /** Returns what a step has made, or null. */
    @Nullable
    T made(Step step) {
        synchronized (results) {
            CompletableFuture<T> known = results.get(step);
            return known == null ? null : known.getNow(null);
        }
    }

    private CompletableFuture<T> begin(Step step) {
        CompletableFuture<T> own = new CompletableFuture<>();
        synchronized (results) {
            CompletableFuture<T> known = results.putIfAbsent(step, own);
            if (known != null) {
                return known;
            }
        }
        threads.execute(() -> attempt(own, () -> {
            if (sideBySide) {
                for (Step each : before(step)) {
                    var _ = begin(each);
                }
            }
            for (Step each : before(step)) {
                var _ = result(each);
            }
            workers.execute(() -> attempt(own, () -> own.complete(work.of(step))));
        }));
        return own;
    }

    @FunctionalInterface
    interface Action {
        void run() throws InterruptedException;
    }

    private void attempt(CompletableFuture<T> own, Action action) {
        try {
            action.run();
        } catch (InterruptedException | RuntimeException | Error e) {
            // First for the build, as those that wait for this step fail by it too.
            outcome.completeExceptionally(e);
            own.completeExceptionally(e);
        }
    }

    private static List<Step> before(Step step) {
        List<@Nullable Step> before = new ArrayList<>();
        switch (step) {
            case Step.Run run -> {
                before.add(run.on());
                run.mounts().forEach(mount -> before.add(mount.from()));
            }
            case Step.Folder folder -> before.add(folder.on());
            case Step.Copy copy -> {
                before.add(copy.on());
                before.add(copy.from());
            }
            case Step.Base _, Step.Scratch _, Step.Files _ -> {
                // There is nothing before them.
            }
        }
        return before.stream().flatMap(Stream::ofNullable).toList();
    }

    private static <T> T await(CompletableFuture<T> result) throws InterruptedException {
        try {
            return result.get();
        } catch (ExecutionException e) {
            switch (e.getCause()) {
                case RuntimeException failure -> throw failure;
                case Error error -> throw error;
                case null, default -> {
                    InterruptedException given = new InterruptedException("build canceled");
                    given.initCause(e);
                    throw given;
                }
            }
        }
    }
}
