package io.skep.proxy;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The HAProxy processes of one directory: the current one, and those that a reload has replaced and that still have
 * connections. They detach from the daemon, so they outlive it. There is no master process, which saves memory.
 */
final class HaproxyProcess {
    static final String SOCKET = "admin.sock";
    static final String LOG = "haproxy.log";

    private static final String PID_FILE = "haproxy.pid";
    private static final Duration START_TIMEOUT = Duration.ofMinutes(2);
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration FINISH_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration STOP_POLL = Duration.ofMillis(10);

    private final Path directory;
    private final String configuration;

    HaproxyProcess(Path directory) {
        this.directory = directory;
        this.configuration =
                directory.resolve(HaproxySetup.CONFIGURATION).toAbsolutePath().toString();
    }

    /** Returns the id of the current process, if it is running. */
    Optional<Long> pid() {
        try {
            return Optional.of(Long.parseLong(
                            Files.readString(directory.resolve(PID_FILE)).strip()))
                    .filter(this::isOurs);
        } catch (IOException | NumberFormatException _) {
            return Optional.empty();
        }
    }

    /** A pid may have been reused, and a process in a container may have the same arguments. */
    boolean isOurs(long pid) {
        Path process = Path.of("/proc", Long.toString(pid));
        try {
            return Files.readString(process.resolve("cmdline"), StandardCharsets.ISO_8859_1)
                            .contains("\0-D\0-p\0" + PID_FILE + "\0")
                    && Files.isSameFile(process.resolve("root"), directory.resolve(Haproxy.CHROOT));
        } catch (IOException _) {
            return false;
        }
    }

    /** Starts HAProxy. A running process hands over its listening sockets, or keeps them if the start fails. */
    void start(String binary) throws IOException, InterruptedException {
        Optional<Long> previous = pid();
        List<String> command = new ArrayList<>(List.of(binary, "-D", "-p", PID_FILE, "-f", configuration));
        previous.ifPresent(pid -> command.addAll(List.of("-x", SOCKET, "-sf", pid.toString())));
        Path log = directory.resolve(LOG);
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .redirectInput(new File("/dev/null"));
        // Only the daemon may report readiness to systemd.
        builder.environment().remove("NOTIFY_SOCKET");
        Process process = builder.start();
        if (!process.waitFor(START_TIMEOUT)) {
            process.destroyForcibly();
            throw new IOException("HAProxy did not start within " + START_TIMEOUT.toSeconds() + " s");
        }
        if (process.exitValue() != 0) {
            throw new IOException("HAProxy failed to start: " + firstAlert(log));
        }
    }

    /** Omits the pid, because the message of a condition must not change. */
    private static String firstAlert(Path log) throws IOException {
        return Files.readAllLines(log, StandardCharsets.ISO_8859_1).stream()
                .filter(line -> line.startsWith("[ALERT]"))
                .map(line -> line.substring(line.indexOf(':') + 1).strip())
                .findFirst()
                .orElse("see " + log);
    }

    /** Makes HAProxy close its listeners and idle connections, and waits briefly for its open requests. */
    void finishRequests() throws IOException, InterruptedException {
        Optional<Long> current = pid();
        if (current.isPresent()) {
            new ProcessBuilder("sh", "-c", "kill -USR1 " + current.get())
                    .start()
                    .waitFor();
            long end = System.nanoTime() + FINISH_TIMEOUT.toNanos();
            while (isOurs(current.get()) && System.nanoTime() - end < 0) {
                Thread.sleep(STOP_POLL);
            }
        }
    }

    /** Kills all processes, which have nothing to save, and waits until they have exited. */
    void stop() throws InterruptedException {
        List<ProcessHandle> all =
                ProcessHandle.allProcesses().filter(each -> isOurs(each.pid())).toList();
        all.forEach(ProcessHandle::destroyForcibly);
        long end = System.nanoTime() + STOP_TIMEOUT.toNanos();
        while (all.stream().anyMatch(each -> isOurs(each.pid())) && System.nanoTime() - end < 0) {
            Thread.sleep(STOP_POLL);
        }
    }
}
