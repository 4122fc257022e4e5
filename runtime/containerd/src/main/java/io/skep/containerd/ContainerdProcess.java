package io.skep.containerd;

import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A containerd process that the engine starts, supervises and restarts when it exits or its program is replaced.
 *
 * <p>It uses the engine's directories and its own socket, so it does not conflict with another containerd on the host.
 * If the engine is killed, it keeps running, as do the containers; the next engine finds its pid and adopts it. A clean
 * engine shutdown stops it, except after a downgrade. Containers are unaffected, because they belong to their shims.
 */
public final class ContainerdProcess implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ContainerdProcess.class);
    private static final Duration RESTART_DELAY_MIN = Duration.ofMillis(200);
    private static final Duration RESTART_DELAY_MAX = Duration.ofSeconds(10);
    private static final Duration HEALTHY_AFTER = Duration.ofSeconds(30);
    private static final Duration SOCKET_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration LISTEN_POLL = Duration.ofMillis(5);
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration PROGRAM_RETRY = Duration.ofSeconds(15);
    private static final String PROGRAM_FILE = "containerd.program";

    /**
     * Plugins for Kubernetes and other clients, by their 1.x and 2.x names. Some create sockets and directories that
     * would conflict with another containerd. containerd ignores unknown names.
     */
    private static final List<String> UNUSED_PLUGINS = List.of(
            "io.containerd.grpc.v1.cri",
            "io.containerd.cri.v1.images",
            "io.containerd.cri.v1.runtime",
            "io.containerd.podsandbox.controller.v1.podsandbox",
            "io.containerd.grpc.v1.sandbox-controllers",
            "io.containerd.nri.v1.nri",
            "io.containerd.internal.v1.opt",
            "io.containerd.internal.v1.restart",
            "io.containerd.monitor.container.v1.restart");

    private final String command;
    private final Path directory;
    private final Path socket;
    private final Thread supervisor;
    private volatile @Nullable ProcessHandle running;
    private volatile boolean closed;

    /** The identity of the program that runs; empty if an earlier release has started it. */
    private volatile String startedFrom;

    private volatile @Nullable String olderProgram;
    private volatile @Nullable Refusal refusal;

    /** An installed program that cannot take over. */
    private record Refusal(String identity, String problem, long atNanos) {}

    /**
     * Starts containerd, or adopts the one left by a killed engine.
     *
     * @param command the name or path of containerd's binary
     * @param data directory for images and snapshots
     * @param runtime directory for sockets and other state that does not survive a reboot
     */
    public ContainerdProcess(String command, Path data, Path runtime) throws IOException {
        this.command = command;
        this.directory = runtime.resolve("containerd");
        this.socket = directory.resolve("containerd.sock");
        Files.createDirectories(directory);
        Files.createDirectories(data.resolve("containerd"));
        write("containerd.toml", configuration(data.resolve("containerd"), directory, socket));
        ProcessHandle left = findRunning();
        if (left == null) {
            ContainerdProgram program = ContainerdProgram.find(command);
            startedFrom = program.identity();
            start(program);
        } else {
            Path programFile = directory.resolve(PROGRAM_FILE);
            startedFrom = Files.exists(programFile) ? Files.readString(programFile) : "";
            running = left;
        }
        supervisor = Thread.ofVirtual().name("engine-containerd").start(this::supervise);
    }

    public Path socket() {
        return socket;
    }

    public Path log() {
        return directory.resolve("containerd.log");
    }

    /** Waits until containerd accepts connections; returns normally on timeout, or if containerd exits. */
    public void awaitSocket() throws IOException, InterruptedException {
        try (WatchService watch = directory.getFileSystem().newWatchService()) {
            directory.register(watch, StandardWatchEventKinds.ENTRY_CREATE);
            long end = System.nanoTime() + SOCKET_TIMEOUT.toNanos();
            ProcessHandle now = running;
            while (now != null && now.isAlive() && System.nanoTime() - end < 0) {
                boolean exists = Files.exists(socket);
                if (exists && isListening()) {
                    return;
                }
                // The file appears before containerd listens, which causes no event.
                WatchKey key = watch.poll((exists ? LISTEN_POLL : RESTART_DELAY_MIN).toMillis(), TimeUnit.MILLISECONDS);
                if (key != null) {
                    key.pollEvents();
                    key.reset();
                }
            }
        }
    }

    private boolean isListening() {
        try (SocketChannel _ = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Restarts containerd if another program is installed than the one that runs, and returns when it listens. It
     * starts the installed shim for each container, and cannot talk to that of a later version.
     */
    void followProgram() {
        if (isRestartDue(ContainerdProgram.find(command))) {
            // On another thread, because the caller's interrupt must not leave containerd stopped.
            CompletableFuture.runAsync(this::restart, Thread::startVirtualThread)
                    .join();
        }
    }

    private boolean isRestartDue(ContainerdProgram installed) {
        Refusal last = refusal;
        return !installed.identity().equals(startedFrom)
                && !installed.identity().equals(olderProgram)
                && (last == null
                        || !last.identity().equals(installed.identity())
                        || System.nanoTime() - last.atNanos() > PROGRAM_RETRY.toNanos());
    }

    private synchronized void restart() {
        ContainerdProgram installed = ContainerdProgram.find(command);
        if (closed || !isRestartDue(installed)) {
            return;
        }
        try {
            if (isDowngrade(installed)) {
                LOG.info("containerd: {} is older than the running process, which stays for now", installed.path());
                olderProgram = installed.identity();
                refusal = null;
                return;
            }
            LOG.info("containerd: {} has changed, restarting; containers keep running", installed.path());
            stop(running);
            startAgain(installed);
        } catch (IOException e) {
            // The running process can still stop containers, and report their exits.
            String problem = String.valueOf(e.getMessage());
            if (!programProblem().equals(Optional.of(problem))) {
                LOG.warn("containerd: keeping the running process, because {}", problem);
            }
            refusal = new Refusal(installed.identity(), problem, System.nanoTime());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * An older containerd would kill the containers whose shims it cannot talk to. The running one can use its shim.
     *
     * @throws IOException if the installed program does not run
     */
    private boolean isDowngrade(ContainerdProgram installed) throws IOException {
        int release = installed.release();
        ProcessHandle now = running;
        try {
            return now != null
                    && release > 0
                    && release < ContainerdProgram.of(now).release();
        } catch (IOException _) {
            // It has exited.
            return false;
        }
    }

    /** Returns whether the next engine has to adopt this process, because of a downgrade. */
    private boolean mustStay() {
        ContainerdProgram installed = ContainerdProgram.find(command);
        if (installed.identity().equals(startedFrom)) {
            return false;
        }
        // One directory per namespace, and in it one per task.
        Path tasks = directory.resolve("state/io.containerd.runtime.v2.task");
        try (Stream<Path> paths = Files.walk(tasks, 2)) {
            return paths.anyMatch(path -> path.getNameCount() == tasks.getNameCount() + 2) && isDowngrade(installed);
        } catch (IOException | UncheckedIOException _) {
            return false;
        }
    }

    /** Returns why the installed program cannot take the place of the one that runs. */
    public Optional<String> programProblem() {
        return Optional.ofNullable(refusal)
                .filter(last ->
                        last.identity().equals(ContainerdProgram.find(command).identity()))
                .map(Refusal::problem);
    }

    static String configuration(Path root, Path state, Path socket) {
        return """
                version = 2
                root = "%s"
                state = "%s"
                disabled_plugins = ["%s"]
                oom_score = -999

                [grpc]
                  address = "%s"

                [ttrpc]
                  address = "%s.ttrpc"

                [debug]
                  level = "warn"
                """.formatted(root, state.resolve("state"), String.join("\", \"", UNUSED_PLUGINS), socket, socket);
    }

    /** Returns the previous engine's containerd, if it is still running. */
    private @Nullable ProcessHandle findRunning() throws IOException {
        Path pidFile = directory.resolve("containerd.pid");
        if (!Files.exists(pidFile)) {
            return null;
        }
        try {
            long pid = Long.parseLong(Files.readString(pidFile).strip());
            // The pid may have been reused.
            byte[] line = Files.readAllBytes(Path.of("/proc", Long.toString(pid), "cmdline"));
            if (new String(line, StandardCharsets.UTF_8)
                    .contains(directory.resolve("containerd.toml").toString())) {
                LOG.info("containerd: adopting running process, pid={}", pid);
                return ProcessHandle.of(pid).orElse(null);
            }
        } catch (NumberFormatException | IOException e) {
            LOG.debug("containerd: no running process to adopt: {}", e.getMessage());
        }
        return null;
    }

    private void start(ContainerdProgram program) throws IOException {
        // A killed containerd leaves a stale socket.
        Files.deleteIfExists(socket);
        ProcessBuilder builder = new ProcessBuilder(
                        program.path(),
                        "--config",
                        directory.resolve("containerd.toml").toString())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log().toFile()))
                .redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()));
        // Only the daemon may report readiness to systemd.
        builder.environment().remove("NOTIFY_SOCKET");
        // With these, crun passes the shim's descriptor 3 to each container as an activated socket.
        builder.environment().keySet().removeAll(List.of("LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES"));
        // The shims write a temporary file there for each exec and health check. Their default, /tmp, is often on the
        // disk.
        builder.environment().put("XDG_RUNTIME_DIR", directory.toAbsolutePath().toString());
        Process process = builder.start();
        running = process.toHandle();
        write("containerd.pid", Long.toString(process.pid()));
        write(PROGRAM_FILE, program.identity());
    }

    /** Until this returns, {@link #followProgram} holds back the calls that would find no socket. */
    private void startAgain(ContainerdProgram program) throws InterruptedException {
        try {
            start(program);
            awaitSocket();
            startedFrom = program.identity();
            olderProgram = null;
            refusal = null;
        } catch (IOException e) {
            // The supervisor tries again: an upgrade may have removed the program for a moment.
            LOG.error("containerd: failed to start: {}", e.getMessage());
        }
    }

    private void supervise() {
        Duration pause = RESTART_DELAY_MIN;
        try {
            while (!closed) {
                ProcessHandle now = running;
                long startedNanos = System.nanoTime();
                if (now != null) {
                    now.onExit().join();
                }
                if (!needsStart(now)) {
                    continue;
                }
                boolean healthy = System.nanoTime() - startedNanos > HEALTHY_AFTER.toNanos();
                pause = healthy ? RESTART_DELAY_MIN : min(pause.multipliedBy(2), RESTART_DELAY_MAX);
                LOG.warn("containerd: process exited, restarting in {} ms; see {}", pause.toMillis(), log());
                Thread.sleep(pause);
                synchronized (this) {
                    if (needsStart(now)) {
                        startAgain(ContainerdProgram.find(command));
                    }
                }
            }
        } catch (InterruptedException e) {
            LOG.debug("containerd: supervisor stopped");
        }
    }

    /** Returns false if the process was stopped on purpose. */
    private synchronized boolean needsStart(@Nullable ProcessHandle exited) {
        return !closed && Objects.equals(running, exited);
    }

    private void write(String name, String text) throws IOException {
        AtomicFiles.write(directory.resolve(name), text.getBytes(StandardCharsets.UTF_8));
    }

    private static Duration min(Duration one, Duration other) {
        return one.compareTo(other) < 0 ? one : other;
    }

    /** Stops containerd, and kills it if it has not exited after 10 s. */
    @Override
    public void close() {
        ProcessHandle now;
        synchronized (this) {
            closed = true;
            now = running;
        }
        supervisor.interrupt();
        if (mustStay()) {
            LOG.info(
                    "containerd: leaving the process running, because the installed one is too old for its containers");
        } else {
            stop(now);
        }
    }

    private static void stop(@Nullable ProcessHandle process) {
        if (process == null) {
            return;
        }
        process.destroy();
        if (!awaitExit(process)) {
            LOG.warn("containerd: process did not stop in time, killing it");
            process.destroyForcibly();
        }
    }

    private static boolean awaitExit(ProcessHandle process) {
        return process.onExit()
                .thenApply(_ -> true)
                .completeOnTimeout(false, STOP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }
}
