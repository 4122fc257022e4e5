package io.skep.engine.container;

import com.google.protobuf.Any;
import io.skep.common.container.OutputStreamKind;
import io.skep.containerd.ContainerdTasks;
import io.skep.containerd.ContainerdTasks.Exit;
import io.skep.containerd.ContainerdTasks.Streams;
import io.skep.containerd.types.Mount;
import io.skep.engine.log.ContainerLog;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.runtime.HostConfigValidator;
import io.skep.linux.AtomicFiles;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One run of a container, from start to exit: its init process, its standard streams and their FIFOs.
 *
 * <p>The owning {@link Container}'s lock guards the methods that start, signal or close the run. The methods that wait,
 * and {@link #listen}, are thread-safe.
 */
final class ContainerRun {
    /** How long to wait for the shim to open a process's stdin. */
    static final Duration INPUT_TIMEOUT = Duration.ofSeconds(2);

    private static final Logger LOG = LoggerFactory.getLogger(ContainerRun.class);
    private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration CLEANUP_TIMEOUT = Duration.ofMinutes(1);

    private final String id;
    private final String name;
    private final boolean ownsPidNamespace;
    private final ContainerdTasks tasks;
    private final Pipes pipes;
    private final Path directory;
    private final Streams streams;
    private final ProcessOutput output;
    private final List<AutoCloseable> readers = new ArrayList<>();
    private final CompletableFuture<Void> exitRecorded = new CompletableFuture<>();

    /** Null while the process runs; completes when the cleanup after its exit acquires a permit. */
    private volatile @Nullable CompletableFuture<Void> cleanupBegun;

    /** Completes with null if the container has no stdin. */
    final CompletableFuture<Pipes.@Nullable PipeWriter> input = new CompletableFuture<>();

    /** Null if signals go through the runtime, as for an adopted run. */
    private @Nullable ProcessDescriptor process;

    private boolean stopping;

    private ContainerRun(ContainerContext context, ContainerdTasks tasks, ContainerRecord record, ContainerLog log) {
        String pidMode = record.getHostConfig().getPidMode();
        this.id = record.getId();
        this.name = record.getName();
        this.ownsPidNamespace =
                !pidMode.equals("host") && !pidMode.startsWith(HostConfigValidator.CONTAINER_MODE_PREFIX);
        this.tasks = tasks;
        this.pipes = context.pipes();
        this.directory = context.pipeDirectory().resolve(id);
        this.streams = Streams.of(
                directory, record.getConfig().getOpenStdin(), record.getConfig().getTty());
        this.output = new ProcessOutput(name, log, streams.terminal() ? 1 : 2, context.clock());
    }

    /** Creates the FIFOs of a new run and starts to read its output. */
    static ContainerRun create(
            ContainerContext context, ContainerdTasks tasks, ContainerRecord record, ContainerLog log)
            throws IOException {
        ContainerRun run = new ContainerRun(context, tasks, record, log);
        run.createFifos();
        run.readOutput();
        return run;
    }

    /**
     * Reopens the output of a run that an earlier engine started.
     *
     * @param exited whether its process exited while no engine was running
     */
    static ContainerRun adopt(
            ContainerContext context, ContainerdTasks tasks, ContainerRecord record, ContainerLog log, boolean exited)
            throws IOException {
        ContainerRun run = new ContainerRun(context, tasks, record, log);
        run.readOutput();
        if (exited) {
            run.endOutput();
        }
        return run;
    }

    private void createFifos() throws IOException {
        AtomicFiles.deleteTree(directory);
        Files.createDirectories(directory);
        for (String pipe : List.of(streams.stdin(), streams.stdout(), streams.stderr())) {
            if (!pipe.isEmpty()) {
                LinuxFiles.makeFifo(Path.of(pipe));
            }
        }
    }

    private void readOutput() throws IOException {
        try {
            readers.add(pipes.read(Path.of(streams.stdout()), output.sink(OutputStreamKind.STDOUT)));
            if (!streams.terminal()) {
                readers.add(pipes.read(Path.of(streams.stderr()), output.sink(OutputStreamKind.STDERR)));
            }
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    /** A FIFO opened after its last writer closed it reports no EOF until another writer closes it. */
    private void endOutput() throws IOException {
        for (String pipe : List.of(streams.stdout(), streams.stderr())) {
            if (!pipe.isEmpty()) {
                Files.newOutputStream(Path.of(pipe), StandardOpenOption.WRITE).close();
            }
        }
    }

    /**
     * Creates and starts the containerd task.
     *
     * @param options for the shim, or null for the container's defaults
     * @param beforeStart gets the pid of the init process before it runs the container's command
     * @return the pid of the init process
     */
    int start(List<Mount> rootfs, @Nullable Any options, IntConsumer beforeStart) throws IOException {
        int createdPid = tasks.create(id, rootfs, streams, options);
        process = ProcessDescriptor.of(createdPid, id);
        openInput(INPUT_TIMEOUT);
        beforeStart.accept(createdPid);
        int startedPid = tasks.start(id, "");
        return startedPid == 0 ? createdPid : startedPid;
    }

    /** Reopens the stdin of an adopted run, unless the container has closed it. */
    void reopenInput() throws IOException {
        try {
            openInput(Duration.ZERO);
        } catch (LinuxException e) {
            input.complete(null);
            LOG.debug("container {}: stdin is closed", name);
        }
    }

    /** Opens stdin for writing, which is possible only once the shim has opened it for reading. */
    private void openInput(Duration timeout) throws IOException {
        if (streams.stdin().isEmpty()) {
            input.complete(null);
            return;
        }
        try {
            input.complete(pipes.write(Path.of(streams.stdin()), timeout));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("the engine is stopping", e);
        }
    }

    /** Forwards output to a listener until the returned handle is closed or the output ends. */
    AutoCloseable listen(ProcessOutput.Listener listener) {
        return output.listen(listener);
    }

    /**
     * Writes to stdin, after waiting for it to open.
     *
     * @return false if the container does not read its stdin
     */
    boolean writeInput(byte[] bytes, int offset, int length) throws IOException, InterruptedException {
        Pipes.PipeWriter writer = awaitInput();
        return writer != null && writer.write(bytes, offset, length);
    }

    void closeInput() throws InterruptedException {
        Pipes.PipeWriter writer = awaitInput();
        if (writer != null) {
            writer.close();
            tasks.closeInput(id, "");
        }
    }

    private Pipes.@Nullable PipeWriter awaitInput() throws InterruptedException {
        try {
            return input.get();
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    /**
     * Sends a signal to the init process.
     *
     * @return false if it has already exited
     */
    boolean signal(int signal) {
        if (process != null) {
            try {
                return process.signal(signal);
            } catch (IOException e) {
                LOG.debug("container {}: failed to signal by pidfd, using the runtime: {}", name, e.getMessage());
            }
        }
        return tasks.kill(id, "", signal, false);
    }

    /** Sends SIGKILL to every process of the run. */
    void killAll() {
        if (ownsPidNamespace) {
            // The kernel kills all other processes when the init process of a pid namespace exits.
            signal(SignalNames.KILL);
        } else {
            tasks.kill(id, "", SignalNames.KILL, true);
        }
    }

    /** Returns whether the stop signal was sent. */
    boolean isStopping() {
        return stopping;
    }

    void markStopping() {
        stopping = true;
    }

    /** Waits until the init process has exited and its output is drained. */
    Exit awaitProcessExit() throws InterruptedException {
        Exit exit = tasks.await(id, "");
        try {
            // A process that outlives the init process may hold the pipes open; it is killed with the task.
            output.awaitDrained(DRAIN_TIMEOUT);
        } catch (TimeoutException e) {
            LOG.debug("container {}: a process still holds its output open", name);
        } catch (ExecutionException e) {
            LOG.warn("container {}: failed to drain output, the last lines may be lost: {}", name, e.getMessage());
        }
        return exit;
    }

    /** Waits for a permit to clean up after the exit. */
    OperationLimit.Permit beginCleanup(OperationLimit limit) throws InterruptedException {
        CompletableFuture<Void> begun = new CompletableFuture<>();
        cleanupBegun = begun;
        try {
            return limit.acquire();
        } finally {
            begun.complete(null);
        }
    }

    /** Returns whether the process is known to have exited. */
    boolean hasExited() {
        return cleanupBegun != null;
    }

    /** Wakes the callers of {@link #awaitExitRecorded}. */
    void markExitRecorded() {
        exitRecorded.complete(null);
    }

    /**
     * Waits until the container has recorded the exit of this run.
     *
     * @param timeout for the process to exit, negative for no limit; the cleanup may then wait behind many others
     * @return false on a timeout
     */
    boolean awaitExitRecorded(Duration timeout) throws InterruptedException {
        if (await(exitRecorded, timeout)) {
            return true;
        }
        CompletableFuture<Void> begun = cleanupBegun;
        return begun != null && await(begun, Duration.ofSeconds(-1)) && await(exitRecorded, CLEANUP_TIMEOUT);
    }

    private static boolean await(CompletableFuture<Void> event, Duration timeout) throws InterruptedException {
        try {
            if (timeout.isNegative()) {
                event.get();
            } else {
                event.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
            }
            return true;
        } catch (TimeoutException e) {
            return false;
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Closes the pidfd and the pipes, and deletes the FIFOs. */
    void close() {
        try {
            if (process != null) {
                process.close();
                process = null;
            }
            for (AutoCloseable reader : readers) {
                reader.close();
            }
            input.complete(null);
            Pipes.PipeWriter writer = input.getNow(null);
            if (writer != null) {
                writer.close();
            }
            AtomicFiles.deleteTree(directory);
        } catch (Exception e) {
            LOG.warn("container {}: failed to close pipes: {}", name, e.getMessage());
        }
    }
}
