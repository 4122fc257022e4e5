package io.skep.network.kernel;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;

/** Runs short-lived commands, such as nft, in a network namespace. */
public final class NamespaceCommands {
    private static final int WRITERS_MAX = 256;
    private static final long WRITER_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** When the latest programs that were fed rules started, by process id, the oldest first. Guarded by itself. */
    private static final SequencedMap<Long, Long> WRITERS = new LinkedHashMap<>();

    private NamespaceCommands() {}

    /** Whether this process recently fed rules to the one with that id. */
    static boolean isOwnChild(long pid) {
        synchronized (WRITERS) {
            Long started = WRITERS.get(pid);
            return started != null && System.nanoTime() - started < WRITER_NANOS;
        }
    }

    private static void remember(long pid) {
        synchronized (WRITERS) {
            WRITERS.putLast(pid, System.nanoTime());
            if (WRITERS.size() > WRITERS_MAX) {
                WRITERS.pollFirstEntry();
            }
        }
    }

    /** Runs a command with the given input and returns its output; fails if its exit status is not 0. */
    public static String run(NetworkNamespace namespace, String input, String... command) throws IOException {
        // A program belongs to the namespace of the thread that starts it.
        Process process = namespace.run(
                () -> new ProcessBuilder(command).redirectErrorStream(true).start());
        if (!input.isEmpty()) {
            // Before it has its input, and so before the kernel reports its change.
            remember(process.pid());
        }
        try (OutputStream to = process.getOutputStream()) {
            to.write(input.getBytes(StandardCharsets.UTF_8));
        }
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        int status;
        try {
            status = process.waitFor();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(command[0] + " was interrupted", e);
        }
        if (status != 0) {
            throw new IOException(command[0] + " failed: " + output.strip());
        }
        return output;
    }
}
