package io.skep.engine.replica;

import io.skep.linux.SearchPath;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs the host's programs for DRBD, loop devices and ext4. On a frozen device, any of them may hang. */
final class Programs {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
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
        Process process = start(name, arguments);
        if (!awaitExit(process, TIMEOUT)) {
            process.destroyForcibly();
            throw new IOException(name + " did not finish within " + TIMEOUT.toSeconds() + " s");
        }
        return result(name, process);
    }

    static Process start(String name, String... arguments) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(Stream.concat(Stream.of(find(name)), Stream.of(arguments))
                        .toList())
                .redirectErrorStream(true);
        builder.environment().put("LC_ALL", "C");
        // drbdmeta runs drbdsetup.
        builder.environment().merge("PATH", "/usr/sbin:/sbin", (path, system) -> path + ":" + system);
        Process process = builder.start();
        process.getOutputStream().close();
        return process;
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
