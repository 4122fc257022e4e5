package io.skep.backup.restic;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Tells a slow restic from one that is stuck. A working one reads: source files, cached trees, or the temporary packs
 * that it uploads. Its progress lines alone would not do, because they stand still during a slow upload.
 */
final class ResticProgress {
    /** More than keepalives and lock files amount to. */
    private static final long BYTES_MIN = 32 << 10;

    private final ProcessHandle process;
    private final Supplier<String> status;
    private long bytes;
    private String lastStatus = "";
    private long sinceNanos = System.nanoTime();

    ResticProgress(ProcessHandle process, Supplier<String> status) {
        this.process = process;
        this.status = status;
    }

    /** Takes a sample, and returns for how long nothing has happened. */
    Duration idleTime() {
        long read = Stream.concat(Stream.of(process), process.descendants())
                .mapToLong(ResticProgress::bytesRead)
                .sum();
        String done = status.get();
        if (read - bytes >= BYTES_MIN || !done.equals(lastStatus)) {
            bytes = read;
            lastStatus = done;
            sinceNanos = System.nanoTime();
        }
        return Duration.ofNanos(System.nanoTime() - sinceNanos);
    }

    /** Adds up the threads, because the total of a process includes its former children. */
    private static long bytesRead(ProcessHandle process) {
        long total = 0;
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(Path.of("/proc/" + process.pid() + "/task"))) {
            for (Path thread : threads) {
                for (String line : Files.readAllLines(thread.resolve("io"))) {
                    if (line.startsWith("rchar: ")) {
                        total += Long.parseLong(line.substring("rchar: ".length()));
                    }
                }
            }
        } catch (IOException | DirectoryIteratorException _) {
            // It has exited, or the kernel has no I/O accounting; the progress lines remain.
        }
        return total;
    }
}
