package io.skep.engine.container;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import com.google.protobuf.FieldMask;
import io.grpc.StatusRuntimeException;
import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.OciMount;
import io.skep.common.OutputStreamKind;
import io.skep.common.Times;
import io.skep.containerd.Containerd;
import io.skep.containerd.ContainerdTasks;
import io.skep.containerd.ContainerdTasks.Exit;
import io.skep.containerd.ContainerdTasks.Streams;
import io.skep.containerd.containers.CreateContainerRequest;
import io.skep.containerd.containers.DeleteContainerRequest;
import io.skep.containerd.containers.UpdateContainerRequest;
import io.skep.containerd.tasktypes.Process;
import io.skep.containerd.types.Mount;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.ContainerUser;
import io.skep.engine.file.LayeredFileReader;
import io.skep.engine.file.MountedRoot;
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
import io.skep.engine.record.ProcessList;
import io.skep.engine.record.Resources;
import io.skep.engine.record.RestartPolicy;
import io.skep.engine.runtime.AppArmor;
import io.skep.engine.runtime.Devices;
import io.skep.engine.runtime.HostConfigValidator;
import io.skep.engine.runtime.OciSpecification;
import io.skep.engine.runtime.OciSpecification.RuntimeEnvironment;
import io.skep.engine.runtime.SecurityOptions;
import io.skep.engine.runtime.SharedMemory;
import io.skep.image.CommitSource;
import io.skep.image.ImageSource;
import io.skep.linux.AtomicFiles;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.network.Networking;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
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
 * <p>Each start creates a {@link Run}. A virtual thread waits for its exit, releases networks and mounts, records the
 * exit status, and starts the next run if the restart policy requires it. The restart delay doubles from 100 ms up to a
 * minute and resets after a run of 10 s.
 *
 * <p>Thread-safe. Mutating methods hold {@link #lock}, also during containerd calls, so changes to one container are
 * serialized. Waiting for an exit does not hold the lock.
 */
public final class Container implements CommitSource {
    /** Marks the container of a build step. */
    public static final String BUILD_LABEL = "io.skep.build";

    private static final Logger LOG = LoggerFactory.getLogger(Container.class);
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration KILL_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(3);
    static final Duration INPUT_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration RESTART_DELAY_MIN = Duration.ofMillis(100);
    private static final Duration RESTART_DELAY_MAX = Duration.ofMinutes(1);
    private static final Duration STEADY_RUN = Duration.ofSeconds(10);
    private static final Map<String, String> LAYER_DIRECTORIES =
            Map.of("lowerdir", "LowerDir", "upperdir", "UpperDir", "workdir", "WorkDir");
    private static final int NOT_FOUND_CODE = 127;
    private static final int NOT_EXECUTABLE_CODE = 126;
    private static final int START_FAILED_CODE = 128;
    private static final int UNKNOWN_CODE = 255;

    /** One run of the container. */
    private static final class Run {
        final ProcessOutput output;
        final CompletableFuture<Exit> exit = new CompletableFuture<>();
        final List<AutoCloseable> pipes = new ArrayList<>();
        /** Null inside for a container without input. */
        final CompletableFuture<Pipes.@Nullable PipeWriter> input = new CompletableFuture<>();
        /** Null when signals go through the runtime, as for a run that was taken over. */
        @Nullable
        ProcessDescriptor process;

        /** Whether the stop signal was sent. */
        boolean stopping;

        Run(ProcessOutput output) {
            this.output = output;
        }
    }

    private final ContainerContext context;
    private final ContainerdTasks tasks;
    private final ContainerLog log;
    private final Consumer<Container> onRemoved;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile ContainerRecord record;
    private volatile @Nullable Run run;
    private Duration restartDelay = RESTART_DELAY_MIN;
    private @Nullable Future<?> restart;
    /** Set during a restart by a user, so that observers such as a task do not see the container as exited. */
    private boolean restartedByUser;

    /** Variables of the next runs that no record holds. */
    private volatile @Nullable SecretVariables secrets;

    private @Nullable HealthMonitor health;
    private final List<Attachment> waiting = new ArrayList<>();
    private final PendingCleanups pendingCleanups = new PendingCleanups();
    private CompletableFuture<Integer> nextExit = new CompletableFuture<>();
    private final CompletableFuture<Integer> firstExit = new CompletableFuture<>();
    private final CompletableFuture<Integer> removed = new CompletableFuture<>();

    /** @param whenGone called once, when nothing is left of the container */
    Container(ContainerContext parts, ContainerRecord record, ContainerLog log, Consumer<Container> whenGone) {
        this.context = parts;
        this.tasks = new ContainerdTasks(parts.containerd(), parts.runtimes().callTimeout());
        this.record = record;
        this.log = log;
        this.onRemoved = whenGone;
    }

    public String id() {
        return record.getId();
    }

    /** Returns all that is known of the container at the moment. */
    @Override
    public ContainerRecord record() {
        return record;
    }

    /** Returns the configuration for an image of this container: what is asked for, and its own for the rest. */
    public Config mergeConfig(Config requested) {
        Config own = record.getConfig();
        Config.Builder merged = ContainerConfigMerger.config(requested, own).toBuilder();
        if (requested.getOnBuildCount() == 0) {
            merged.addAllOnBuild(own.getOnBuildList());
        }
        if (!requested.hasStopTimeout() && own.hasStopTimeout()) {
            merged.setStopTimeout(own.getStopTimeout());
        }
        return merged.build();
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
        secrets = variables;
    }

    private ContainerStatus status() {
        return record.getState().getStatus();
    }

    boolean isRunning() {
        return status() == ContainerStatus.RUNNING || status() == ContainerStatus.PAUSED;
    }

    // ---- creation and removal

    /** Creates the writable layer and the containerd container. */
    void create(ImageSource.Image image) throws IOException {
        ContainerRecord newRun = record;
        try {
            context.containerd()
                    .containers()
                    .create(CreateContainerRequest.newBuilder()
                            .setContainer(io.skep.containerd.containers.Container.newBuilder()
                                    .setId(newRun.getId())
                                    .setImage(newRun.getConfig().getImage())
                                    .setRuntime(context.runtimes()
                                            .of(newRun.getHostConfig().getRuntime()))
                                    .setSnapshotter(newRun.getSnapshotter())
                                    // Named before it is made, so that the collector finds it in use at once.
                                    .setSnapshotKey(newRun.getId())
                                    .setSpec(Any.newBuilder()
                                            .setTypeUrl("types.containerd.io/opencontainers/runtime-spec/1/Spec")
                                            .setValue(ByteString.copyFromUtf8("{}"))))
                            .build());
            // What a step of a build writes becomes the next layer as it is.
            List<Mount> rootfs = isBuildStep()
                    ? context.layers().prepare(id(), image.chainId())
                    : new InitLayer(context.containerd(), context.layers()).prepare(id(), image.chainId());
            context.mounts().populate(newRun, rootfs);
            context.records().save(newRun);
        } catch (StatusRuntimeException e) {
            deleteFromContainerd();
            throw EngineException.internal(
                    "failed to create container file system: " + e.getStatus().getDescription(), e);
        } catch (IOException | RuntimeException e) {
            deleteFromContainerd();
            throw e;
        }
        emitEvent("create", Map.of());
    }

    private void deleteFromContainerd() {
        context.layers().discard(id());
        DeleteContainerRequest request =
                DeleteContainerRequest.newBuilder().setId(id()).build();
        var _ = Containerd.ignoreNotFound(
                () -> context.containerd().containers().delete(request));
    }

    /**
     * Removes the container.
     *
     * @param force whether one that runs is killed
     * @param volumes whether its volumes without a name go with it
     */
    void remove(boolean force, boolean volumes) throws InterruptedException {
        lock.lock();
        try {
            if (status() == ContainerStatus.REMOVING) {
                throw EngineException.conflict("removal of container " + id() + " is already in progress");
            }
            if (isRunning() || status() == ContainerStatus.RESTARTING) {
                if (!force) {
                    throw EngineException.conflict("cannot remove container \"/" + record.getName()
                            + "\": container is " + statusName(status())
                            + (status() == ContainerStatus.PAUSED
                                    ? " and must be unpaused first"
                                    : ": stop the container before removing or force remove"));
                }
            }
        } finally {
            lock.unlock();
        }
        if (isRunning() || status() == ContainerStatus.RESTARTING) {
            stop(SignalNames.KILL, Duration.ZERO);
        }
        if (!delete(volumes)) {
            // The kill has triggered the automatic removal, which does what this call was to do.
            removed.join();
            return;
        }
        List<Attachment> left;
        lock.lock();
        try {
            left = List.copyOf(waiting);
            waiting.clear();
        } finally {
            lock.unlock();
        }
        left.forEach(attachment -> attachment.listener.end());
        onRemoved.accept(this);
        emitEvent("destroy", Map.of());
        removed.complete(record.getState().getExitCode());
    }

    /** Deletes what the stopped container has on this host. Returns false if another removal has done so. */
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
            cancelRestart();
            try {
                updateState(state -> state.setStatus(ContainerStatus.REMOVING).setSupposedToRun(false));
                pendingCleanups.retry();
                leaveNetworks();
                context.mounts().release(record, volumes);
                // The log first: it may be what has filled the disk, and containerd needs room.
                log.close();
                context.records().deleteAllButRecord(id());
                deleteFromContainerd();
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

    /**
     * Starts the container for its user. One that was to be removed after its end is also removed when it cannot be
     * started.
     */
    public void start() {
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
                    cancelRestart();
                    restartDelay = RESTART_DELAY_MIN;
                    record = record.toBuilder()
                            .setState(record.getState().toBuilder()
                                    .setStoppedByUser(false)
                                    .setRestartCount(0))
                            .build();
                    try {
                        // Writes the record before anything else.
                        launch();
                    } catch (EngineException e) {
                        failure = e;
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

    private void cancelRestart() {
        if (restart != null) {
            restart.cancel(false);
            restart = null;
        }
    }

    /** Makes a run. Called under the lock; when it fails nothing is left of it but the reason. */
    private void launch() {
        ContainerStatus before = status() == ContainerStatus.RESTARTING ? ContainerStatus.EXITED : status();
        updateState(state -> state.setSupposedToRun(true).clearStoppedAtShutdown());
        Run newRun = null;
        pendingCleanups.retry();
        pendingCleanups.clear();
        try {
            Networking.AttachResult network = context.networking().attach(record);
            record = record.toBuilder()
                    .clearEndpoints()
                    .putAllEndpoints(network.endpoints())
                    .putAllPorts(network.ports())
                    .setSandboxKey(network.namespace())
                    .clearLinkEnvironment()
                    .addAllLinkEnvironment(network.environment())
                    .build();
            List<OciMount> mounts = new ArrayList<>(SharedMemory.activate(sharedMemory(), record));
            mounts.addAll(context.mounts().activate(record));
            // After what the user mounts, which may be all of /etc; but a hosts of the user's own stays.
            network.files().stream()
                    // To a build it is a file like any other.
                    .filter(file -> !isBuildStep() || !file.destination().equals("/etc/hostname"))
                    .filter(file ->
                            mounts.stream().noneMatch(each -> each.destination().equals(file.destination())))
                    .toList()
                    .forEach(mounts::add);
            List<Mount> rootfs = context.layers().verifiedMounts(id());
            RuntimeEnvironment surroundings =
                    runtimeEnvironment(record.getConfig().getUser(), network.namespace(), mounts, rootfs);
            AppArmor.OF_HOST.require(SecurityOptions.of(record.getHostConfig()).apparmor());
            updateSpecification(surroundings);
            Streams streams = openStreams();
            newRun = openRun(streams);
            for (Attachment attachment : waiting) {
                attachment.join(newRun);
            }
            waiting.clear();
            log.containerStarted(record);
            int pid = tasks.create(id(), rootfs, streams, taskOptions(surroundings));
            newRun.process = ProcessDescriptor.of(pid, id());
            openInput(newRun, streams, INPUT_TIMEOUT);
            int started = tasks.start(id(), "");
            Instant now = context.clock().instant();
            updateState(state -> state.setStatus(ContainerStatus.RUNNING)
                    .setPid(started == 0 ? pid : started)
                    .setExitCode(0)
                    .setError("")
                    .setOomKilled(false)
                    .clearEndKnown()
                    .setStartedAt(Times.of(now)));
            run = newRun;
            watchExit(newRun);
            health = HealthMonitor.of(context, this);
            if (health != null) {
                updateState(state -> state.setHealth(HealthMonitor.initialHealth(state.getHealth())));
                health.start();
            }
        } catch (IOException | RuntimeException e) {
            EngineException failure = startFailure(e);
            int code = startFailureCode(failure.text());
            if (newRun != null) {
                closeRun(newRun);
            }
            cleanUpFailedStart();
            context.mounts().deactivate(record);
            SharedMemory.deactivate(sharedMemory(), record);
            leaveNetworks();
            log.containerStopped();
            updateState(state -> state.setStatus(before)
                    .setSupposedToRun(false)
                    .setPid(0)
                    .setExitCode(code)
                    .setError(failure.text()));
            throw failure;
        }
        emitEvent("start", Map.of());
    }

    /**
     * Kills and deletes the task of a failed start. A failure here is logged and does not stop the remaining cleanup.
     */
    private void cleanUpFailedStart() {
        try {
            tasks.kill(id(), "", SignalNames.KILL, true);
            tasks.delete(id());
        } catch (EngineException e) {
            LOG.warn("container {}: failed to clean up after a failed start: {}", record.getName(), e.getMessage());
        }
        try {
            OrphanedHooks.kill(id());
        } catch (IOException e) {
            LOG.warn("container {}: failed to kill orphaned runtime hooks: {}", record.getName(), e.getMessage());
        }
    }

    private static EngineException startFailure(Exception e) {
        if (!(e instanceof EngineException failure)) {
            return EngineException.internal("failed to start container: " + e.getMessage(), e);
        }
        return startFailureCode(failure.text()) == START_FAILED_CODE
                ? failure
                : new EngineException(EngineException.Kind.INVALID, failure.text(), failure);
    }

    /** Returns the exit code that tells a shell why a program did not start. */
    private static int startFailureCode(String text) {
        if (isCommandNotFound(text)) {
            return NOT_FOUND_CODE;
        }
        String lower = text.toLowerCase(Locale.ROOT);
        return lower.contains("permission denied")
                        || lower.contains("is a directory")
                        || lower.contains("not a directory")
                ? NOT_EXECUTABLE_CODE
                : START_FAILED_CODE;
    }

    /** Returns whether a runtime, runc or crun, did not find what it was to start. */
    static boolean isCommandNotFound(String failure) {
        String lower = failure.toLowerCase(Locale.ROOT);
        return lower.contains("not found in $path") || lower.contains("no such file or directory");
    }

    private RuntimeEnvironment runtimeEnvironment(
            String user, String networkNamespace, List<OciMount> mounts, List<Mount> rootfs) {
        HostConfig host = record.getHostConfig();
        ContainerUser found = ContainerUser.find(user, host.getGroupAddList(), new LayeredFileReader(rootfs));
        return new RuntimeEnvironment(
                id(),
                found.uid(),
                found.gid(),
                found.groups(),
                networkNamespace,
                cgroupPath(),
                context.host().unifiedCgroups(),
                mounts,
                context.host().capabilities(),
                joinedNamespaces(host),
                Devices.of(host),
                host.getInit() ? context.host().requireInit() : "");
    }

    private String cgroupPath() {
        String parent = record.getHostConfig().getResources().getCgroupParent();
        String group = (parent.isEmpty() ? context.cgroupParent() : parent) + "/" + id();
        return group.startsWith("/") ? group : "/" + group;
    }

    /** Returns the namespaces of other containers that this one joins. */
    private Map<String, String> joinedNamespaces(HostConfig host) {
        Map<String, String> joined = new HashMap<>();
        Map.of("pid", host.getPidMode(), "ipc", host.getIpcMode()).forEach((kind, mode) -> {
            if (mode.startsWith(HostConfigValidator.CONTAINER_MODE_PREFIX)) {
                String other = mode.substring(HostConfigValidator.CONTAINER_MODE_PREFIX.length());
                joined.put(kind, "/proc/" + pidOf(other, kind) + "/ns/" + kind);
            }
        });
        return joined;
    }

    private int pidOf(String other, String kind) {
        return tasks.get(other, "")
                .filter(process -> process.getStatus() == io.skep.containerd.tasktypes.Status.RUNNING)
                .orElseThrow(() -> EngineException.conflict(
                        "cannot join " + kind + " namespace of a non running container: " + other))
                .getPid();
    }

    /** Returns the configuration with what processes are told of linked containers. */
    private Config processConfig() {
        Config config = record.getConfig();
        return config.toBuilder()
                .clearEnv()
                .addAllEnv(record.getLinkEnvironmentList())
                .addAllEnv(config.getEnvList())
                .build();
    }

    private @Nullable Any taskOptions(RuntimeEnvironment surroundings) throws IOException {
        SecretVariables told = secrets;
        return told == null
                ? null
                : told.prepare(processConfig(), record.getHostConfig(), surroundings, context.runtimes());
    }

    private void updateSpecification(RuntimeEnvironment surroundings) {
        context.containerd()
                .containers()
                .update(UpdateContainerRequest.newBuilder()
                        .setContainer(io.skep.containerd.containers.Container.newBuilder()
                                .setId(id())
                                .setSpec(OciSpecification.of(processConfig(), withSupportedLimits(), surroundings)))
                        .setUpdateMask(FieldMask.newBuilder().addPaths("spec"))
                        .build());
    }

    /** The host may have booted with fewer cgroup controllers since the creation. The record keeps the limits. */
    private HostConfig withSupportedLimits() {
        HostConfig host = record.getHostConfig();
        List<String> discarded = new ArrayList<>();
        Resources supported = context.host().controllers().supportedLimits(host.getResources(), discarded::add);
        if (!supported.equals(host.getResources())) {
            LOG.warn(
                    "container {} starts without some of its limits: {}",
                    record.getName(),
                    String.join(" ", discarded));
        }
        return host.toBuilder().setResources(supported).build();
    }

    // ---- pipes

    private Path sharedMemory() {
        return context.pipeDirectory().resolveSibling("shm");
    }

    private Path pipeDirectory() {
        return context.pipeDirectory().resolve(id());
    }

    private Streams openStreams() throws IOException {
        Config config = record.getConfig();
        Path folder = pipeDirectory();
        AtomicFiles.deleteTree(folder);
        Files.createDirectories(folder);
        Streams streams = Streams.of(folder, config.getOpenStdin(), config.getTty());
        for (String pipe : List.of(streams.stdin(), streams.stdout(), streams.stderr())) {
            if (!pipe.isEmpty()) {
                LinuxFiles.makeFifo(Path.of(pipe));
            }
        }
        return streams;
    }

    private Run openRun(Streams streams) throws IOException {
        Run newRun = new Run(new ProcessOutput(record.getName(), log, streams.terminal() ? 1 : 2, context.clock()));
        try {
            newRun.pipes.add(
                    context.pipes().read(Path.of(streams.stdout()), newRun.output.sink(OutputStreamKind.STDOUT)));
            if (!streams.terminal()) {
                newRun.pipes.add(
                        context.pipes().read(Path.of(streams.stderr()), newRun.output.sink(OutputStreamKind.STDERR)));
            }
        } catch (IOException e) {
            closeRun(newRun);
            throw e;
        }
        return newRun;
    }

    /** Opens the input once the shim reads it: before that nobody is at the other end. */
    private void openInput(Run newRun, Streams streams, Duration gracePeriod) throws IOException {
        if (streams.stdin().isEmpty()) {
            newRun.input.complete(null);
            return;
        }
        try {
            newRun.input.complete(context.pipes().write(Path.of(streams.stdin()), gracePeriod));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("the engine is stopping", e);
        }
    }

    /** Closes the pidfd and the pipes of a run. */
    private void closeRun(Run newRun) {
        try {
            if (newRun.process != null) {
                newRun.process.close();
                newRun.process = null;
            }
            for (AutoCloseable pipe : newRun.pipes) {
                pipe.close();
            }
            newRun.input.complete(null);
            Pipes.PipeWriter input = newRun.input.getNow(null);
            if (input != null) {
                input.close();
            }
            AtomicFiles.deleteTree(pipeDirectory());
        } catch (Exception e) {
            LOG.warn("container {}: failed to close pipes: {}", record.getName(), e.getMessage());
        }
    }

    // ---- end

    private void watchExit(Run ending) {
        context.executor().execute(() -> {
            try {
                handleExit(ending, tasks.await(id(), ""));
            } catch (InterruptedException e) {
                LOG.debug("container {}: exit handling deferred to the next engine start", record.getName());
            } catch (RuntimeException e) {
                LOG.error("container {}: failed to handle exit", record.getName(), e);
            }
        });
    }

    /** Records how a run ended, whatever goes wrong with what it leaves, and does what follows from it. */
    private void handleExit(Run ending, Exit exit) throws InterruptedException {
        try {
            // A process that outlives the first one may hold the pipes open: it is killed with the task.
            ending.output.drained().get(DRAIN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            LOG.debug("container {}: a process still holds its output open", record.getName());
        } catch (ExecutionException e) {
            LOG.warn(
                    "container {}: failed to drain output, the last lines may be lost: {}",
                    record.getName(),
                    e.getMessage());
        }
        boolean again;
        boolean remove;
        boolean outOfMemory;
        CompletableFuture<Integer> awaited;
        lock.lock();
        try {
            if (run != ending) {
                return;
            }
            // Asked before the runtime takes the control group away.
            outOfMemory = ContainerStatsCollector.wasOomKilled(cgroupPath());
            Instant at = exit.at().equals(Instant.EPOCH) ? context.clock().instant() : exit.at();
            // Written down before containerd forgets it: an engine that dies in between leaves it to the next one.
            updateState(state -> state.setExitCode(exit.code())
                    .setOomKilled(outOfMemory)
                    .setFinishedAt(Times.of(at))
                    .setEndKnown(true));
            cleanUp("containerd task", () -> tasks.delete(id()));
            closeRun(ending);
            firstExit.complete(exit.code());
            cleanUp("log", log::containerStopped);
            releaseHostResources();
            run = null;
            if (health != null) {
                health.stop();
                health = null;
            }
            Duration lasted = Duration.between(Times.of(record.getState().getStartedAt()), at);
            // The next engine applies the restart policy to such a container, or removes it.
            boolean atShutdown = record.getState().getStoppedAtShutdown();
            boolean byPolicy = !atShutdown && mustRestart(exit.code());
            again = byPolicy || restartedByUser;
            remove = !again && !atShutdown && record.getHostConfig().getAutoRemove();
            updateState(state -> state.setStatus(again ? ContainerStatus.RESTARTING : ContainerStatus.EXITED)
                    .setSupposedToRun(again || atShutdown)
                    .setPid(0)
                    .setRestartCount(state.getRestartCount() + (byPolicy ? 1 : 0)));
            if (byPolicy) {
                restartDelay = lasted.compareTo(STEADY_RUN) >= 0 ? RESTART_DELAY_MIN : restartDelay;
                scheduleRestart();
            }
            scheduleCleanupRetry();
            awaited = nextExit();
        } finally {
            lock.unlock();
        }
        try {
            if (outOfMemory) {
                emitEvent("oom", Map.of());
            }
            emitEvent("die", Map.of("exitCode", Integer.toString(exit.code())));
        } finally {
            ending.exit.complete(exit);
            awaited.complete(exit.code());
        }
        if (remove) {
            autoRemove();
        }
    }

    /** Returns the future of the exit being handled and replaces it, so that later callers wait for the next exit. */
    private CompletableFuture<Integer> nextExit() {
        CompletableFuture<Integer> awaited = nextExit;
        nextExit = new CompletableFuture<>();
        return awaited;
    }

    private void cleanUp(String what, PendingCleanups.Step step) {
        pendingCleanups.runOrDefer(what + " of container " + record.getName(), step);
    }

    /** Releases the mounts, shared memory and network endpoints of a run. */
    private void releaseHostResources() {
        cleanUp("mounts", () -> context.mounts().deactivate(record));
        cleanUp("shared memory", () -> SharedMemory.deactivate(sharedMemory(), record));
        cleanUp("network endpoints", () -> context.networking().detach(record));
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

    private boolean mustRestart(int code) {
        ContainerState state = record.getState();
        RestartPolicy policy = record.getHostConfig().getRestartPolicy();
        if (state.getStoppedByUser()) {
            return false;
        }
        return switch (policy.getName()) {
            case "always", "unless-stopped" -> true;
            case "on-failure" ->
                code != 0
                        && (policy.getMaximumRetryCount() == 0
                                || state.getRestartCount() < policy.getMaximumRetryCount());
            default -> false;
        };
    }

    private void scheduleRestart() {
        Duration pause = restartDelay;
        restartDelay =
                pause.multipliedBy(2).compareTo(RESTART_DELAY_MAX) < 0 ? pause.multipliedBy(2) : RESTART_DELAY_MAX;
        restart = context.timer()
                .schedule(() -> context.executor().execute(this::restartNow), pause.toMillis(), TimeUnit.MILLISECONDS);
    }

    private void restartNow() {
        lock.lock();
        try {
            if (status() != ContainerStatus.RESTARTING || context.shuttingDown().get()) {
                return;
            }
            try {
                launch();
            } catch (EngineException e) {
                LOG.warn("container {}: failed to restart: {}", record.getName(), e.text());
                if (mustRestart(record.getState().getExitCode())) {
                    updateState(state -> state.setStatus(ContainerStatus.RESTARTING)
                            .setSupposedToRun(true)
                            .setRestartCount(state.getRestartCount() + 1));
                    scheduleRestart();
                } else {
                    nextExit().complete(record.getState().getExitCode());
                }
            }
        } finally {
            lock.unlock();
        }
    }

    // ---- what users do with a container that runs

    /** Stops the container as its configuration says, or as the user says. */
    public void stop(String signal, @Nullable Duration timeout) throws InterruptedException {
        if (!isRunning() && status() != ContainerStatus.RESTARTING) {
            throw EngineException.notModified("container " + id() + " is already stopped");
        }
        String requested = signal.isEmpty() ? record.getConfig().getStopSignal() : signal;
        stop(SignalNames.number(requested, SignalNames.TERM), timeout != null ? timeout : stopTimeout());
    }

    /** Returns how long the container may take to stop; negative for no limit. */
    public Duration stopTimeout() {
        Config config = record.getConfig();
        return config.hasStopTimeout() ? Duration.ofSeconds(config.getStopTimeout()) : STOP_TIMEOUT;
    }

    /** Stops the container with its stop signal, without counting that as a stop by its user. */
    void stopForShutdown(Duration timeout) throws InterruptedException {
        int signal = SignalNames.number(record.getConfig().getStopSignal(), SignalNames.TERM);
        Run current;
        boolean signalled = false;
        lock.lock();
        try {
            current = run;
            if (current == null) {
                return;
            }
            // Many programs take a second signal as the order to exit at once.
            if (!current.stopping && signal(current, signal)) {
                signalled = true;
                current.stopping = true;
                updateState(state -> state.setStoppedAtShutdown(true));
                if (health != null) {
                    health.stop();
                }
                thaw();
            }
        } finally {
            lock.unlock();
        }
        if (signalled) {
            awaitStop(current, signal, timeout);
        } else if (!awaitExit(current, timeout)) {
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

    /** @param gracePeriod until the container is killed; negative for ever */
    private void stop(int signal, Duration gracePeriod) throws InterruptedException {
        Run current;
        lock.lock();
        try {
            if (status() == ContainerStatus.REMOVING) {
                // Saving the record would bring it back.
                return;
            }
            updateState(state -> state.setStoppedByUser(true));
            if (status() == ContainerStatus.RESTARTING) {
                cancelRestart();
                updateState(state -> state.setStatus(ContainerStatus.EXITED).setSupposedToRun(false));
                nextExit().complete(record.getState().getExitCode());
                return;
            }
            current = run;
            if (current == null) {
                return;
            }
            if (!record.getState().getStoppedAtShutdown()) {
                signal(current, signal);
            }
            current.stopping = true;
            thaw();
        } finally {
            lock.unlock();
        }
        awaitStop(current, signal, gracePeriod);
    }

    /** Waits for a run that was sent its stop signal, and kills it after the timeout. */
    private void awaitStop(Run current, int signal, Duration gracePeriod) throws InterruptedException {
        emitEvent("kill", Map.of("signal", Integer.toString(signal)));
        if (signal == SignalNames.KILL || !awaitExit(current, gracePeriod)) {
            killAll(current);
            if (signal != SignalNames.KILL) {
                emitEvent("kill", Map.of("signal", Integer.toString(SignalNames.KILL)));
            }
            awaitKilled(current);
        }
        emitEvent("stop", Map.of());
    }

    private void awaitKilled(Run ending) throws InterruptedException {
        if (!awaitExit(ending, KILL_TIMEOUT)) {
            throw new EngineException(
                    EngineException.Kind.INTERNAL,
                    "container " + id() + " did not exit within " + KILL_TIMEOUT.toSeconds()
                            + " s of SIGKILL: one of its processes is blocked in the kernel");
        }
    }

    /** Kills every process of a run; under the lock, so that its end is not dealt with at the same time. */
    private void killAll(Run ending) {
        lock.lock();
        try {
            if (run != ending) {
                return;
            }
            String pids = record.getHostConfig().getPidMode();
            if (pids.equals("host") || pids.startsWith(HostConfigValidator.CONTAINER_MODE_PREFIX)) {
                tasks.kill(id(), "", SignalNames.KILL, true);
            } else {
                // The first process of a pid namespace takes all others along.
                signal(ending, SignalNames.KILL);
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Sends a signal to the first process. Called under the lock.
     *
     * @return false when it is over
     */
    private boolean signal(Run to, int signal) {
        if (to.process != null) {
            try {
                return to.process.signal(signal);
            } catch (IOException e) {
                LOG.debug(
                        "container {}: failed to signal by pidfd, using the runtime: {}",
                        record.getName(),
                        e.getMessage());
            }
        }
        return tasks.kill(id(), "", signal, false);
    }

    private static boolean awaitExit(Run ending, Duration timeout) throws InterruptedException {
        try {
            if (timeout.isNegative()) {
                ending.exit.get();
            } else {
                ending.exit.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
            }
            return true;
        } catch (TimeoutException e) {
            return false;
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Stops the container, if it runs, and starts it. */
    public void restart(String signal, @Nullable Duration timeout) throws InterruptedException {
        rejectIfShuttingDown();
        if (isRunning() || status() == ContainerStatus.RESTARTING) {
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
        Run current;
        lock.lock();
        try {
            requireRunning();
            if (isStopSignal(number)) {
                updateState(state -> state.setStoppedByUser(true));
            }
            current = run;
            if (current == null || (!signal(current, number) && number != SignalNames.KILL)) {
                throw notRunningFailure();
            }
            if (number == SignalNames.KILL) {
                thaw();
            }
        } finally {
            lock.unlock();
        }
        emitEvent("kill", Map.of("signal", Integer.toString(number)));
        if (number == SignalNames.KILL) {
            awaitKilled(current);
        }
    }

    /** As Docker has it, any signal stops a container that names none of its own: no restart follows. */
    private boolean isStopSignal(int signal) {
        String own = record.getConfig().getStopSignal();
        return signal == SignalNames.KILL || own.isEmpty() || signal == SignalNames.number(own, SignalNames.TERM);
    }

    /** Lets a paused container take the signal it was sent; the runtime may have done so itself. */
    private void thaw() {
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

    /** Returns whether the first process is over, of which the record may not tell yet. */
    private boolean hasExited() {
        return tasks.get(id(), "")
                .filter(process -> process.getStatus() != io.skep.containerd.tasktypes.Status.STOPPED)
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

    public void pause() {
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
            updateState(state -> state.setStatus(ContainerStatus.PAUSED));
        } finally {
            lock.unlock();
        }
        emitEvent("pause", Map.of());
    }

    public void unpause() {
        lock.lock();
        try {
            if (status() != ContainerStatus.PAUSED) {
                // No conflict to Docker, and its clients go by that.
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
    public PauseHandle pauseForCommit(boolean wanted) {
        if (!wanted || status() != ContainerStatus.RUNNING) {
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
        String before;
        lock.lock();
        try {
            before = record.getName();
            save(record.toBuilder().setName(name).build());
            context.networking().renamed(record);
        } finally {
            lock.unlock();
        }
        emitEvent("rename", Map.of("oldName", "/" + before));
    }

    /** Changes what the container may use, at once if it runs. */
    public void update(Resources requested, @Nullable RestartPolicy policy) {
        Resources resources = context.host().controllers().supportedLimits(requested, discarded -> {});
        HostConfigValidator.check(resources, context.host().unifiedCgroups());
        lock.lock();
        try {
            if (isRunning()) {
                tasks.update(
                        id(),
                        OciSpecification.resources(resources, context.host().unifiedCgroups()));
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
     * Returns what completes with the exit code when the condition holds.
     *
     * @param condition not-running, next-exit or removed
     */
    public CompletableFuture<Integer> waitFor(String condition) {
        lock.lock();
        try {
            return switch (condition) {
                case "", "not-running" ->
                    // With a restart policy, too, each end is one.
                    isRunning() || status() == ContainerStatus.RESTARTING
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

    /** Returns the folders that its files are in, under Docker's names; none when the snapshotter makes no overlay. */
    public Map<String, String> layerDirectories() {
        Map<String, String> folders = new TreeMap<>();
        try {
            for (Mount mount : context.layers().mounts(id())) {
                for (String option : mount.getOptionsList()) {
                    int equals = option.indexOf('=');
                    String name = LAYER_DIRECTORIES.get(equals < 0 ? option : option.substring(0, equals));
                    if (name != null) {
                        folders.put(name, option.substring(equals + 1));
                    }
                }
            }
        } catch (EngineException e) {
            LOG.debug("container {}: failed to read layer directories: {}", id(), e.text());
        }
        int pid = record.getState().getPid();
        if (!folders.isEmpty() && pid != 0) {
            folders.put("MergedDir", "/proc/" + pid + "/root");
        }
        return folders;
    }

    /** Returns how much the container takes on the disk; it is counted anew each time. */
    public Size size() {
        long own = context.layers().usageBytes(id());
        long all = own;
        String below = context.layers().parent(id());
        while (!below.isEmpty()) {
            all += context.layers().usageBytes(below);
            below = context.layers().parent(below);
        }
        return new Size(own, all);
    }

    // ---- attached clients

    /** A client attached to the streams of the current run or, if there is none, of the next run. */
    public final class Attachment implements AutoCloseable {
        private final ProcessOutput.Listener listener;
        private final CompletableFuture<@Nullable Run> joined = new CompletableFuture<>();
        private @Nullable AutoCloseable listening;
        private boolean closed;

        private Attachment(ProcessOutput.Listener listener) {
            this.listener = listener;
        }

        private synchronized void join(Run next) {
            if (!closed) {
                listening = next.output.listen(listener);
                joined.complete(next);
            }
        }

        /**
         * Feeds the container; waits until it runs.
         *
         * @return false when it does not read any more
         */
        public boolean writeInput(byte[] bytes, int offset, int length) throws IOException, InterruptedException {
            Pipes.PipeWriter input = input();
            return input != null && input.write(bytes, offset, length);
        }

        private Pipes.@Nullable PipeWriter input() throws InterruptedException {
            try {
                Run fed = joined.get();
                return fed == null ? null : fed.input.get();
            } catch (ExecutionException e) {
                throw new IllegalStateException(e);
            }
        }

        /** Signals EOF from the client. With StdinOnce, this closes the container's stdin. */
        public void closeInput() throws InterruptedException {
            Pipes.PipeWriter input = record.getConfig().getStdinOnce() ? input() : null;
            if (input != null) {
                input.close();
                tasks.closeInput(id(), "");
            }
        }

        /** The client left by its detach keys. */
        public void detached() {
            emitEvent("detach", Map.of());
        }

        /** Detaches the client and unblocks a write that is waiting for the container to start. */
        @Override
        public void close() throws Exception {
            AutoCloseable open;
            synchronized (this) {
                closed = true;
                open = listening;
            }
            lock.lock();
            try {
                waiting.remove(this);
            } finally {
                lock.unlock();
            }
            joined.complete(null);
            if (open != null) {
                open.close();
            }
        }
    }

    /** Attaches a client to the streams of the current run, or else the next one, until it exits. */
    public Attachment attach(ProcessOutput.Listener listener) {
        Attachment attachment = new Attachment(listener);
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
            Run current = run;
            if (current == null) {
                waiting.add(attachment);
            } else {
                attachment.join(current);
            }
        } finally {
            lock.unlock();
        }
        emitEvent("attach", Map.of());
        return attachment;
    }

    // ---- files, processes and statistics

    /** Returns the files, to be copied out and in. */
    public ContainerFiles files() {
        return new ContainerFiles(context, this);
    }

    /**
     * Does something with the files; a container that does not run is not started meanwhile.
     *
     * @param withVolumes whether those of a container that does not run have their volumes in their places
     */
    <T> T withRootFileSystem(boolean readOnly, boolean withVolumes, ContainerFiles.RootAction<T> work)
            throws IOException {
        while (true) {
            Run current;
            lock.lock();
            try {
                if (!isRunning()) {
                    try (MountedRoot mounted = context.mounts()
                            .open(record, context.layers().verifiedMounts(id()), readOnly, withVolumes)) {
                        return work.apply(mounted.root());
                    }
                }
                current = run;
            } finally {
                lock.unlock();
            }
            Optional<ConfinedRoot> running = runningRoot();
            if (running.isPresent()) {
                try (ConfinedRoot root = running.get()) {
                    return work.apply(root);
                }
            }
            awaitRecorded(current);
        }
    }

    /** Returns the files as the first process sees them, or nothing when it is over. */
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
        // Had it ended before, its pid could have been that of another.
        if (hasExited()) {
            root.close();
            return Optional.empty();
        }
        return Optional.of(root);
    }

    private void awaitRecorded(@Nullable Run ending) throws IOException {
        try {
            if (ending == null || !awaitExit(ending, KILL_TIMEOUT)) {
                throw EngineException.conflict("container " + id() + " is exiting");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("the engine is stopping", e);
        }
    }

    /**
     * Returns the processes.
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
     * Returns what the container uses now; one that does not run uses nothing.
     *
     * @param before the last sample, or null
     */
    public ContainerStats statistics(@Nullable ContainerStats before) {
        return ContainerStatsCollector.sample(record, before, context.clock().instant());
    }

    // ---- exec

    /** Throws if the container's state does not allow an exec process. */
    void requireExecAllowed() {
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
        String now;
        lock.lock();
        try {
            HealthRecord before = record.getState().getHealth();
            HealthRecord after = change.apply(before);
            now = before.getStatus().equals(after.getStatus()) ? "" : after.getStatus();
            ContainerRecord changed = record.toBuilder()
                    .setState(record.getState().toBuilder().setHealth(after))
                    .build();
            if (now.isEmpty()) {
                record = changed;
            } else {
                save(changed);
            }
        } finally {
            lock.unlock();
        }
        if (!now.isEmpty()) {
            emitEvent("health_status: " + now, Map.of());
        }
    }

    /** Returns the OCI process spec for an exec process. */
    Any execProcessSpec(ExecConfig requested) {
        Config.Builder config = processConfig().toBuilder()
                .clearEntrypoint()
                .clearCmd()
                .addAllCmd(requested.getCmdList())
                .setTty(requested.getTty())
                .addAllEnv(requested.getEnvList());
        if (!requested.getWorkingDir().isEmpty()) {
            config.setWorkingDir(requested.getWorkingDir());
        }
        String user = requested.getUser().isEmpty() ? record.getConfig().getUser() : requested.getUser();
        RuntimeEnvironment surroundings =
                runtimeEnvironment(user, "", List.of(), context.layers().mounts(id()));
        return OciSpecification.process(
                config.build(), record.getHostConfig(), surroundings, requested.getPrivileged());
    }

    // ---- after a restart of the engine

    /** Finds out what became of a container that was supposed to run, and goes on with it. */
    void recover() {
        lock.lock();
        try {
            if (status() == ContainerStatus.REMOVING) {
                updateState(state -> state.setStatus(ContainerStatus.DEAD));
            }
            if (!record.getState().getSupposedToRun()) {
                recoverExited();
                return;
            }
            Optional<Process> known = tasks.get(id(), "");
            if (known.isPresent()) {
                adopt(known.get().getStatus() == io.skep.containerd.tasktypes.Status.STOPPED);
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

    /** @param ended whether it ended while no engine was there */
    private void adopt(boolean ended) throws IOException {
        Config config = record.getConfig();
        Streams streams = Streams.of(pipeDirectory(), config.getOpenStdin(), config.getTty());
        Run newRun = openRun(streams);
        if (ended) {
            // A FIFO opened after its last writer closed it reports no EOF until another writer closes it.
            for (String pipe : List.of(streams.stdout(), streams.stderr())) {
                if (!pipe.isEmpty()) {
                    Files.newOutputStream(Path.of(pipe), StandardOpenOption.WRITE)
                            .close();
                }
            }
        }
        log.containerStarted(record);
        try {
            openInput(newRun, streams, Duration.ZERO);
        } catch (LinuxException e) {
            newRun.input.complete(null);
            LOG.debug("container {}: stdin is closed", record.getName());
        }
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

    /**
     * Nothing runs any more: the engine died while it dealt with the end, which is written down then, or the machine
     * was off, or somebody ended the container behind the engine's back.
     */
    private void handleLostTask() {
        lock.lock();
        try {
            releaseHostResources();
            ContainerState before = record.getState();
            boolean known = before.getEndKnown();
            int code = known ? before.getExitCode() : UNKNOWN_CODE;
            Instant at =
                    known ? Times.of(before.getFinishedAt()) : context.clock().instant();
            updateState(state -> state.setStatus(ContainerStatus.EXITED)
                    .setSupposedToRun(false)
                    .setPid(0)
                    .setExitCode(code)
                    .setFinishedAt(Times.of(at)));
            scheduleCleanupRetry();
            // To on-failure, a run that the shutdown cut short has failed, even with exit code 0.
            if (mustRestart(before.getStoppedAtShutdown() ? UNKNOWN_CODE : code)) {
                restartImmediately();
            } else {
                recoverExited();
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * A container that does not run when the engine starts: one that is always to run does so again, also when a user
     * had stopped it, and one that is to be removed after its end is.
     */
    private void recoverExited() {
        HostConfig host = record.getHostConfig();
        if (host.getRestartPolicy().getName().equals("always")
                && status() == ContainerStatus.EXITED
                && record.getState().hasStartedAt()) {
            restartImmediately();
        } else if (host.getAutoRemove()) {
            context.executor().execute(this::autoRemove);
        }
    }

    private void restartImmediately() {
        updateState(state -> state.setStatus(ContainerStatus.RESTARTING)
                .setSupposedToRun(true)
                .setStoppedByUser(false));
        restart =
                context.timer().schedule(() -> context.executor().execute(this::restartNow), 0, TimeUnit.MILLISECONDS);
    }

    // ---- networks

    /** Releases the container's endpoints and keeps their requested settings. */
    private void leaveNetworks() {
        context.networking().detach(record);
        clearEndpointState();
    }

    private void clearEndpointState() {
        ContainerRecord.Builder left = record.toBuilder().clearPorts().clearSandboxKey();
        record.getEndpointsMap()
                .forEach((network, settings) ->
                        left.putEndpoints(network, context.networking().requestedSettings(settings)));
        record = left.build();
    }

    /** Puts the container in one more network, at once if it runs. */
    public void connect(String network, EndpointSettings requested) {
        lock.lock();
        try {
            rejectIfRemoving();
            Map.Entry<String, EndpointSettings> place = context.networking().connect(record, network, requested);
            save(record.toBuilder()
                    .putEndpoints(place.getKey(), place.getValue())
                    .clearPorts()
                    .putAllPorts(context.networking().ports(id()))
                    .build());
        } finally {
            lock.unlock();
        }
    }

    /** Takes the container out of a network, at once if it runs. */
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
            List<String> left = host.getLinksList().stream()
                    .filter(link -> !link.endsWith("/" + alias))
                    .toList();
            if (left.size() == host.getLinksCount()) {
                throw EngineException.notFound("No such container: " + record.getName() + "/" + alias);
            }
            save(record.toBuilder()
                    .setHostConfig(host.toBuilder().clearLinks().addAllLinks(left))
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
            context.records().save(changed);
        } catch (IOException e) {
            // The state in memory stays true; should the engine die now, the next one asks containerd.
            LOG.error("container {}: failed to save record: {}", changed.getName(), e.getMessage());
        }
        record = changed;
    }

    public boolean isBuildStep() {
        // Anybody can set the label, but only a step has no image.
        return record.getImageId().isEmpty() && record.getConfig().containsLabels(BUILD_LABEL);
    }

    @Override
    public void emitEvent(String action, Map<String, String> more) {
        if (isBuildStep()) {
            return;
        }
        Map<String, String> attributes = new HashMap<>(record.getConfig().getLabelsMap());
        attributes.put("image", record.getConfig().getImage());
        attributes.put("name", record.getName());
        attributes.putAll(more);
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
