package io.skep.builder;

import io.skep.builder.plan.BuildStep;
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
 * terminated when {@link #runAll} returns.
 *
 * @param <T> the result of a step
 */
final class StepScheduler<T> {
    private final StepFunction<T> work;
    private final boolean parallel;
    private final IdentityHashMap<BuildStep, CompletableFuture<T>> results = new IdentityHashMap<>();
    private final CompletableFuture<T> outcome = new CompletableFuture<>();
    private final ExecutorService threads = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("build-wait-", 0).factory());

    /**
     * Platform threads, because a step may copy or compress for minutes without blocking. Virtual threads are not
     * preempted, so one such step per core would stall the API and the node's heartbeat.
     */
    private final ExecutorService workers = Executors.newCachedThreadPool(
            Thread.ofPlatform().daemon().name("build-step-", 0).factory());

    /** Executes one step. May request the results of its dependencies. */
    @FunctionalInterface
    interface StepFunction<T> {
        T apply(BuildStep step) throws InterruptedException;
    }

    /** @param parallel whether steps may run in parallel */
    StepScheduler(StepFunction<T> work, boolean parallel) {
        this.work = work;
        this.parallel = parallel;
    }

    /** Starts a background task, which is canceled when the steps have finished. */
    void runInBackground(Runnable action) {
        workers.execute(action);
    }

    /**
     * Runs a step and its dependencies.
     *
     * @param first runs beforehand, and may request steps in its own order
     */
    T runAll(Action first, BuildStep last) throws InterruptedException {
        try (workers;
                threads) {
            try {
                first.run();
                var _ = schedule(last).thenAccept(outcome::complete);
                return await(outcome);
            } finally {
                threads.shutdownNow();
                workers.shutdownNow();
            }
        }
    }

    /** Schedules a step if necessary, and waits for its result. */
    T result(BuildStep step) throws InterruptedException {
        return await(schedule(step));
    }

    @Nullable
    T resultIfDone(BuildStep step) {
        synchronized (results) {
            CompletableFuture<T> known = results.get(step);
            return known == null ? null : known.getNow(null);
        }
    }

    private CompletableFuture<T> schedule(BuildStep step) {
        CompletableFuture<T> own = new CompletableFuture<>();
        synchronized (results) {
            CompletableFuture<T> known = results.putIfAbsent(step, own);
            if (known != null) {
                return known;
            }
        }
        threads.execute(() -> attempt(own, () -> {
            if (parallel) {
                for (BuildStep each : dependencies(step)) {
                    var _ = schedule(each);
                }
            }
            for (BuildStep each : dependencies(step)) {
                var _ = result(each);
            }
            workers.execute(() -> attempt(own, () -> own.complete(work.apply(step))));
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
            // Fail the build first, because the dependent steps fail too.
            outcome.completeExceptionally(e);
            own.completeExceptionally(e);
        }
    }

    private static List<BuildStep> dependencies(BuildStep step) {
        List<@Nullable BuildStep> before = new ArrayList<>();
        switch (step) {
            case BuildStep.Run run -> {
                before.add(run.parent());
                run.mounts().forEach(mount -> before.add(mount.from()));
            }
            case BuildStep.Mkdir directory -> before.add(directory.parent());
            case BuildStep.Copy copy -> {
                before.add(copy.parent());
                before.add(copy.from());
            }
            case BuildStep.Base _, BuildStep.Scratch _, BuildStep.NamedContext _ -> {
                // No dependencies.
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
