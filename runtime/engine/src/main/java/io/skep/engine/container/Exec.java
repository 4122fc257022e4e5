package io.skep.engine.container;

import com.google.protobuf.Any;
import io.skep.common.EngineException;
import io.skep.common.container.OutputStreamKind;
import io.skep.containerd.ContainerdTasks;
import io.skep.containerd.ContainerdTasks.Exit;
import io.skep.containerd.ContainerdTasks.Streams;
import io.skep.engine.record.ExecConfig;
import io.skep.engine.record.ExecInspect;
import io.skep.engine.record.ExecProcess;
import io.skep.linux.AtomicFiles;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An exec process in a running container. It can be started once.
 *
 * <p>Its state is in memory only. If the engine dies, the process keeps running, the next engine discards its output
 * ({@link #adopt}), and its exit code is lost, as with Docker.
 *
 * <p>Thread-safe. {@link #lock} guards the transition from created to started.
 */
public final class Exec {
    private static final Logger LOG = LoggerFactory.getLogger(Exec.class);
    private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration LAUNCH_TIMEOUT = Duration.ofSeconds(10);
    private static final int ID_BYTES = 32;
    private static final SecureRandom RANDOM = new SecureRandom();
    private static final int START_FAILED_CODE = 126;
    private static final int NOT_FOUND_CODE = 127;

    private final ContainerContext context;
    private final ContainerdTasks tasks;
    private final Container container;
    private final String id;
    private final ExecConfig config;
    private final ProcessOutput output;
    private final ReentrantLock lock = new ReentrantLock();
    private final CompletableFuture<Integer> exit = new CompletableFuture<>();
    private final CountDownLatch launched = new CountDownLatch(1);
    private final List<AutoCloseable> pipes = new ArrayList<>();
    private Pipes.@Nullable PipeWriter input;
    private boolean started;
    private volatile int pid;
    private volatile @Nullable Instant exitedAt;

    /** Creates an exec process for a running container, and emits the event. */
    static Exec create(ContainerContext parts, Container container, ExecConfig config) {
        byte[] id = new byte[ID_BYTES];
        RANDOM.nextBytes(id);
        Exec exec = new Exec(parts, container, HexFormat.of().formatHex(id), config);
        container.emitEvent("exec_create: " + exec.command(), Map.of("execID", exec.id()));
        return exec;
    }

    private Exec(ContainerContext parts, Container container, String id, ExecConfig config) {
        this.context = parts;
        this.tasks = new ContainerdTasks(parts.containerd(), parts.runtimes().callTimeout());
        this.container = container;
        this.id = id;
        this.config = config;
        this.output = new ProcessOutput(container.record().getName(), null, config.getTty() ? 1 : 2, parts.clock());
    }

    public String id() {
        return id;
    }

    public ExecConfig config() {
        return config;
    }

    public Container container() {
        return container;
    }

    /** Completes with the exit code once the process has exited and its output is drained. */
    public CompletableFuture<Integer> exit() {
        return exit;
    }

    public boolean isRunning() {
        return pid != 0 && !exit.isDone();
    }

    /** Returns the exit time, or null if the process has not exited. */
    @Nullable
    Instant exitedAt() {
        return exitedAt;
    }

    /** Forwards output to a listener. Call it before {@link #start} to miss nothing. */
    public AutoCloseable listen(ProcessOutput.Listener listener) {
        return output.listen(listener);
    }

    /**
     * Starts the process.
     *
     * @param height terminal rows, or 0 for the value in the create request
     * @throws EngineException CONFLICT if it was already started or its container is not running
     */
    public void start(int height, int width) {
        container.freezer().startExec(this::launchOnce);
        container.emitEvent("exec_start: " + command(), Map.of("execID", id));
        int rows = height > 0 ? height : size(0);
        int columns = width > 0 ? width : size(1);
        if (config.getTty() && rows > 0 && columns > 0) {
            try {
                tasks.resize(container.id(), id, columns, rows);
            } catch (EngineException e) {
                LOG.debug("exec {}: failed to resize terminal: {}", id, e.text());
            }
        }
        launched.countDown();
    }

    private int size(int index) {
        return config.getConsoleSizeCount() == 2 ? config.getConsoleSize(index) : 0;
    }

    private void launchOnce() {
        lock.lock();
        try {
            if (started) {
                throw EngineException.conflict(
                        "Error: Exec command " + id + (exit.isDone() ? " has already run" : " is already running"));
            }
            started = true;
            launch();
        } finally {
            lock.unlock();
        }
    }

    private void launch() {
        Path directory = directory(context, container.id(), id);
        try {
            Any process = container.execProcessSpec(config);
            Streams streams = Streams.of(directory, config.getAttachStdin(), config.getTty());
            Files.createDirectories(directory);
            for (String pipe : List.of(streams.stdin(), streams.stdout(), streams.stderr())) {
                if (!pipe.isEmpty()) {
                    LinuxFiles.makeFifo(Path.of(pipe));
                }
            }
            pipes.add(context.pipes().read(Path.of(streams.stdout()), output.sink(OutputStreamKind.STDOUT)));
            if (!streams.terminal()) {
                pipes.add(context.pipes().read(Path.of(streams.stderr()), output.sink(OutputStreamKind.STDERR)));
            }
            tasks.exec(container.id(), id, process, streams);
            pid = tasks.start(container.id(), id);
            ExecOomScores.correct(container);
            if (config.getAttachStdin()) {
                input = context.pipes().write(Path.of(streams.stdin()), ContainerRun.INPUT_TIMEOUT);
            }
        } catch (IOException | InterruptedException | RuntimeException e) {
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            EngineException failure = e instanceof EngineException known
                    ? known
                    : EngineException.internal("failed to start exec process: " + e.getMessage(), e);
            int code = StartFailures.isCommandNotFound(failure.text()) ? NOT_FOUND_CODE : START_FAILED_CODE;
            // Do not leave the process running if it started but its stdin failed to open.
            if (pid != 0) {
                tasks.kill(container.id(), id, SignalNames.KILL, false);
            }
            finish(code);
            throw failure.kind() == EngineException.Kind.INTERNAL && e instanceof EngineException
                    ? new EngineException(EngineException.Kind.INVALID, failure.text(), failure)
                    : failure;
        }
        context.executor().execute(this::awaitExit);
    }

    private void awaitExit() {
        try {
            Exit ended = tasks.await(container.id(), id);
            try {
                output.awaitDrained(DRAIN_TIMEOUT);
            } catch (TimeoutException e) {
                LOG.debug("exec {}: a child process still holds its output open", id);
            }
            finish(ended.code());
            container.emitEvent("exec_die", Map.of("execID", id, "exitCode", Integer.toString(ended.code())));
        } catch (InterruptedException e) {
            LOG.debug("exec {}: exit handling deferred to the next engine start", id);
        } catch (ExecutionException | RuntimeException e) {
            LOG.error("exec {}: failed to handle exit", id, e);
        }
    }

    private void finish(int code) {
        try {
            tasks.deleteExec(container.id(), id);
        } catch (EngineException e) {
            // The shim deletes it with the container at the latest.
            LOG.debug("exec {}: failed to delete process: {}", id, e.text());
        }
        lock.lock();
        try {
            for (AutoCloseable pipe : pipes) {
                pipe.close();
            }
            pipes.clear();
            if (input != null) {
                input.close();
            }
            AtomicFiles.deleteTree(directory(context, container.id(), id));
        } catch (Exception e) {
            LOG.warn("exec {}: failed to close pipes: {}", id, e.getMessage());
        } finally {
            lock.unlock();
        }
        exitedAt = context.clock().instant();
        exit.complete(code);
        launched.countDown();
    }

    private static Path directory(ContainerContext parts, String containerId, String execId) {
        return parts.pipeDirectory().resolve(containerId).resolve(execId);
    }

    /**
     * Writes to the process's stdin.
     *
     * @return false if the process no longer reads it
     */
    public boolean writeInput(byte[] bytes, int offset, int length) throws IOException, InterruptedException {
        Pipes.PipeWriter open = input;
        return open != null && open.write(bytes, offset, length);
    }

    /** Closes the process's stdin. */
    public void closeInput() {
        Pipes.PipeWriter open = input;
        if (open != null) {
            open.close();
            if (isRunning()) {
                tasks.closeInput(container.id(), id);
            }
        }
    }

    public void resize(int height, int width) throws InterruptedException {
        requireRunning();
        tasks.resize(container.id(), id, width, height);
    }

    /** Sends a signal, given by its name or number; SIGKILL for an empty string. */
    public void signal(String name) throws InterruptedException {
        int number = SignalNames.number(name, SignalNames.KILL);
        requireRunning();
        kill(number);
    }

    private void requireRunning() throws InterruptedException {
        // Clients act as soon as their stream is open, which is before the process starts.
        if (!launched.await(LAUNCH_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS) || !isRunning()) {
            throw EngineException.conflict("exec " + id + " is not running");
        }
    }

    /** Sends SIGHUP to a running process, which ends it unless it is written to survive a hangup. */
    public void hangUp() {
        kill(SignalNames.HANG_UP);
    }

    /** Sends a signal to the process, if it runs. */
    void kill(int signal) {
        if (isRunning()) {
            tasks.kill(container.id(), id, signal, false);
        }
    }

    private String command() {
        // As in Docker, a command without arguments has a trailing space.
        return config.getCmd(0) + " " + String.join(" ", config.getCmdList().subList(1, config.getCmdCount()));
    }

    public ExecInspect inspect() {
        boolean running = isRunning();
        ExecInspect.Builder inspect = ExecInspect.newBuilder()
                .setId(id)
                .setRunning(running)
                .setProcessConfig(ExecProcess.newBuilder()
                        .setTty(config.getTty())
                        .setEntrypoint(config.getCmd(0))
                        .addAllArguments(config.getCmdList().subList(1, config.getCmdCount()))
                        .setPrivileged(config.getPrivileged())
                        .setUser(config.getUser()))
                .setOpenStdin(config.getAttachStdin())
                .setOpenStderr(config.getAttachStderr())
                .setOpenStdout(config.getAttachStdout())
                .setCanRemove(exit.isDone())
                .setContainerId(container.id())
                .setPid(pid);
        if (exit.isDone()) {
            inspect.setExitCode(exit.join());
        }
        return inspect.build();
    }

    /** Drains the output of an earlier engine's exec processes, so that they do not block on a full pipe. */
    static void adopt(ContainerContext parts, String containerId) throws IOException {
        ContainerdTasks tasks =
                new ContainerdTasks(parts.containerd(), parts.runtimes().callTimeout());
        for (String execId : execsOf(parts, containerId)) {
            Path directory = directory(parts, containerId, execId);
            if (tasks.get(containerId, execId).isEmpty()) {
                AtomicFiles.deleteTree(directory);
                continue;
            }
            List<AutoCloseable> pipes = new ArrayList<>();
            for (String stream : List.of("stdout", "stderr")) {
                if (Files.exists(directory.resolve(stream))) {
                    pipes.add(parts.pipes().read(directory.resolve(stream), new Pipes.Sink() {
                        @Override
                        public void accept(byte[] bytes, int length) {
                            // Discarded: the client disconnected when the earlier engine stopped.
                        }

                        @Override
                        public void end() {
                            // The exit is awaited below.
                        }
                    }));
                }
            }
            parts.executor().execute(() -> {
                try {
                    tasks.await(containerId, execId);
                    tasks.deleteExec(containerId, execId);
                    for (AutoCloseable pipe : pipes) {
                        pipe.close();
                    }
                    AtomicFiles.deleteTree(directory);
                } catch (InterruptedException e) {
                    LOG.debug("exec {}: exit handling deferred to the next engine start", execId);
                } catch (Exception e) {
                    LOG.warn("exec {}: failed to handle exit: {}", execId, e.getMessage());
                }
            });
        }
    }

    private static List<String> execsOf(ContainerContext parts, String containerId) throws IOException {
        Path directory = parts.pipeDirectory().resolve(containerId);
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (var each = Files.list(directory)) {
            return each.filter(Files::isDirectory)
                    .map(path -> path.getFileName().toString())
                    .toList();
        }
    }
}
