package io.skep.backup.restic;

import io.skep.linux.MemoryTurns;
import io.skep.linux.OomScores;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** One run of restic. When {@link #run} returns or throws, the process and its children have ended. */
final class ResticProcess {
    private static final Duration INTERRUPT_TIMEOUT = Duration.ofSeconds(2);

    private final ResticErrors errors;
    private int exitCode;
    private @Nullable Duration stallLimit;
    private volatile String status = "";
    private Predicate<String> ends = _ -> false;
    private volatile boolean endedEarly;

    /** Reads restic's standard output to its end. */
    @FunctionalInterface
    interface Output<T> {
        T read(InputStream in) throws IOException;
    }

    /** @param secrets texts to remove from error messages */
    ResticProcess(List<String> secrets) {
        this.errors = new ResticErrors(secrets);
    }

    /** Makes the run fail if restic makes no progress for that long; null for no limit. */
    ResticProcess withStallLimit(@Nullable Duration limit) {
        stallLimit = limit;
        return this;
    }

    /** Ends restic as soon as it retries to load a snapshot. Only for commands that hold no lock. */
    ResticProcess endingAtUnreadableSnapshot() {
        ends = line -> line.contains("Load(<snapshot/") && line.contains("retrying");
        return this;
    }

    /** Ends restic when a server refuses to delete a snapshot, which restic 0.14 would retry for a minute. */
    ResticProcess endingAtRefusal() {
        ends = Pattern.compile("Remove\\(<snapshot/.*(403|Forbidden|Access ?Denied).*")
                .asPredicate();
        return this;
    }

    boolean endedEarly() {
        return endedEarly;
    }

    /** Receives the counters of a progress line. */
    void setStatus(String counters) {
        status = counters;
    }

    <T> T run(ProcessBuilder command, Duration timeout, Output<T> output) throws IOException, InterruptedException {
        try (var _ = MemoryTurns.HOST.take(timeout)) {
            return runNow(command, timeout, output);
        }
    }

    private <T> T runNow(ProcessBuilder command, Duration timeout, Output<T> output)
            throws IOException, InterruptedException {
        Process process;
        try {
            process = OomScores.startExpendable(command);
        } catch (IOException e) {
            throw new IOException(
                    "failed to run restic; install it with \"apt-get install restic\": " + e.getMessage(), e);
        }
        try {
            process.getOutputStream().close();
            FutureTask<T> result = new FutureTask<>(() -> output.read(process.getInputStream()));
            // Platform threads, because a read from a pipe blocks its carrier.
            Thread.ofPlatform().daemon().name("restic-output").start(result);
            Thread errorReader =
                    Thread.ofPlatform().daemon().name("restic-errors").start(() -> readErrors(process));
            T value = await(result, process, timeout);
            if (!process.waitFor(Duration.ofMinutes(1))) {
                throw new TimeoutException();
            }
            exitCode = process.exitValue();
            var _ = errorReader.join(Duration.ofSeconds(5));
            return value;
        } catch (TimeoutException _) {
            throw new ResticException("restic did not finish within " + timeout.toSeconds() + " s"
                    + (errors.text().isEmpty() ? "" : ": " + errors.text()));
        } catch (ExecutionException e) {
            throw new IOException("failed to read restic's output: " + e.getMessage(), e);
        } finally {
            end(process);
        }
    }

    private <T> T await(FutureTask<T> result, Process process, Duration timeout)
            throws ResticException, ExecutionException, TimeoutException, InterruptedException {
        long start = System.nanoTime();
        ResticProgress progress = new ResticProgress(process.toHandle(), () -> status);
        while (true) {
            long leftNanos = timeout.toNanos() - (System.nanoTime() - start);
            if (stallLimit == null || leftNanos <= TimeUnit.SECONDS.toNanos(1)) {
                return result.get(leftNanos, TimeUnit.NANOSECONDS);
            }
            try {
                return result.get(1, TimeUnit.SECONDS);
            } catch (TimeoutException _) {
                if (progress.idleTime().compareTo(stallLimit) >= 0) {
                    throw new ResticException("restic made no progress for " + stallLimit.toSeconds() + " s"
                            + (errors.text().isEmpty() ? "" : " (" + errors.text() + ")")
                            + "; check the repository and the connection to it");
                }
            }
        }
    }

    /** SIGINT comes first, because it is the only signal on which restic removes its lock. */
    private static void end(Process process) {
        if (!process.isAlive()) {
            return;
        }
        boolean interrupted = Thread.interrupted();
        List<ProcessHandle> children = process.descendants().toList();
        try {
            new ProcessBuilder("sh", "-c", "kill -INT " + process.pid()).start().waitFor();
            var _ = process.waitFor(INTERRUPT_TIMEOUT);
        } catch (IOException _) {
            // It is killed below.
        } catch (InterruptedException _) {
            interrupted = true;
        }
        process.destroyForcibly();
        children.forEach(ProcessHandle::destroyForcibly);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private void readErrors(Process process) {
        try (BufferedReader reader = process.errorReader(StandardCharsets.UTF_8)) {
            for (String line = reader.readLine(); line != null; line = reader.readLine()) {
                errors.add(line);
                if (ends.test(line)) {
                    endedEarly = true;
                    // Unlike Process.destroy, this leaves the pipes open for their readers.
                    process.toHandle().destroy();
                }
            }
        } catch (IOException _) {
            // The process was killed.
        }
    }

    int exitCode() {
        return exitCode;
    }

    List<String> skippedSnapshots() {
        return errors.skippedSnapshots();
    }

    boolean onlyVanishedFiles() {
        return errors.onlyVanishedFiles();
    }

    void requireSuccess() throws ResticException {
        if (exitCode != 0) {
            throw failure();
        }
    }

    ResticException failure() {
        return errors.failure(exitCode);
    }
}
