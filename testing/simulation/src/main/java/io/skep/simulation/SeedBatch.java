package io.skep.simulation;

import io.skep.simulation.cluster.SimulatedCluster.Result;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.LongFunction;

/**
 * Runs consecutive seeds on several threads, and reports their results in the order of the seeds. Threads are faster
 * than processes, each of which would spend minutes in the JIT compiler.
 */
final class SeedBatch {
    /** How far a thread may run ahead of a slow seed. */
    private static final int QUEUED_PER_THREAD = 32;

    private static final long PROGRESS_NANOS = 2_000_000_000L;

    private final LongFunction<Result> simulation;
    private final String command;
    private final int threads;
    private final PrintStream out;
    private final long begin = System.nanoTime();
    private long nextProgress = begin + PROGRESS_NANOS;
    private long done;
    private long failed;
    private long events;
    private double virtualSeconds;

    SeedBatch(LongFunction<Result> simulation, String command, int threads, PrintStream out) {
        this.command = command;
        this.simulation = simulation;
        this.threads = threads;
        this.out = out;
    }

    /**
     * Runs seeds until their count or the time limit is reached, and returns how many failed.
     *
     * @param stop whether to end at the first failure
     */
    long run(long start, long count, Duration limit, boolean stop) {
        ArrayDeque<CompletableFuture<Result>> pending = new ArrayDeque<>();
        try (ExecutorService executor = Executors.newFixedThreadPool(threads)) {
            try {
                while (done < count && elapsed().compareTo(limit) < 0 && !(stop && failed > 0)) {
                    while (pending.size() < threads * QUEUED_PER_THREAD && done + pending.size() < count) {
                        long seed = start + done + pending.size();
                        pending.add(CompletableFuture.supplyAsync(() -> simulation.apply(seed), executor));
                    }
                    report(start + done, pending.remove().join(), count);
                }
            } finally {
                // Runs that have begun still finish, and remove their files.
                pending.forEach(run -> run.cancel(false));
            }
        }
        printProgress(done, "\n");
        return failed;
    }

    private Duration elapsed() {
        return Duration.ofNanos(System.nanoTime() - begin);
    }

    private void report(long seed, Result result, long count) {
        done++;
        events += result.events();
        virtualSeconds += result.nanos() / 1e9;
        if (result.violation() != null) {
            failed++;
            out.printf("%nseed %d: %s%n  replay: %s --seed %d --trace%n", seed, result.describe(), command, seed);
        }
        long now = System.nanoTime();
        if (now - nextProgress > 0) {
            nextProgress = now + PROGRESS_NANOS;
            printProgress(count, "\r");
        }
    }

    private void printProgress(long count, String lineEnd) {
        double seconds = elapsed().toNanos() / 1e9;
        out.printf(
                Locale.ROOT,
                "%d%s seeds, %d failed; %.1f seeds/s, %.0f events/s, %.0f virtual s/s%s",
                done,
                count == Long.MAX_VALUE || count == done ? "" : " of " + count,
                failed,
                done / seconds,
                events / seconds,
                virtualSeconds / seconds,
                lineEnd);
        out.flush();
    }
}
