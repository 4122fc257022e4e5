package io.skep.engine.replica;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the programs that use a replica's file system, one at a time and in the background: they block while it is
 * frozen, and the caller has to end the freeze. Not thread-safe.
 */
final class FileSystemJobs {
    private static final int OUTPUT_BYTES_MAX = 16 << 10;

    enum Job {
        MOUNT,
        UNMOUNT,
        GROW,
        TRIM,
        PREEN,
        CHECK,
        REPAIR,
        FIND_INODES,
        FIND_NAMES
    }

    record Result(int status, String output) {
        String summary() {
            String line = output.strip().replaceAll("\\s+", " ");
            return line.substring(0, Math.min(line.length(), 300));
        }
    }

    private record Running(Job job, Process process) {}

    private final Path logPrefix;
    private final Map<Job, Result> results = new EnumMap<>(Job.class);
    private @Nullable Running running;

    FileSystemJobs(Path logPrefix) {
        this.logPrefix = logPrefix;
    }

    Path log(Job job) {
        return Path.of(logPrefix + "." + job.name().toLowerCase(Locale.ROOT) + ".log");
    }

    /** Starts a shell script unless it has been started, and returns its result once, or null until it has ended. */
    @Nullable
    Result poll(Job job, Duration wait, String script, String... arguments) throws IOException {
        if (awaitIdle(Duration.ZERO) && !results.containsKey(job)) {
            // With a pipe, a long report would block the program, and the end of the daemon would kill it.
            Stream<String> shell = Stream.of("-c", "exec >\"$0\" 2>&1; " + script, log(job).toString());
            running = new Running(
                    job,
                    Programs.start(
                            "sh", Stream.concat(shell, Stream.of(arguments)).toArray(String[]::new)));
            var _ = awaitIdle(wait);
        }
        return results.remove(job);
    }

    /** Returns whether a job has been started, and its result has not been taken. */
    boolean isOpen(Job job) {
        return results.containsKey(job) || (running != null && running.job() == job);
    }

    boolean awaitIdle(Duration wait) throws IOException {
        Running current = running;
        if (current != null && (!current.process().isAlive() || Programs.awaitExit(current.process(), wait))) {
            running = null;
            try (InputStream in = Files.newInputStream(log(current.job()))) {
                String output = new String(in.readNBytes(OUTPUT_BYTES_MAX), StandardCharsets.UTF_8);
                results.put(current.job(), new Result(current.process().exitValue(), output));
            }
        }
        return running == null;
    }

    /** Asks a program that reads the whole file system to end. e2fsck does so at a safe point. */
    void interruptScan() {
        if (running != null && EnumSet.range(Job.PREEN, Job.FIND_NAMES).contains(running.job())) {
            running.process().destroy();
        }
    }

    void forgetResults() {
        results.clear();
    }

    void deleteLogs() throws IOException {
        for (Job job : Job.values()) {
            Files.deleteIfExists(log(job));
        }
    }
}
