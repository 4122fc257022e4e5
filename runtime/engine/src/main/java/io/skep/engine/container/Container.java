package io.skep.engine.container;

import com.google.protobuf.Any;
import io.grpc.StatusRuntimeException;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.Timings.Operation;
import io.skep.containerd.ContainerdTasks;
import io.skep.containerd.ContainerdTasks.Exit;
import io.skep.containerd.tasktypes.Process;
import io.skep.containerd.tasktypes.Status;
import io.skep.engine.gate.StartGate;
import io.skep.engine.gate.StartRefusal;
import io.skep.engine.log.ContainerLog;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStats;
import io.skep.engine.record.ContainerStatus;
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
import io.skep.network.Networking;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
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
 * restart policy requires it. The record is in a {@link LockedRecord}, which {@link ContainerFreezer} and
 * {@link ContainerConnections} change too.
 *
 * <p>Thread-safe. Mutating methods hold {@link #lock}, also during containerd calls, so changes to one container are
 * serialized. Waiting for an exit does not hold the lock.
 */
public final class Container implements CommitSource {

    private static final Logger LOG = LoggerFactory.getLogger(Container.class);
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);
    static final Duration KILL_TIMEOUT = Duration.ofSeconds(10);

    private final ContainerContext context;
    private final StartGate gate;
    private final ContainerdTasks tasks;
    private final ContainerLog log;
    private final Consumer<Container> onRemoved;
    private final Runnable onStartFailed;
    private final ContainerStorage storage;
    private final RunLauncher launcher;
    private final RestartManager restarts;
    private final AttachedClients clients;
    private final PendingCleanups pendingCleanups = new PendingCleanups();
    private final TaskLink taskLink = new TaskLink();
    private final LockedRecord stored;
    private final Lock lock;
    private final ContainerFreezer freezer;
    private final ContainerConnections connections;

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
            Consumer<Container> onRemoved,
            Runnable onStartFailed) {
        this.context = context;
        this.onStartFailed = onStartFailed;
        this.gate = gate;
        this.tasks =
                new ContainerdTasks(context.containerd(), context.runtimes().callTimeout());
        this.stored = new LockedRecord(context, record, this::onRecordSaved);
        this.lock = stored.lock();
        this.freezer = new ContainerFreezer(stored, tasks);
        this.connections = new ContainerConnections(context, stored);
        this.log = log;
        this.onRemoved = onRemoved;
        this.storage = new ContainerStorage(record.getId(), context.containerd(), context.layers());
        this.launcher = new RunLauncher(context, tasks, stored.isBuildStep());
        this.restarts =
                new RestartManager(context.timer(), () -> context.executor().execute(this::restartByPolicy));
        this.clients = new AttachedClients(record.getConfig().getStdinOnce(), () -> emitEvent("detach", Map.of()));
    }

    private void onRecordSaved() {
        freezer.onRecordSaved();
    }

    public String id() {
        return stored.id();
    }

    /** Returns the container's current record. */
    @Override
    public ContainerRecord record() {
        return stored.get();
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

    public ContainerConnections connections() {
        return connections;
    }

    ContainerFreezer freezer() {
        return freezer;
    }

    boolean isRunning() {
        return stored.isRunning();
    }

    boolean isHidden() {
        return stored.isHidden();
    }

    /** Returns whether it is paused for work that its user did not start. */
    public boolean isPausedBriefly() {
        return freezer.isPausedBriefly();
    }

    public boolean isBuildStep() {
        return stored.isBuildStep();
    }

    @Override
    public void emitEvent(String action, Map<String, String> extraAttributes) {
        stored.emitEvent(action, extraAttributes);
    }

    // ---- creation and removal

    /** Creates the writable layer and the containerd container. */
    void create(ImageSource.Image image) throws IOException {
        long startNanos = System.nanoTime();
        try {
            storage.createContainer(record(), context.runtimes());
            context.mounts().populate(record(), storage.createLayer(image.chainId(), isBuildStep()));
            context.records().save(record());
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
            if (stored.status() == ContainerStatus.REMOVING) {
                throw EngineException.conflict("removal of container " + id() + " is already in progress");
            }
            if (stored.isRunningOrRestarting() && !force) {
                throw EngineException.conflict("cannot remove container \"/" + record().getName()
                        + "\": container is " + statusName(stored.status())
                        + (stored.status() == ContainerStatus.PAUSED
                                ? " and must be unpaused first"
                                : ": stop the container before removing or force remove"));
            }
        } finally {
            lock.unlock();
        }
        if (stored.isRunningOrRestarting()) {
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
        removed.complete(record().getState().getExitCode());
    }

    /** Deletes the stopped container's resources. Returns false if another removal has started. */
    private boolean delete(boolean volumes) {
        lock.lock();
        try {
            if (stored.status() == ContainerStatus.REMOVING) {
                return false;
            }
            if (isRunning()) {
                throw EngineException.conflict("cannot remove container \"/" + record().getName()
                        + "\": container was restarted during removal");
            }
            restarts.cancel();
            try {
                stored.updateState(
                        state -> state.setStatus(ContainerStatus.REMOVING).setSupposedToRun(false));
                pendingCleanups.retry();
                connections.leaveAll();
                context.mounts().release(record(), volumes);
                // Delete the log first: it may have filled the disk, and containerd needs free space.
                log.close();
                context.taskLogs().archive(id());
                context.records().deleteAllButRecord(id());
                storage.delete();
                context.records().delete(id());
            } catch (IOException | RuntimeException e) {
                stored.updateState(
                        state -> state.setStatus(ContainerStatus.DEAD).setError(String.valueOf(e.getMessage())));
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
        freezer.awaitBriefPause();
        try {
            gate.homes().require(record());
        } catch (EngineException e) {
            removeAfterFailedStart();
            throw e;
        }
        gate.updates().starting(record());
        boolean stopped =
                stored.status() == ContainerStatus.EXITED && record().getState().getStopRequested();
        if (!stopped || !taskLink.startAgain(!firstExit.isDone())) {
            start(false);
        }
    }

    /** Starts a task's container, also if it has run before. Only its task calls this. */
    public void startForTask() {
        gate.homes().requireNotReplaced(record());
        start(true);
    }

    private void start(boolean forTask) {
        EngineException failure = null;
        lock.lock();
        try {
            switch (stored.status()) {
                case RUNNING -> throw EngineException.notModified("container " + id() + " is already running");
                case PAUSED -> throw EngineException.conflict("cannot start a paused container, try unpause instead");
                case REMOVING, DEAD ->
                    throw EngineException.conflict("container is marked for removal and cannot be started");
                default -> {
                    rejectIfShuttingDown();
                    if (!forTask) {
                        EndedTasks.rejectStart(record());
                    }
                    restarts.cancel();
                    restarts.resetDelay();
                    stored.setUnsaved(record().toBuilder()
                            .setState(record().getState().toBuilder()
                                    .setStoppedByUser(false)
                                    .setSupposedToRun(true)
                                    .setRestartCount(0))
                            .build());
                    boolean restarting = stored.status() == ContainerStatus.RESTARTING;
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
            onStartFailed.run();
            removeAfterFailedStart();
            throw failure;
        }
    }

    /** {@code docker run --rm} waits for this before it prints the error. */
    private void removeAfterFailedStart() {
        if (record().getHostConfig().getAutoRemove()) {
            context.executor().execute(this::autoRemove);
        }
    }

    private void autoRemove() {
        try {
            remove(false, true);
        } catch (InterruptedException e) {
            LOG.debug("container {}: automatic removal deferred to the next engine start", record().getName());
        } catch (EngineException e) {
            if (e.kind() == EngineException.Kind.CONFLICT) {
                LOG.debug("container {}: automatic removal skipped: {}", record().getName(), e.text());
            } else {
                LOG.warn("container {}: failed to remove automatically after exit: {}", record().getName(), e.text());
            }
        }
    }

    /** Starts a run. Called under the lock. A failure releases everything and records the error. */
    private void launch() {
        long startNanos = System.nanoTime();
        ContainerStatus statusOnFailure =
                stored.status() == ContainerStatus.RESTARTING ? ContainerStatus.EXITED : stored.status();
        stored.updateState(state -> state.setSupposedToRun(true).clearStoppedAtShutdown());
        ContainerRun newRun = null;
        pendingCleanups.retry();
        pendingCleanups.clear();
        try (var _ = gate.admit(record())) {
            long attachNanos = System.nanoTime();
            Networking.AttachResult network = context.networking().attach(record());
            context.timings().finished(Operation.NETWORK_ACTION, "allocate", attachNanos);
            restarts.onNetworksJoined();
            stored.setUnsaved(record().toBuilder()
                    .clearEndpoints()
                    .putAllEndpoints(network.endpoints())
                    .putAllPorts(network.ports())
                    .setSandboxKey(network.namespace())
                    .clearLinkEnvironment()
                    .addAllLinkEnvironment(network.environment())
                    .build());
            RunLauncher.Prepared prepared = launcher.prepare(record(), network);
            newRun = ContainerRun.create(context, tasks, record(), log);
            clients.joinAll(newRun);
            log.containerStarted(record());
            // Before the first output, because clients ask for the logs since this time.
            Instant now = context.clock().instant();
            int pid = launcher.start(record(), prepared, newRun);
            health = HealthMonitor.of(context, this);
            // In one change, so that nobody takes the health of the previous run for this one's.
            stored.updateState(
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
            launcher.cleanUpFailedStart(record());
            connections.leaveAll();
            log.containerStopped();
            stored.updateState(state -> state.setStatus(statusOnFailure)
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
                LOG.debug("container {}: exit handling deferred to the next engine start", record().getName());
            } catch (RuntimeException e) {
                LOG.error("container {}: failed to handle exit", record().getName(), e);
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
            outOfMemory = ContainerStatsCollector.wasOomKilled(launcher.cgroupPath(record()));
            Instant finishedAt =
                    exit.at().equals(Instant.EPOCH) ? context.clock().instant() : exit.at();
            // Persisted before the task is deleted, so that the exit status survives a crash in between.
            stored.updateState(state -> state.setExitCode(exit.code())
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
            Duration uptime = Duration.between(Times.of(record().getState().getStartedAt()), finishedAt);
            // The next engine applies the restart policy to such a container, or removes it.
            boolean atShutdown = record().getState().getStoppedAtShutdown();
            boolean byPolicy = !atShutdown && RestartManager.shouldRestart(record(), exit.code());
            restarting = byPolicy || restartedByUser;
            remove = !restarting && !atShutdown && record().getHostConfig().getAutoRemove();
            stored.updateState(
                    state -> state.setStatus(restarting ? ContainerStatus.RESTARTING : ContainerStatus.EXITED)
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
        pendingCleanups.runOrDefer(resource + " of container " + record().getName(), step);
    }

    /** Releases the mounts, shared memory and network endpoints of a run. */
    private void releaseHostResources() {
        cleanUp("mounts", () -> launcher.deactivateMounts(record()));
        cleanUp("shared memory", () -> launcher.deactivateSharedMemory(record()));
        long detachNanos = System.nanoTime();
        cleanUp("network endpoints", () -> context.networking().detach(record()));
        context.timings().finished(Operation.NETWORK_ACTION, "release", detachNanos);
        connections.clearEndpointState();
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
        try {
            gate.homes().await(record());
            try (var _ = context.starts().acquire()) {
                relaunch();
            }
        } catch (InterruptedException e) {
            LOG.debug("container {}: restart deferred to the next engine start", record().getName());
        }
    }

    private void relaunch() {
        lock.lock();
        try {
            if (stored.status() != ContainerStatus.RESTARTING
                    || context.shuttingDown().get()) {
                return;
            }
            try {
                launch();
            } catch (EngineException e) {
                LOG.warn("container {}: failed to restart: {}", record().getName(), e.text());
                boolean retry = StartRefusal.causing(e) == null;
                if (retry && restarts.awaitNetworks()) {
                    stored.updateState(
                            state -> state.setStatus(ContainerStatus.RESTARTING).setSupposedToRun(true));
                } else if (retry
                        && RestartManager.shouldRestart(
                                record(), record().getState().getExitCode())) {
                    stored.updateState(state -> state.setStatus(ContainerStatus.RESTARTING)
                            .setSupposedToRun(true)
                            .setRestartCount(state.getRestartCount() + 1));
                    restarts.scheduleWithBackoff();
                } else {
                    endRestarts();
                }
                onStartFailed.run();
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
        takeNextExit().complete(record().getState().getExitCode());
    }

    // ---- stop, signals, pause and updates

    /** Returns whether a client's signal is the one that asks the container to stop. */
    public boolean isStoppedBy(String signal) {
        return SignalNames.number(signal, SignalNames.KILL)
                == SignalNames.number(record().getConfig().getStopSignal(), SignalNames.TERM);
    }

    /** Records that a client is about to signal a task's container, if that is the signal to stop it, or SIGKILL. */
    public void recordKillRequest(String signal) {
        if (isStoppedBy(signal) || SignalNames.number(signal, SignalNames.KILL) == SignalNames.KILL) {
            recordStopRequest(signal);
        }
    }

    /** Records that a client is about to stop a task's container. Rejects an invalid signal, as the stop would. */
    public void recordStopRequest(String signal) {
        var _ = SignalNames.number(signal, SignalNames.TERM);
        lock.lock();
        try {
            if (stored.isRunningOrRestarting() && EndedTasks.isTask(record())) {
                stored.updateState(state -> state.setStopRequested(true));
            }
        } finally {
            lock.unlock();
        }
    }

    /** Stops the container. An empty signal and a null timeout default to the container's configuration. */
    public void stop(String signal, @Nullable Duration timeout) throws InterruptedException {
        freezer.awaitBriefPause();
        // The lock makes a stop wait for a start in progress, whose container would otherwise keep running.
        lock.lock();
        try {
            if (!stored.isRunningOrRestarting()) {
                throw EngineException.notModified("container " + id() + " is already stopped");
            }
        } finally {
            lock.unlock();
        }
        String requested = signal.isEmpty() ? record().getConfig().getStopSignal() : signal;
        stop(SignalNames.number(requested, SignalNames.TERM), timeout != null ? timeout : stopTimeout());
    }

    /** Returns whether the process has exited, and only the cleanup after it is left. Does not block. */
    public boolean isCleaningUp() {
        ContainerRun current = run;
        return current != null && current.hasExited();
    }

    /** Returns how long the container may take to stop; negative for no limit. */
    public Duration stopTimeout() {
        Config config = record().getConfig();
        return config.hasStopTimeout() ? Duration.ofSeconds(config.getStopTimeout()) : STOP_TIMEOUT;
    }

    /** Stops the container with its stop signal, without counting that as a stop by its user. */
    void stopForShutdown(Duration timeout) throws InterruptedException {
        int signal = SignalNames.number(record().getConfig().getStopSignal(), SignalNames.TERM);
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
                stored.updateState(state -> state.setStoppedAtShutdown(true));
                if (health != null) {
                    health.stop();
                }
                freezer.resumeIfPaused();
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
            if (stored.status() == ContainerStatus.REMOVING) {
                // Saving the record would recreate it.
                return;
            }
            stored.updateState(state -> state.setStoppedByUser(true));
            if (stored.status() == ContainerStatus.RESTARTING) {
                restarts.cancel();
                stored.updateState(
                        state -> state.setStatus(ContainerStatus.EXITED).setSupposedToRun(false));
                endRestarts();
                return;
            }
            current = run;
            if (current == null) {
                return;
            }
            if (!record().getState().getStoppedAtShutdown()) {
                current.signal(signal);
            }
            current.markStopping();
            freezer.resumeIfPaused();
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
        if (stored.isRunningOrRestarting()) {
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
            stored.requireRunning();
            if (isStopSignal(number)) {
                stored.updateState(state -> state.setStoppedByUser(true));
            }
            current = run;
            if (current == null || (!current.signal(number) && number != SignalNames.KILL)) {
                throw stored.notRunningFailure();
            }
            if (number == SignalNames.KILL) {
                freezer.resumeIfPaused();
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
        String stopSignal = record().getConfig().getStopSignal();
        return signal == SignalNames.KILL
                || stopSignal.isEmpty()
                || signal == SignalNames.number(stopSignal, SignalNames.TERM);
    }

    /** Pauses for work that the user did not start, such as a backup. A start, stop or exec then waits for its end. */
    public void pauseBriefly() {
        freezer.pause(true);
    }

    public void pause() {
        freezer.awaitBriefPause();
        freezer.pause(false);
    }

    public void unpause() {
        freezer.unpause();
    }

    @Override
    public PauseHandle pauseForCommit(boolean requested) {
        return freezer.pauseForCommit(requested);
    }

    void rename(String name) {
        String oldName;
        lock.lock();
        try {
            oldName = record().getName();
            stored.save(record().toBuilder().setName(name).build());
            context.networking().renamed(record());
        } finally {
            lock.unlock();
        }
        emitEvent("rename", Map.of("oldName", "/" + oldName));
    }

    /** Records that a mount's data is in another volume now, and returns whether the container is running. */
    public boolean replaceMount(MountPoint replacement) {
        lock.lock();
        try {
            stored.save(record().toBuilder()
                    .clearMounts()
                    .addAllMounts(record().getMountsList().stream()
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
                launcher.updateLimits(record(), resources);
            }
            HostConfig.Builder host = record().getHostConfig().toBuilder().setResources(resources);
            if (policy != null) {
                host.setRestartPolicy(policy);
            }
            stored.save(record().toBuilder().setHostConfig(host).build());
        } finally {
            lock.unlock();
        }
        emitEvent("update", Map.of());
    }

    public void resize(int height, int width) {
        stored.requireRunning();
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
                    stored.isRunningOrRestarting()
                            ? nextExit
                            : CompletableFuture.completedFuture(
                                    record().getState().getExitCode());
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
        return storage.layerDirectories(record().getState().getPid());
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
            switch (stored.status()) {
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
        return new ContainerFiles(context, this, new ContainerRoot(context, stored, tasks, () -> run));
    }

    /**
     * Lists the container's processes ({@code docker top}).
     *
     * @param arguments of ps; empty for {@code -ef}
     */
    public ProcessList processes(String arguments) throws InterruptedException {
        stored.requireRunning();
        List<Integer> pids;
        try {
            pids = tasks.pids(id());
        } catch (EngineException e) {
            throw tasks.hasExited(id()) ? stored.notRunningFailure() : e;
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
        return ContainerStatsCollector.sample(
                record(), previous, context.clock().instant());
    }

    /** Returns a reader of the resource counters; null unless the container is running or paused. */
    public @Nullable ContainerUsage usage() {
        ContainerRecord current = record();
        int pid = current.getState().getPid();
        return pid == 0
                ? null
                : new ContainerUsage(
                        "", launcher.cgroupPath(current), context.host().unifiedCgroups(), pid);
    }

    /** Records a probe result, and persists it if the health status changed. */
    void updateHealth(UnaryOperator<HealthRecord> change) {
        String newStatus;
        lock.lock();
        try {
            HealthRecord before = record().getState().getHealth();
            HealthRecord after = change.apply(before);
            newStatus = before.getStatus().equals(after.getStatus()) ? "" : after.getStatus();
            ContainerRecord changed = record().toBuilder()
                    .setState(record().getState().toBuilder().setHealth(after))
                    .build();
            if (newStatus.isEmpty()) {
                stored.setUnsaved(changed);
            } else {
                stored.save(changed);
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
        return launcher.execProcessSpec(record(), requested);
    }

    // ---- recovery after an engine restart

    /** Reconciles the stored record with containerd: adopts the container's task, or handles its absence. */
    void recover() {
        lock.lock();
        try {
            if (stored.status() == ContainerStatus.REMOVING) {
                stored.updateState(state -> state.setStatus(ContainerStatus.DEAD));
            }
            if (!record().getState().getSupposedToRun()) {
                apply(ContainerRecovery.whenStopped(record()));
                return;
            }
            Optional<Process> task = tasks.get(id(), "");
            if (task.isPresent()) {
                adopt(task.get().getStatus() == Status.STOPPED);
                return;
            }
        } catch (IOException | RuntimeException e) {
            LOG.error("container {}: failed to restore", record().getName(), e);
            return;
        } finally {
            lock.unlock();
        }
        handleLostTask();
    }

    /** @param exited whether the process exited while no engine was running */
    private void adopt(boolean exited) throws IOException {
        ContainerRun newRun = ContainerRun.adopt(context, tasks, record(), log, exited);
        log.containerStarted(record());
        newRun.reopenInput();
        if (!isRunning()) {
            stored.updateState(state -> state.setStatus(ContainerStatus.RUNNING));
        }
        run = newRun;
        context.mounts().resume(record());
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
            stored.save(record().toBuilder()
                    .setState(ContainerRecovery.stateAfterLostTask(
                            record().getState(), context.clock().instant()))
                    .build());
            scheduleCleanupRetry();
            apply(ContainerRecovery.afterLostTask(record()));
        } finally {
            lock.unlock();
        }
    }

    private void apply(ContainerRecovery.Action action) {
        switch (action) {
            case NONE -> {}
            case RESTART -> {
                stored.updateState(state -> state.setStatus(ContainerStatus.RESTARTING)
                        .setSupposedToRun(true)
                        .setStoppedByUser(false));
                restarts.scheduleImmediately();
            }
            case REMOVE -> context.executor().execute(this::autoRemove);
        }
    }

    /** Returns the container's AppArmor profile, or empty if it has none. */
    public String appArmorProfile() {
        return SecurityOptions.of(record().getHostConfig()).apparmor();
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
