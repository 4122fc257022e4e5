package io.skep.engine.container;

import com.google.protobuf.Any;
import io.grpc.StatusRuntimeException;
import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.Timings.Operation;
import io.skep.common.label.SkepLabel;
import io.skep.containerd.ContainerdTasks;
import io.skep.containerd.ContainerdTasks.Exit;
import io.skep.containerd.tasktypes.Process;
import io.skep.containerd.tasktypes.Status;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.gate.StartGate;
import io.skep.engine.gate.StartRefusal;
import io.skep.engine.log.ContainerLog;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStats;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.ExecConfig;
import io.skep.engine.record.HealthRecord;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.ProcessList;
import io.skep.engine.record.Resources;
import io.skep.engine.record.RestartPolicy;
import io.skep.engine.runtime.HostConfigValidator;
import io.skep.engine.runtime.SecurityOptions;
import io.skep.image.CommitSource;
import io.skep.image.ImageSource;
import io.skep.linux.LinuxException;
import io.skep.network.Networking;
import io.skep.network.SandboxObservation;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One container, from creation to removal, through any number of runs.
 *
 * <p>Its state is the {@link ContainerRecord}, which is replaced atomically and persisted before a change is published.
 * The intent to run is persisted before the start, and an exit before it is reported. So whenever the engine dies, the
 * next one knows which containers to look for and gets their state from containerd ({@link #recover}).
 *
 * <p>Each start creates a {@link ContainerRun}, prepared by {@link RunLauncher}. A virtual thread waits for its exit,
 * releases networks and mounts, records the exit status, and has {@link RestartManager} schedule the next run if the
 * restart policy requires it. Only this class changes the record.
 *
 * <p>Thread-safe. Mutating methods hold {@link #lock}, also during containerd calls, so changes to one container are
 * serialized. Waiting for an exit does not hold the lock.
 */
public final class Container implements CommitSource {

    private static final Logger LOG = LoggerFactory.getLogger(Container.class);
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration KILL_TIMEOUT = Duration.ofSeconds(10);

    private final ContainerContext context;
    private final StartGate gate;
    private final ContainerdTasks tasks;
    private final ContainerLog log;
    private final Consumer<Container> onRemoved;
    private final ContainerStorage storage;
    private final RunLauncher launcher;
    private final RestartManager restarts;
    private final AttachedClients clients;
    private final PendingCleanups pendingCleanups = new PendingCleanups();
    private final TaskLink taskLink = new TaskLink();
    private final ReentrantLock lock = new ReentrantLock();

    /**
     * Shared by starting exec processes, and exclusive for a pause; taken before {@link #lock}. A runtime that is
     * frozen in the middle of an exec blocks the shim, which then cannot unpause the container either.
     */
    private final ReentrantReadWriteLock freezeLock = new ReentrantReadWriteLock();

    private volatile CountDownLatch briefPause = new CountDownLatch(0);
    private volatile ContainerRecord record;
    private volatile @Nullable ContainerRun run;
    private @Nullable HealthMonitor health;

    /** Set during a restart by a user, so that observers such as a task do not see the container as exited. */
    private boolean restartedByUser;

    private CompletableFuture<Integer> nextExit = new CompletableFuture<>();
    private final CompletableFuture<Integer> firstExit = new CompletableFuture<>();
    private final CompletableFuture<Integer> removed = new CompletableFuture<>();

    /** @param onRemoved called once, when the container has been removed */
    Container(
            ContainerContext context,
            StartGate gate,
            ContainerRecord record,
            ContainerLog log,
            Consumer<Container> onRemoved) {
        this.context = context;
        this.gate = gate;
        this.tasks =
                new ContainerdTasks(context.containerd(), context.runtimes().callTimeout());
        this.record = record;
        this.log = log;
        this.onRemoved = onRemoved;
        this.storage = new ContainerStorage(record.getId(), context.containerd(), context.layers());
        this.launcher = new RunLauncher(context, tasks, isBuildStep());
        this.restarts =
                new RestartManager(context.timer(), () -> context.executor().execute(this::restartByPolicy));
        this.clients = new AttachedClients(record.getConfig().getStdinOnce(), () -> emitEvent("detach", Map.of()));
    }

    public String id() {
        return record.getId();
    }

    /** Returns the container's current record. */
    @Override
    public ContainerRecord record() {
        return record;
    }

    public ContainerLog log() {
        return log;
    }

    /** Completes with the first run's exit code once its files no longer change, before networks are released. */
    public CompletableFuture<Integer> firstExit() {
        return firstExit;
    }

    /** Sets environment variables for later runs that are neither persisted nor shown. */
    public void setSecretVariables(SecretVariables variables) {
        launcher.setSecretVariables(variables);
    }

    public TaskLink taskLink() {
        return taskLink;
    }

    private ContainerStatus status() {
        return record.getState().getStatus();
    }

    boolean isRunning() {
        return status() == ContainerStatus.RUNNING || status() == ContainerStatus.PAUSED;
    }

    private boolean isRunningOrRestarting() {
        return isRunning() || status() == ContainerStatus.RESTARTING;
    }

    // ---- creation and removal

    /** Creates the writable layer and the containerd container. */
    void create(ImageSource.Image image) throws IOException {
        long startNanos = System.nanoTime();
        try {
            storage.createContainer(record, context.runtimes());
            context.mounts().populate(record, storage.createLayer(image.chainId(), isBuildStep()));
            context.records().save(record);
        } catch (StatusRuntimeException e) {
            storage.delete();
            throw EngineException.internal(
                    "failed to create container file system: " + e.getStatus().getDescription(), e);
        } catch (IOException | RuntimeException e) {
            storage.delete();
            throw e;
        }
        context.timings().finished(Operation.CONTAINER_ACTION, "create", startNanos);
        emitEvent("create", Map.of());
    }

    /**
     * Removes the container.
     *
     * @param force whether to kill a running container
     * @param volumes whether to remove its anonymous volumes
     */
    void remove(boolean force, boolean volumes) throws InterruptedException {
        long startNanos = System.nanoTime();
        lock.lock();
        try {
            if (status() == ContainerStatus.REMOVING) {
                throw EngineException.conflict("removal of container " + id() + " is already in progress");
            }
            if (isRunningOrRestarting() && !force) {
                throw EngineException.conflict("cannot remove container \"/" + record.getName()
                        + "\": container is " + statusName(status())
                        + (status() == ContainerStatus.PAUSED
                                ? " and must be unpaused first"
                                : ": stop the container before removing or force remove"));
            }
        } finally {
            lock.unlock();
        }
        if (isRunningOrRestarting()) {
            stop(SignalNames.KILL, Duration.ZERO);
        }
        boolean deleted;
        try (var _ = context.cleanups().acquire()) {
            deleted = delete(volumes);
        }
        if (!deleted) {
            // The kill has triggered the automatic removal, which does the rest.
            removed.join();
            return;
        }
        clients.endAll();
        onRemoved.accept(this);
        context.timings().finished(Operation.CONTAINER_ACTION, "delete", startNanos);
        emitEvent("destroy", Map.of());
        removed.complete(record.getState().getExitCode());
    }

    /** Deletes the stopped container's resources. Returns false if another removal has started. */
    private boolean delete(boolean volumes) {
        lock.lock();
        try {
            if (status() == ContainerStatus.REMOVING) {
                return false;
            }
            if (isRunning()) {
                throw EngineException.conflict("cannot remove container \"/" + record.getName()
                        + "\": container was restarted during removal");
            }
            restarts.cancel();
            try {
                updateState(state -> state.setStatus(ContainerStatus.REMOVING).setSupposedToRun(false));
                pendingCleanups.retry();
                leaveNetworks();
                context.mounts().release(record, volumes);
                // Delete the log first: it may have filled the disk, and containerd needs free space.
                log.close();
                context.taskLogs().archive(id());
                context.records().deleteAllButRecord(id());
                storage.delete();
                context.records().delete(id());
            } catch (IOException | RuntimeException e) {
                updateState(state -> state.setStatus(ContainerStatus.DEAD).setError(String.valueOf(e.getMessage())));
                throw EngineException.internal(
                        "failed to remove container " + id() + ": " + e.getMessage() + "; retry the removal", e);
            }
        } finally {
            lock.unlock();
        }
        return true;
    }

    // ---- start

    /** Starts the container at a user's request. With AutoRemove, it is removed if the start fails. */
    public void start() {
        boolean stopped =
                status() == ContainerStatus.EXITED && record.getState().getStopRequested();
        if (!stopped || !taskLink.startAgain(!firstExit.isDone())) {
            start(false);
        }
    }

    /** Starts a task's container, also if it has run before. Only its task calls this. */
    public void startForTask() {
        start(true);
    }

    private void start(boolean forTask) {
        EngineException failure = null;
        lock.lock();
        try {
            switch (status()) {
                case RUNNING -> throw EngineException.notModified("container " + id() + " is already running");
                case PAUSED -> throw EngineException.conflict("cannot start a paused container, try unpause instead");
                case REMOVING, DEAD ->
                    throw EngineException.conflict("container is marked for removal and cannot be started");
                default -> {
                    rejectIfShuttingDown();
                    if (!forTask) {
                        EndedTasks.rejectStart(record);
                    }
                    restarts.cancel();
                    restarts.resetDelay();
                    record = record.toBuilder()
                            .setState(record.getState().toBuilder()
                                    .setStoppedByUser(false)
                                    .setRestartCount(0))
                            .build();
                    boolean restarting = status() == ContainerStatus.RESTARTING;
                    try {
                        // Its first step persists the record.
                        launch();
                    } catch (EngineException e) {
                        failure = e;
                        if (restarting) {
                            endRestarts();
                        }
                    }
                }
            }
        } finally {
            lock.unlock();
        }
        if (failure != null) {
            if (record.getHostConfig().getAutoRemove()) {
                context.executor().execute(this::autoRemove);
            }
            throw failure;
        }
    }

    private void autoRemove() {
        try {
            remove(false, true);
        } catch (InterruptedException e) {
            LOG.debug("container {}: automatic removal deferred to the next engine start", record.getName());
        } catch (EngineException e) {
            if (e.kind() == EngineException.Kind.CONFLICT) {
                LOG.debug("container {}: automatic removal skipped: {}", record.getName(), e.text());
            } else {
                LOG.warn("container {}: failed to remove automatically after exit: {}", record.getName(), e.text());
            }
        }
    }

    /** Starts a run. Called under the lock. A failure releases everything and records the error. */
    private void launch() {
        long startNanos = System.nanoTime();
        ContainerStatus statusOnFailure = status() == ContainerStatus.RESTARTING ? ContainerStatus.EXITED : status();
        updateState(state -> state.setSupposedToRun(true).clearStoppedAtShutdown());
        ContainerRun newRun = null;
        pendingCleanups.retry();
        pendingCleanups.clear();
        try (var _ = gate.admit(record)) {
            long attachNanos = System.nanoTime();
            Networking.AttachResult network = context.networking().attach(record);
            context.timings().finished(Operation.NETWORK_ACTION, "allocate", attachNanos);
            restarts.onNetworksJoined();
            record = record.toBuilder()
                    .clearEndpoints()
                    .putAllEndpoints(network.endpoints())
                    .putAllPorts(network.ports())
                    .setSandboxKey(network.namespace())
                    .clearLinkEnvironment()
                    .addAllLinkEnvironment(network.environment())
                    .build();
            RunLauncher.Prepared prepared = launcher.prepare(record, network);
            newRun = ContainerRun.create(context, tasks, record, log);
            clients.joinAll(newRun);
            log.containerStarted(record);
            int pid = launcher.start(record, prepared, newRun);
            Instant now = context.clock().instant();
            health = HealthMonitor.of(context, this);
            // In one change, so that nobody takes the health of the previous run for this one's.
            updateState(
                    state -> (health == null ? state : state.setHealth(HealthMonitor.initialHealth(state.getHealth())))
                            .setStatus(ContainerStatus.RUNNING)
                            .setPid(pid)
                            .setExitCode(0)
                            .setError("")
                            .setOomKilled(false)
                            .clearEndKnown()
                            .clearStopRequested()
                            .setStartedAt(Times.of(now)));
            run = newRun;
            watchExit(newRun);
            if (health != null) {
                health.start();
            }
        } catch (IOException | RuntimeException e) {
            EngineException failure = StartFailures.toEngineException(e);
            int code = StartFailures.exitCode(failure.text());
            if (newRun != null) {
                newRun.close();
            }
            launcher.cleanUpFailedStart(record);
            leaveNetworks();
            log.containerStopped();
            updateState(state -> state.setStatus(statusOnFailure)
                    .setSupposedToRun(false)
                    .setPid(0)
                    .setExitCode(code)
                    .setError(failure.text()));
            throw failure;
        }
        context.timings().finished(Operation.CONTAINER_ACTION, "start", startNanos);
        emitEvent("start", Map.of());
    }

    // ---- exit

    private void watchExit(ContainerRun exiting) {
        context.executor().execute(() -> {
            try {
                Exit exit = exiting.awaitProcessExit();
                boolean remove;
                try (var _ = exiting.beginCleanup(context.cleanups())) {
                    remove = handleExit(exiting, exit);
                }
                if (remove) {
                    autoRemove();
                }
            } catch (InterruptedException e) {
                LOG.debug("container {}: exit handling deferred to the next engine start", record.getName());
            } catch (RuntimeException e) {
                LOG.error("container {}: failed to handle exit", record.getName(), e);
            }
        });
    }

    /** Records the exit of a run even if its cleanup fails, and returns whether the container is to be removed. */
    private boolean handleExit(ContainerRun exiting, Exit exit) {
        boolean restarting;
        boolean remove;
        boolean outOfMemory;
        CompletableFuture<Integer> awaited;
        lock.lock();
        try {
            if (run != exiting) {
                return false;
            }
            // Read before the runtime deletes the cgroup.
            outOfMemory = ContainerStatsCollector.wasOomKilled(launcher.cgroupPath(record));
            Instant finishedAt =
                    exit.at().equals(Instant.EPOCH) ? context.clock().instant() : exit.at();
            // Persisted before the task is deleted, so that the exit status survives a crash in between.
            updateState(state -> state.setExitCode(exit.code())
                    .setOomKilled(outOfMemory)
                    .setFinishedAt(Times.of(finishedAt))
                    .setEndKnown(true));
            cleanUp("containerd task", () -> tasks.delete(id()));
            exiting.close();
            firstExit.complete(exit.code());
            cleanUp("log", log::containerStopped);
            releaseHostResources();
            run = null;
            if (health != null) {
                health.stop();
                health = null;
            }
            Duration uptime = Duration.between(Times.of(record.getState().getStartedAt()), finishedAt);
            // The next engine applies the restart policy to such a container, or removes it.
            boolean atShutdown = record.getState().getStoppedAtShutdown();
            boolean byPolicy = !atShutdown && RestartManager.shouldRestart(record, exit.code());
            restarting = byPolicy || restartedByUser;
            remove = !restarting && !atShutdown && record.getHostConfig().getAutoRemove();
            updateState(state -> state.setStatus(restarting ? ContainerStatus.RESTARTING : ContainerStatus.EXITED)
                    .setSupposedToRun(restarting || atShutdown)
                    .setPid(0)
                    .setRestartCount(state.getRestartCount() + (byPolicy ? 1 : 0)));
            if (byPolicy) {
                restarts.scheduleAfterRun(uptime);
            }
            scheduleCleanupRetry();
            awaited = takeNextExit();
        } finally {
            lock.unlock();
        }
        try {
            if (outOfMemory) {
                emitEvent("oom", Map.of());
            }
            emitEvent("die", Map.of("exitCode", Integer.toString(exit.code())));
        } finally {
            exiting.markExitRecorded();
            awaited.complete(exit.code());
        }
        return remove;
    }

    /** Returns the future of the exit being handled and replaces it, so that later callers wait for the next exit. */
    private CompletableFuture<Integer> takeNextExit() {
        CompletableFuture<Integer> awaited = nextExit;
        nextExit = new CompletableFuture<>();
        return awaited;
    }

    private void cleanUp(String resource, PendingCleanups.Step step) {
        pendingCleanups.runOrDefer(resource + " of container " + record.getName(), step);
    }

    /** Releases the mounts, shared memory and network endpoints of a run. */
    private void releaseHostResources() {
        cleanUp("mounts", () -> launcher.deactivateMounts(record));
        cleanUp("shared memory", () -> launcher.deactivateSharedMemory(record));
        long detachNanos = System.nanoTime();
        cleanUp("network endpoints", () -> context.networking().detach(record));
        context.timings().finished(Operation.NETWORK_ACTION, "release", detachNanos);
        clearEndpointState();
    }

    private void scheduleCleanupRetry() {
        if (!pendingCleanups.isEmpty()) {
            var _ = context.timer()
                    .schedule(
                            () -> context.executor().execute(this::retryCleanups),
                            pendingCleanups.nextDelay().toMillis(),
                            TimeUnit.MILLISECONDS);
        }
    }

    private void retryCleanups() {
        lock.lock();
        try {
            pendingCleanups.retry();
            scheduleCleanupRetry();
        } finally {
            lock.unlock();
        }
    }

    private void restartByPolicy() {
        try (var _ = context.starts().acquire()) {
            relaunch();
        } catch (InterruptedException e) {
            LOG.debug("container {}: restart deferred to the next engine start", record.getName());
        }
    }

    private void relaunch() {
        lock.lock();
        try {
            if (status() != ContainerStatus.RESTARTING || context.shuttingDown().get()) {
                return;
            }
            try {
                launch();
            } catch (EngineException e) {
                LOG.warn("container {}: failed to restart: {}", record.getName(), e.text());
                boolean retry = StartRefusal.causing(e) == null;
                if (retry && restarts.awaitNetworks()) {
                    updateState(
                            state -> state.setStatus(ContainerStatus.RESTARTING).setSupposedToRun(true));
                } else if (retry
                        && RestartManager.shouldRestart(
                                record, record.getState().getExitCode())) {
                    updateState(state -> state.setStatus(ContainerStatus.RESTARTING)
                            .setSupposedToRun(true)
                            .setRestartCount(state.getRestartCount() + 1));
                    restarts.scheduleWithBackoff();
                } else {
                    endRestarts();
                }
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Announces that a restarting container stays exited. Its last event was sent while it still counted as running.
     */
    private void endRestarts() {
        emitEvent("stop", Map.of());
        takeNextExit().complete(record.getState().getExitCode());
    }

    // ---- stop, signals, pause and updates

    /** Records that a client is about to signal a task's container, if that is the signal to stop it, or SIGKILL. */
    public void recordKillRequest(String signal) {
        int number = SignalNames.number(signal, SignalNames.KILL);
        if (number == SignalNames.KILL
                || number == SignalNames.number(record.getConfig().getStopSignal(), SignalNames.TERM)) {
            recordStopRequest(signal);
        }
    }

    /** Records that a client is about to stop a task's container. Rejects an invalid signal, as the stop would. */
    public void recordStopRequest(String signal) {
        var _ = SignalNames.number(signal, SignalNames.TERM);
        lock.lock();
        try {
            if (isRunningOrRestarting() && EndedTasks.isTask(record)) {
                updateState(state -> state.setStopRequested(true));
            }
        } finally {
            lock.unlock();
        }
    }

    /** Stops the container. An empty signal and a null timeout default to the container's configuration. */
    public void stop(String signal, @Nullable Duration timeout) throws InterruptedException {
        if (!isRunningOrRestarting()) {
            throw EngineException.notModified("container " + id() + " is already stopped");
        }
        String requested = signal.isEmpty() ? record.getConfig().getStopSignal() : signal;
        stop(SignalNames.number(requested, SignalNames.TERM), timeout != null ? timeout : stopTimeout());
    }

    /** Returns whether the process has exited, and only the cleanup after it is left. Does not block. */
    public boolean isCleaningUp() {
        ContainerRun current = run;
        return current != null && current.hasExited();
    }

    /** Returns how long the container may take to stop; negative for no limit. */
    public Duration stopTimeout() {
        Config config = record.getConfig();
        return config.hasStopTimeout() ? Duration.ofSeconds(config.getStopTimeout()) : STOP_TIMEOUT;
    }

    /** Stops the container with its stop signal, without counting that as a stop by its user. */
    void stopForShutdown(Duration timeout) throws InterruptedException {
        int signal = SignalNames.number(record.getConfig().getStopSignal(), SignalNames.TERM);
        ContainerRun current;
        boolean signalled = false;
        lock.lock();
        try {
            current = run;
            if (current == null) {
                return;
            }
            // Many processes exit immediately on a second signal.
            if (!current.isStopping() && current.signal(signal)) {
                signalled = true;
                current.markStopping();
                updateState(state -> state.setStoppedAtShutdown(true));
                if (health != null) {
                    health.stop();
                }
                resumeIfPaused();
            }
        } finally {
            lock.unlock();
        }
        if (signalled) {
            awaitStop(current, signal, timeout);
        } else if (!current.awaitExitRecorded(timeout)) {
            killAll(current);
            awaitKilled(current);
        }
    }

    private void rejectIfShuttingDown() {
        if (context.shuttingDown().get()) {
            throw new EngineException(
                    EngineException.Kind.UNAVAILABLE, "cannot start container " + id() + ": the host is shutting down");
        }
    }

    /** @param gracePeriod time until the container is killed; negative for no limit */
    private void stop(int signal, Duration gracePeriod) throws InterruptedException {
        ContainerRun current;
        lock.lock();
        try {
            if (status() == ContainerStatus.REMOVING) {
                // Saving the record would recreate it.
                return;
            }
            updateState(state -> state.setStoppedByUser(true));
            if (status() == ContainerStatus.RESTARTING) {
                restarts.cancel();
                updateState(state -> state.setStatus(ContainerStatus.EXITED).setSupposedToRun(false));
                endRestarts();
                return;
            }
            current = run;
            if (current == null) {
                return;
            }
            if (!record.getState().getStoppedAtShutdown()) {
                current.signal(signal);
            }
            current.markStopping();
            resumeIfPaused();
        } finally {
            lock.unlock();
        }
        awaitStop(current, signal, gracePeriod);
    }

    /** Waits for a run that was sent its stop signal, and kills it after the timeout. */
    private void awaitStop(ContainerRun current, int signal, Duration gracePeriod) throws InterruptedException {
        emitEvent("kill", Map.of("signal", Integer.toString(signal)));
        if (signal == SignalNames.KILL || !current.awaitExitRecorded(gracePeriod)) {
            killAll(current);
            if (signal != SignalNames.KILL) {
                emitEvent("kill", Map.of("signal", Integer.toString(SignalNames.KILL)));
            }
            awaitKilled(current);
        }
        emitEvent("stop", Map.of());
    }

    private void awaitKilled(ContainerRun exiting) throws InterruptedException {
        if (!exiting.awaitExitRecorded(KILL_TIMEOUT)) {
            throw new EngineException(
                    EngineException.Kind.INTERNAL,
                    exiting.hasExited()
                            ? "container " + id() + " has exited, but the release of its mounts and networks hangs;"
                                    + " check the file systems of its volumes"
                            : "container " + id() + " did not exit within " + KILL_TIMEOUT.toSeconds()
                                    + " s of SIGKILL: one of its processes is blocked in the kernel");
        }
    }

    /** Kills every process of a run. Takes the lock, so that the run's exit is not handled concurrently. */
    private void killAll(ContainerRun exiting) {
        lock.lock();
        try {
            if (run == exiting) {
                exiting.killAll();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Stops the container if it is running, and starts it. */
    public void restart(String signal, @Nullable Duration timeout) throws InterruptedException {
        rejectIfShuttingDown();
        if (isRunningOrRestarting()) {
            setRestartedByUser(true);
            try {
                stop(signal, timeout);
            } finally {
                setRestartedByUser(false);
            }
        }
        start();
        emitEvent("restart", Map.of());
    }

    private void setRestartedByUser(boolean restarted) {
        lock.lock();
        try {
            restartedByUser = restarted;
        } finally {
            lock.unlock();
        }
    }

    /** Sends a signal. For SIGKILL, waits until the container has exited. */
    public void kill(String signal) throws InterruptedException {
        int number = SignalNames.number(signal, SignalNames.KILL);
        ContainerRun current;
        lock.lock();
        try {
            requireRunning();
            if (isStopSignal(number)) {
                updateState(state -> state.setStoppedByUser(true));
            }
            current = run;
            if (current == null || (!current.signal(number) && number != SignalNames.KILL)) {
                throw notRunningFailure();
            }
            if (number == SignalNames.KILL) {
                resumeIfPaused();
            }
        } finally {
            lock.unlock();
        }
        emitEvent("kill", Map.of("signal", Integer.toString(number)));
        if (number == SignalNames.KILL) {
            awaitKilled(current);
        }
    }

    /** As in Docker, any signal counts as a stop if the container has no stop signal: no restart follows. */
    private boolean isStopSignal(int signal) {
        String stopSignal = record.getConfig().getStopSignal();
        return signal == SignalNames.KILL
                || stopSignal.isEmpty()
                || signal == SignalNames.number(stopSignal, SignalNames.TERM);
    }

    /** Resumes a paused container so that it receives its signal. The runtime may already have done so. */
    private void resumeIfPaused() {
        if (status() != ContainerStatus.PAUSED) {
            return;
        }
        try {
            tasks.resume(id());
        } catch (EngineException e) {
            if (!e.text().contains("not paused") && !e.text().contains("stopped container")) {
                throw e;
            }
        }
    }

    /** Returns whether the init process has exited, which the record may not show yet. */
    private boolean hasExited() {
        return tasks.get(id(), "")
                .filter(process -> process.getStatus() != Status.STOPPED)
                .isEmpty();
    }

    private void requireRunning() {
        if (!isRunning()) {
            throw notRunningFailure();
        }
    }

    private EngineException notRunningFailure() {
        return EngineException.conflict("container " + id() + " is not running");
    }

    /** Pauses for work that the user did not start, such as a backup. An exec process then waits instead of failing. */
    public void pauseBriefly() {
        pause(true);
    }

    public void pause() {
        pause(false);
    }

    private void pause(boolean brief) {
        freezeLock.writeLock().lock();
        lock.lock();
        try {
            requireRunning();
            if (status() == ContainerStatus.PAUSED) {
                throw EngineException.conflict("Container " + id() + " is already paused");
            }
            try {
                tasks.pause(id());
            } catch (EngineException e) {
                throw hasExited() ? notRunningFailure() : e;
            }
            briefPause = new CountDownLatch(brief ? 1 : 0);
            updateState(state -> state.setStatus(ContainerStatus.PAUSED));
        } finally {
            lock.unlock();
            freezeLock.writeLock().unlock();
        }
        emitEvent("pause", Map.of());
    }

    public void unpause() {
        lock.lock();
        try {
            if (status() != ContainerStatus.PAUSED) {
                // Docker responds with 500 rather than 409, and its clients rely on that.
                throw new EngineException(EngineException.Kind.INTERNAL, "Container " + id() + " is not paused");
            }
            tasks.resume(id());
            updateState(state -> state.setStatus(ContainerStatus.RUNNING));
        } finally {
            lock.unlock();
        }
        emitEvent("unpause", Map.of());
    }

    @Override
    public PauseHandle pauseForCommit(boolean requested) {
        if (!requested || status() != ContainerStatus.RUNNING) {
            return () -> {};
        }
        try {
            pause();
        } catch (EngineException e) {
            if (hasExited()) {
                return () -> {};
            }
            throw e;
        }
        return () -> {
            try {
                unpause();
            } catch (EngineException e) {
                LOG.debug("container {}: failed to unpause: {}", record.getName(), e.text());
            }
        };
    }

    void rename(String name) {
        String oldName;
        lock.lock();
        try {
            oldName = record.getName();
            save(record.toBuilder().setName(name).build());
            context.networking().renamed(record);
        } finally {
            lock.unlock();
        }
        emitEvent("rename", Map.of("oldName", "/" + oldName));
    }

    /** Records that a mount's data is in another volume now, and returns whether the container is running. */
    public boolean replaceMount(MountPoint replacement) {
        lock.lock();
        try {
            save(record.toBuilder()
                    .clearMounts()
                    .addAllMounts(record.getMountsList().stream()
                            .map(point ->
                                    point.getDestination().equals(replacement.getDestination()) ? replacement : point)
                            .toList())
                    .build());
            return isRunning();
        } finally {
            lock.unlock();
        }
    }

    /** Changes the resource limits, immediately if the container is running, and the restart policy. */
    public void update(Resources requested, @Nullable RestartPolicy policy) {
        Resources resources = context.host().controllers().supportedLimits(requested, discarded -> {});
        HostConfigValidator.check(resources, context.host().unifiedCgroups());
        lock.lock();
        try {
            if (isRunning()) {
                launcher.updateLimits(record, resources);
            }
            HostConfig.Builder host = record.getHostConfig().toBuilder().setResources(resources);
            if (policy != null) {
                host.setRestartPolicy(policy);
            }
            save(record.toBuilder().setHostConfig(host).build());
        } finally {
            lock.unlock();
        }
        emitEvent("update", Map.of());
    }

    public void resize(int height, int width) {
        requireRunning();
        tasks.resize(id(), "", width, height);
        emitEvent("resize", Map.of("height", Integer.toString(height), "width", Integer.toString(width)));
    }

    /**
     * Returns a future that completes with the exit code when the condition holds.
     *
     * @param condition not-running, next-exit or removed
     */
    public CompletableFuture<Integer> waitFor(String condition) {
        lock.lock();
        try {
            return switch (condition) {
                case "", "not-running" ->
                    // Every exit counts, even if a restart follows.
                    isRunningOrRestarting()
                            ? nextExit
                            : CompletableFuture.completedFuture(
                                    record.getState().getExitCode());
                case "next-exit" -> nextExit;
                case "removed" -> removed;
                default -> throw EngineException.invalid("invalid condition: \"" + condition + "\"");
            };
        } finally {
            lock.unlock();
        }
    }

    /**
     * The disk usage of a container.
     *
     * @param writableBytes size of its writable layer
     * @param totalBytes size of the writable layer and the image
     */
    public record Size(long writableBytes, long totalBytes) {}

    /** Returns the overlay directories under Docker's names; empty if the snapshotter is not overlayfs. */
    public Map<String, String> layerDirectories() {
        return storage.layerDirectories(record.getState().getPid());
    }

    /** Measures the container's disk usage; the result is not cached. */
    public Size size() {
        long writableBytes = storage.writableBytes();
        return new Size(writableBytes, writableBytes + storage.imageBytes());
    }

    // ---- attached clients

    /** Attaches a client to the streams of the current run, or else the next one, until it exits. */
    public ContainerAttachment attach(ProcessOutput.Listener listener) {
        ContainerAttachment attachment;
        lock.lock();
        try {
            switch (status()) {
                case PAUSED ->
                    throw EngineException.conflict(
                            "container " + id() + " is paused, unpause the container before attach");
                case RESTARTING ->
                    throw EngineException.conflict(
                            "container " + id() + " is restarting, wait until the container is running");
                case REMOVING, DEAD ->
                    throw EngineException.conflict("container is marked for removal and cannot be attached to");
                default -> {}
            }
            attachment = clients.attach(listener, run);
        } finally {
            lock.unlock();
        }
        emitEvent("attach", Map.of());
        return attachment;
    }

    // ---- files, processes and statistics

    /** Returns access to the container's files, as for {@code docker cp}. */
    public ContainerFiles files() {
        return new ContainerFiles(context, this);
    }

    /**
     * Runs an action on the root file system. A stopped container cannot start in the meantime.
     *
     * @param withVolumes whether to mount a stopped container's volumes too
     */
    <T> T withRootFileSystem(boolean readOnly, boolean withVolumes, ContainerFiles.RootAction<T> action)
            throws IOException {
        while (true) {
            ContainerRun current;
            lock.lock();
            try {
                if (!isRunning()) {
                    try (MountedRoot mounted = context.mounts()
                            .open(record, context.layers().verifiedMounts(id()), readOnly, withVolumes)) {
                        return action.apply(mounted.root());
                    }
                }
                current = run;
            } finally {
                lock.unlock();
            }
            Optional<ConfinedRoot> running = runningRoot();
            if (running.isPresent()) {
                try (ConfinedRoot root = running.get()) {
                    return action.apply(root);
                }
            }
            awaitExitForFiles(current);
        }
    }

    /** Opens the init process's root directory; empty if the process has exited. */
    private Optional<ConfinedRoot> runningRoot() throws IOException {
        ConfinedRoot root;
        try {
            root = ConfinedRoot.of(
                    Path.of("/proc", Integer.toString(record.getState().getPid()), "root"));
        } catch (LinuxException e) {
            if (hasExited()) {
                return Optional.empty();
            }
            throw e;
        }
        // If it exited before the open, its pid may have been reused.
        if (hasExited()) {
            root.close();
            return Optional.empty();
        }
        return Optional.of(root);
    }

    private void awaitExitForFiles(@Nullable ContainerRun exiting) throws IOException {
        try {
            if (exiting == null || !exiting.awaitExitRecorded(KILL_TIMEOUT)) {
                throw EngineException.conflict("container " + id() + " is exiting");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("the engine is stopping", e);
        }
    }

    /**
     * Lists the container's processes ({@code docker top}).
     *
     * @param arguments of ps; empty for {@code -ef}
     */
    public ProcessList processes(String arguments) throws InterruptedException {
        requireRunning();
        List<Integer> pids;
        try {
            pids = tasks.pids(id());
        } catch (EngineException e) {
            throw hasExited() ? notRunningFailure() : e;
        }
        ProcessList list = ProcessTable.of(arguments, new HashSet<>(pids));
        emitEvent("top", Map.of());
        return list;
    }

    /**
     * Samples the resource usage, which is zero for a stopped container.
     *
     * @param previous the last sample, or null
     */
    public ContainerStats statistics(@Nullable ContainerStats previous) {
        return ContainerStatsCollector.sample(record, previous, context.clock().instant());
    }

    /** Returns a reader of the resource counters; null unless the container is running or paused. */
    public @Nullable ContainerUsage usage() {
        ContainerRecord current = record;
        int pid = current.getState().getPid();
        return pid == 0
                ? null
                : new ContainerUsage(
                        "", launcher.cgroupPath(current), context.host().unifiedCgroups(), pid);
    }

    // ---- exec

    /** Throws if the container's state does not allow an exec process, once a brief pause has ended. */
    void awaitExecAllowed() {
        startExec(() -> {});
    }

    /** Runs the start of an exec process if the container's state allows it. A pause waits for it. */
    void startExec(Runnable start) {
        freezeLock.readLock().lock();
        try {
            awaitBriefPause();
            requireExecAllowed();
            start.run();
        } finally {
            freezeLock.readLock().unlock();
        }
    }

    private void awaitBriefPause() {
        try {
            if (!briefPause.await(1, TimeUnit.MINUTES)) {
                throw EngineException.conflict(
                        "Container " + id() + " is paused for a backup or copy of its data; retry when that has ended");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void requireExecAllowed() {
        switch (status()) {
            case RUNNING -> {}
            case PAUSED ->
                throw EngineException.conflict("Container " + id() + " is paused, unpause the container before exec");
            case RESTARTING ->
                throw EngineException.conflict(
                        "Container " + id() + " is restarting, wait until the container is running");
            default -> throw notRunningFailure();
        }
    }

    /** Records a probe result, and persists it if the health status changed. */
    void updateHealth(UnaryOperator<HealthRecord> change) {
        String newStatus;
        lock.lock();
        try {
            HealthRecord before = record.getState().getHealth();
            HealthRecord after = change.apply(before);
            newStatus = before.getStatus().equals(after.getStatus()) ? "" : after.getStatus();
            ContainerRecord changed = record.toBuilder()
                    .setState(record.getState().toBuilder().setHealth(after))
                    .build();
            if (newStatus.isEmpty()) {
                record = changed;
            } else {
                save(changed);
            }
        } finally {
            lock.unlock();
        }
        if (!newStatus.isEmpty()) {
            emitEvent("health_status: " + newStatus, Map.of());
        }
    }

    /** Returns the OCI process spec for an exec process. */
    Any execProcessSpec(ExecConfig requested) {
        return launcher.execProcessSpec(record, requested);
    }

    // ---- recovery after an engine restart

    /** Reconciles the stored record with containerd: adopts the container's task, or handles its absence. */
    void recover() {
        lock.lock();
        try {
            if (status() == ContainerStatus.REMOVING) {
                updateState(state -> state.setStatus(ContainerStatus.DEAD));
            }
            if (!record.getState().getSupposedToRun()) {
                apply(ContainerRecovery.whenStopped(record));
                return;
            }
            Optional<Process> task = tasks.get(id(), "");
            if (task.isPresent()) {
                adopt(task.get().getStatus() == Status.STOPPED);
                return;
            }
        } catch (IOException | RuntimeException e) {
            LOG.error("container {}: failed to restore", record.getName(), e);
            return;
        } finally {
            lock.unlock();
        }
        handleLostTask();
    }

    /** @param exited whether the process exited while no engine was running */
    private void adopt(boolean exited) throws IOException {
        ContainerRun newRun = ContainerRun.adopt(context, tasks, record, log, exited);
        log.containerStarted(record);
        newRun.reopenInput();
        if (!isRunning()) {
            updateState(state -> state.setStatus(ContainerStatus.RUNNING));
        }
        run = newRun;
        context.mounts().resume(record);
        watchExit(newRun);
        health = HealthMonitor.of(context, this);
        if (health != null) {
            health.start();
        }
        Exec.adopt(context, id());
    }

    private void handleLostTask() {
        lock.lock();
        try {
            releaseHostResources();
            save(record.toBuilder()
                    .setState(ContainerRecovery.stateAfterLostTask(
                            record.getState(), context.clock().instant()))
                    .build());
            scheduleCleanupRetry();
            apply(ContainerRecovery.afterLostTask(record));
        } finally {
            lock.unlock();
        }
    }

    private void apply(ContainerRecovery.Action action) {
        switch (action) {
            case NONE -> {}
            case RESTART -> {
                updateState(state -> state.setStatus(ContainerStatus.RESTARTING)
                        .setSupposedToRun(true)
                        .setStoppedByUser(false));
                restarts.scheduleImmediately();
            }
            case REMOVE -> context.executor().execute(this::autoRemove);
        }
    }

    // ---- networks

    /** See {@link Networking#observe}. Takes no lock, so it fails or returns nothing if the container stops. */
    public SandboxObservation observeNetwork(boolean withUdp, BooleanSupplier ownSetup) throws IOException {
        return context.networking().observe(record, withUdp, ownSetup);
    }

    /** Releases the container's endpoints and keeps their requested settings. */
    private void leaveNetworks() {
        context.networking().detach(record);
        clearEndpointState();
    }

    private void clearEndpointState() {
        ContainerRecord.Builder cleared = record.toBuilder().clearPorts().clearSandboxKey();
        record.getEndpointsMap()
                .forEach((network, settings) ->
                        cleared.putEndpoints(network, context.networking().requestedSettings(settings)));
        record = cleared.build();
    }

    /** Connects the container to a network, immediately if it is running. */
    public void connect(String network, EndpointSettings requested) {
        lock.lock();
        try {
            rejectIfRemoving();
            long startNanos = System.nanoTime();
            Map.Entry<String, EndpointSettings> endpoint = context.networking().connect(record, network, requested);
            context.timings().finished(Operation.NETWORK_ACTION, "connect", startNanos);
            save(record.toBuilder()
                    .putEndpoints(endpoint.getKey(), endpoint.getValue())
                    .clearPorts()
                    .putAllPorts(context.networking().ports(id()))
                    .build());
        } finally {
            lock.unlock();
        }
    }

    /** Disconnects the container from a network, immediately if it is running. */
    public void disconnect(String network) {
        lock.lock();
        try {
            rejectIfRemoving();
            String name = context.networking().disconnect(record, network);
            save(record.toBuilder()
                    .removeEndpoints(name)
                    .clearPorts()
                    .putAllPorts(context.networking().ports(id()))
                    .build());
        } finally {
            lock.unlock();
        }
    }

    void removeLink(String alias) {
        lock.lock();
        try {
            HostConfig host = record.getHostConfig();
            List<String> remaining = host.getLinksList().stream()
                    .filter(link -> !link.endsWith("/" + alias))
                    .toList();
            if (remaining.size() == host.getLinksCount()) {
                throw EngineException.notFound("No such container: " + record.getName() + "/" + alias);
            }
            save(record.toBuilder()
                    .setHostConfig(host.toBuilder().clearLinks().addAllLinks(remaining))
                    .build());
            context.networking().unlinked(record);
        } finally {
            lock.unlock();
        }
    }

    private void rejectIfRemoving() {
        if (status() == ContainerStatus.REMOVING || status() == ContainerStatus.DEAD) {
            throw EngineException.conflict("container " + id()
                    + " is marked for removal and cannot be connected or disconnected to the network");
        }
    }

    // ---- the record

    /** Changes the state, on disk first. Called under the lock. */
    private void updateState(UnaryOperator<ContainerState.Builder> change) {
        save(record.toBuilder()
                .setState(change.apply(record.getState().toBuilder()))
                .build());
    }

    private void save(ContainerRecord changed) {
        try {
            context.records().saveUnlessStopped(changed, context.executor()::isShutdown);
        } catch (IOException e) {
            // The state in memory stays correct; after a crash, the next engine queries containerd.
            LOG.error("container {}: failed to save record: {}", changed.getName(), e.getMessage());
        }
        record = changed;
        if (status() != ContainerStatus.PAUSED) {
            briefPause.countDown();
        }
    }

    public boolean isBuildStep() {
        // Any client can set the label, but only a step has no image.
        return record.getImageId().isEmpty() && record.getConfig().containsLabels(SkepLabel.BUILD.key());
    }

    @Override
    public void emitEvent(String action, Map<String, String> extraAttributes) {
        if (isBuildStep()) {
            return;
        }
        Map<String, String> attributes = new HashMap<>(record.getConfig().getLabelsMap());
        attributes.put("image", record.getConfig().getImage());
        attributes.put("name", record.getName());
        attributes.putAll(extraAttributes);
        context.events()
                .accept(new EngineEvent(
                        "container", action, id(), attributes, context.clock().instant()));
    }

    /** Returns the container's AppArmor profile, or empty if it has none. */
    public String appArmorProfile() {
        return SecurityOptions.of(record.getHostConfig()).apparmor();
    }

    /** Returns the API name of a status. */
    public static String statusName(ContainerStatus status) {
        return switch (status) {
            case CREATED, UNRECOGNIZED -> "created";
            case RUNNING -> "running";
            case PAUSED -> "paused";
            case RESTARTING -> "restarting";
            case REMOVING -> "removing";
            case EXITED -> "exited";
            case DEAD -> "dead";
        };
    }
}
