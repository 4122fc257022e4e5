package io.skep.engine.replica;

import io.skep.linux.SearchPath;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs the host's programs for DRBD, loop devices and ext4. On a frozen device, any of them may hang. */
final class Programs {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration START_WAIT = Duration.ofSeconds(8);
    private static final int START_ATTEMPTS = 3;
    private static final int OUTPUT_BYTES_MAX = 2000;
    private static final List<String> DIRECTORIES = List.of("/lib/drbd", "/usr/lib/drbd", "/usr/sbin", "/sbin");

    private Programs() {}

    /** Returns the path of a program; the daemon's PATH may lack the system's directories. */
    static String find(String name) throws IOException {
        return SearchPath.find(name)
                .or(() -> DIRECTORIES.stream()
                        .map(directory -> directory + "/" + name)
                        .filter(path -> Files.isExecutable(Path.of(path)))
                        .findFirst())
                .orElseThrow(() -> new IOException(name + " is not installed"
                        + (name.startsWith("drbd")
                                ? "; run: apt-get install --no-install-recommends drbd-utils"
                                : "")));
    }

    /** Returns the output of a program that has succeeded. */
    static String run(String name, String... arguments) throws IOException {
        return finish(name, start(name, arguments));
    }

    /** Runs a program whose output may be long, and stores that in a file. */
    static void runInto(Path output, String name, String... arguments) throws IOException {
        Stream<String> shell = Stream.of("-c", "exec \"$@\" >\"$0\"", output.toString(), find(name));
        var _ = finish(
                name, start("sh", Stream.concat(shell, Stream.of(arguments)).toArray(String[]::new)));
    }

    private static String finish(String name, Process process) throws IOException {
        if (!awaitExit(process, TIMEOUT)) {
            process.destroyForcibly();
            throw new IOException(name + " did not finish within " + TIMEOUT.toSeconds() + " s");
        }
        return result(name, process);
    }

    static Process start(String name, String... arguments) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(gated(find(name), arguments)).redirectErrorStream(true);
        builder.environment().put("LC_ALL", "C");
        // drbdmeta runs drbdsetup.
        builder.environment().merge("PATH", "/usr/sbin:/sbin", (path, system) -> path + ":" + system);
        return start(builder::start, START_WAIT);
    }

    /** Returns a command that runs only after a line of input. */
    static List<String> gated(String program, String... arguments) {
        return Stream.concat(
                        Stream.of("/bin/sh", "-c", "read -r _ && exec \"$0\" \"$@\"", program), Stream.of(arguments))
                .toList();
    }

    /**
     * Starts a {@linkplain #gated gated} command. A new process inherits the daemon's open files, and hangs if it is
     * the last to close one on a frozen volume, which it may be meant to release. So another process takes its place,
     * and the late one never runs the command.
     */
    static Process start(Callable<Process> spawn, Duration wait) throws IOException {
        for (int attempt = 0; attempt < START_ATTEMPTS; attempt++) {
            CompletableFuture<Optional<Process>> started = new CompletableFuture<>();
            Thread.ofPlatform().daemon().name("replica-spawn").start(() -> {
                try {
                    Process process = spawn.call();
                    if (!started.complete(Optional.of(process))) {
                        process.getOutputStream().close();
                    }
                } catch (Exception e) {
                    started.completeExceptionally(e);
                }
            });
            Optional<Process> process;
            try {
                process = started.completeOnTimeout(Optional.empty(), wait.toMillis(), TimeUnit.MILLISECONDS)
                        .join();
            } catch (CompletionException e) {
                throw new IOException(
                        Objects.requireNonNullElse(e.getCause(), e).getMessage(), e);
            }
            if (process.isPresent()) {
                try (OutputStream input = process.get().getOutputStream()) {
                    input.write('\n');
                }
                return process.get();
            }
        }
        throw new IOException("failed to start a program: the host does not respond");
    }

    /** Ignores interrupts, because the replica's next operation must not begin while the program changes it. */
    static boolean awaitExit(Process process, Duration timeout) {
        return process.onExit()
                .thenApply(_ -> true)
                .completeOnTimeout(false, timeout.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }

    /** The message omits the arguments, which may include the peers' secret. */
    static String result(String name, Process ended) throws IOException {
        try (InputStream in = ended.getInputStream()) {
            String output = new String(in.readNBytes(OUTPUT_BYTES_MAX), StandardCharsets.UTF_8).strip();
            if (ended.exitValue() != 0) {
                throw new IOException(name + " failed: " + output.replaceAll("\\s+", " "));
            }
            return output;
        }
    }
}
