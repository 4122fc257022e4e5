package io.skep.engine;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import com.google.protobuf.FieldMask;
import io.grpc.StatusRuntimeException;
import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.Mounted;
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
import io.skep.engine.file.ContainerUser;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.file.Root;
import io.skep.engine.file.RootFiles;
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
import io.skep.engine.runtime.HostConfigRules;
import io.skep.engine.runtime.OciSpecification;
import io.skep.engine.runtime.OciSpecification.Surroundings;
import io.skep.engine.runtime.SecurityOptions;
import io.skep.engine.runtime.SharedMemory;
import io.skep.image.ImageOrigin;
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
public final class Container implements ImageOrigin {
    /** Marks the container of a build step. */
    static final String BUILD_LABEL = "io.skep.build";

    private static final Logger LOG = LoggerFactory.getLogger(Container.class);
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration KILL_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(3);
    static final Duration INPUT_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration RESTART_PAUSE_MIN = Duration.ofMillis(100);
    private static final Duration RESTART_PAUSE_MAX = Duration.ofMinutes(1);
    private static final Duration STEADY_RUN = Duration.ofSeconds(10);
    private static final Map<String, String> LAYER_FOLDERS =
            Map.of("lowerdir", "LowerDir", "upperdir", "UpperDir", "workdir", "WorkDir");
    private static final int NOT_FOUND_CODE = 127;
    private static final int NOT_EXECUTABLE_CODE = 126;
    private static final int START_FAILED_CODE = 128;
    private static final int UNKNOWN_CODE = 255;

    /** One run of the container. */
    private static final class Run {
        final Output output;
        final CompletableFuture<Exit> exit = new CompletableFuture<>();
        final List<AutoCloseable> pipes = new ArrayList<>();
        /** Null inside for a container without input. */
        final CompletableFuture<Pipes.@Nullable Writing> input = new CompletableFuture<>();
        /** Null when signals go through the runtime, as for a run that was taken over. */
        @Nullable
        ProcessDescriptor process;

        /** Whether the stop signal was sent. */
        boolean stopping;

        Run(Output output) {
            this.output = output;
        }
    }

    private final ContainerParts parts;
    private final ContainerdTasks tasks;
    private final ContainerLog log;
    private final Consumer<Container> whenGone;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile ContainerRecord record;
    private volatile @Nullable Run run;
    private Duration restartPause = RESTART_PAUSE_MIN;
    private @Nullable Future<?> restart;
    /** Set during a restart by a user, so that observers such as a task do not see the container as exited. */
    private boolean restartedByUser;

    /** Variables of the next runs that no record holds. */
    private volatile @Nullable SecretVariables secrets;

    private @Nullable HealthMonitor health;
    private final List<Attachment> waiting = new ArrayList<>();
    private final Leftovers leftovers = new Leftovers();
    private CompletableFuture<Integer> nextExit = new CompletableFuture<>();
    private final CompletableFuture<Integer> firstEnd = new CompletableFuture<>();
    private final CompletableFuture<Integer> removed = new CompletableFuture<>();

    /** @param whenGone called once, when nothing is left of the container */
    Container(ContainerParts parts, ContainerRecord record, ContainerLog log, Consumer<Container> whenGone) {
        this.parts = parts;
        this.tasks = new ContainerdTasks(parts.containerd(), parts.runtimes().patience());
        this.record = record;
        this.log = log;
        this.whenGone = whenGone;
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
    public Config configWith(Config asked) {
        Config own = record.getConfig();
        Config.Builder merged = ContainerDefaults.config(asked, own).toBuilder();
        if (asked.getOnBuildCount() == 0) {
            merged.addAllOnBuild(own.getOnBuildList());
        }
        if (!asked.hasStopTimeout() && own.hasStopTimeout()) {
            merged.setStopTimeout(own.getStopTimeout());
        }
        return merged.build();
    }

    public ContainerLog log() {
        return log;
    }

    /** Completes with the first run's exit code once its files no longer change, before networks are released. */
    CompletableFuture<Integer> firstEnd() {
        return firstEnd;
    }

    /** Sets environment variables for later runs that are neither persisted nor shown. */
    void tellSecretly(SecretVariables variables) {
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
        ContainerRecord made = record;
        try {
            parts.containerd()
                    .containers()
                    .create(CreateContainerRequest.newBuilder()
                            .setContainer(io.skep.containerd.containers.Container.newBuilder()
                                    .setId(made.getId())
                                    .setImage(made.getConfig().getImage())
                                    .setRuntime(parts.runtimes()
                                            .of(made.getHostConfig().getRuntime()))
                                    .setSnapshotter(made.getSnapshotter())
                                    // Named before it is made, so that the collector finds it in use at once.
                                    .setSnapshotKey(made.getId())
                                    .setSpec(Any.newBuilder()
                                            .setTypeUrl("types.containerd.io/opencontainers/runtime-spec/1/Spec")
                                            .setValue(ByteString.copyFromUtf8("{}"))))
                            .build());
            // What a step of a build writes becomes the next layer as it is.
            List<Mount> rootfs = isOfBuild()
                    ? parts.layers().prepare(id(), image.chainId())
                    : new CommonLayer(parts.containerd(), parts.layers()).prepare(id(), image.chainId());
            parts.mounts().populate(made, rootfs);
            parts.folder().save(made);
        } catch (StatusRuntimeException e) {
            forgetInContainerd();
            throw EngineException.internal(
                    "failed to create container file system: " + e.getStatus().getDescription(), e);
        } catch (IOException | RuntimeException e) {
            forgetInContainerd();
            throw e;
        }
        tell("create", Map.of());
    }

    private void forgetInContainerd() {
        parts.layers().discard(id());
        DeleteContainerRequest request =
                DeleteContainerRequest.newBuilder().setId(id()).build();
        var _ = Containerd.found(() -> parts.containerd().containers().delete(request));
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
                            + "\": container is " + word(status())
                            + (status() == ContainerStatus.PAUSED
                                    ? " and must be unpaused first"
                                    : ": stop the container before removing or force remove"));
                }
            }
        } finally {
            lock.unlock();
        }
        if (isRunning() || status() == ContainerStatus.RESTARTING) {
            stop(Signals.KILL, Duration.ZERO);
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
        whenGone.accept(this);
        tell("destroy", Map.of());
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
                change(state -> state.setStatus(ContainerStatus.REMOVING).setSupposedToRun(false));
                leftovers.again();
                leaveNetworks();
                parts.mounts().release(record, volumes);
                // The log first: it may be what has filled the disk, and containerd needs room.
                log.close();
                parts.folder().deleteAllButRecord(id());
                forgetInContainerd();
                parts.folder().delete(id());
            } catch (IOException | RuntimeException e) {
                change(state -> state.setStatus(ContainerStatus.DEAD).setError(String.valueOf(e.getMessage())));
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
                    refuseIfShuttingDown();
                    cancelRestart();
                    restartPause = RESTART_PAUSE_MIN;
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
                parts.executor().execute(this::removeByItself);
            }
            throw failure;
        }
    }

    private void removeByItself() {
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
        change(state -> state.setSupposedToRun(true).clearStoppedAtShutdown());
        Run made = null;
        leftovers.again();
        leftovers.forget();
        try {
            Networking.Attached network = parts.networking().attach(record);
            record = record.toBuilder()
                    .clearEndpoints()
                    .putAllEndpoints(network.endpoints())
                    .putAllPorts(network.ports())
                    .setSandboxKey(network.namespace())
                    .clearLinkEnvironment()
                    .addAllLinkEnvironment(network.environment())
                    .build();
            List<Mounted> mounts = new ArrayList<>(SharedMemory.activate(sharedMemory(), record));
            mounts.addAll(parts.mounts().activate(record));
            // After what the user mounts, which may be all of /etc; but a hosts of the user's own stays.
            network.files().stream()
                    // To a build it is a file like any other.
                    .filter(file -> !isOfBuild() || !file.destination().equals("/etc/hostname"))
                    .filter(file ->
                            mounts.stream().noneMatch(each -> each.destination().equals(file.destination())))
                    .toList()
                    .forEach(mounts::add);
            List<Mount> rootfs = parts.layers().verifiedMounts(id());
            Surroundings surroundings = surroundings(record.getConfig().getUser(), network.namespace(), mounts, rootfs);
            AppArmor.OF_HOST.require(SecurityOptions.of(record.getHostConfig()).apparmor());
            updateSpecification(surroundings);
            Streams streams = openStreams();
            made = openRun(streams);
            for (Attachment attachment : waiting) {
                attachment.join(made);
            }
            waiting.clear();
            log.begun(record);
            int pid = tasks.create(id(), rootfs, streams, taskOptions(surroundings));
            made.process = ProcessDescriptor.of(pid, id());
            openInput(made, streams, INPUT_TIMEOUT);
            int started = tasks.start(id(), "");
            Instant now = parts.clock().instant();
            change(state -> state.setStatus(ContainerStatus.RUNNING)
                    .setPid(started == 0 ? pid : started)
                    .setExitCode(0)
                    .setError("")
                    .setOomKilled(false)
                    .clearEndKnown()
                    .setStartedAt(Times.of(now)));
            run = made;
            awaitEnd(made);
            health = HealthMonitor.of(parts, this);
            if (health != null) {
                change(state -> state.setHealth(HealthMonitor.begun(state.getHealth())));
                health.start();
            }
        } catch (IOException | RuntimeException e) {
            EngineException failure = startFailure(e);
            int code = startFailureCode(failure.text());
            if (made != null) {
                letGo(made);
            }
            takeBackTask();
            parts.mounts().deactivate(record);
            SharedMemory.deactivate(sharedMemory(), record);
            leaveNetworks();
            log.ended();
            change(state -> state.setStatus(before)
                    .setSupposedToRun(false)
                    .setPid(0)
                    .setExitCode(code)
                    .setError(failure.text()));
            throw failure;
        }
        tell("start", Map.of());
    }

    /**
     * Kills and deletes the task of a failed start. A failure here is logged and does not stop the remaining cleanup.
     */
    private void takeBackTask() {
        try {
            tasks.kill(id(), "", Signals.KILL, true);
            tasks.delete(id());
        } catch (EngineException e) {
            LOG.warn("container {}: failed to clean up after a failed start: {}", record.getName(), e.getMessage());
        }
        try {
            RuntimeLeftovers.kill(id());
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
        if (namesNoProgram(text)) {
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
    static boolean namesNoProgram(String failure) {
        String lower = failure.toLowerCase(Locale.ROOT);
        return lower.contains("not found in $path") || lower.contains("no such file or directory");
    }

    private Surroundings surroundings(String user, String networkNamespace, List<Mounted> mounts, List<Mount> rootfs) {
        HostConfig host = record.getHostConfig();
        ContainerUser found = ContainerUser.find(user, host.getGroupAddList(), new RootFiles(rootfs));
        return new Surroundings(
                id(),
                found.uid(),
                found.gid(),
                found.groups(),
                networkNamespace,
                cgroupPath(),
                parts.host().unifiedCgroups(),
                mounts,
                parts.host().capabilities(),
                joined(host),
                Devices.of(host),
                host.getInit() ? parts.host().requireInit() : "");
    }

    private String cgroupPath() {
        String parent = record.getHostConfig().getResources().getCgroupParent();
        String group = (parent.isEmpty() ? parts.cgroupParent() : parent) + "/" + id();
        return group.startsWith("/") ? group : "/" + group;
    }

    /** Returns the namespaces of other containers that this one joins. */
    private Map<String, String> joined(HostConfig host) {
        Map<String, String> joined = new HashMap<>();
        Map.of("pid", host.getPidMode(), "ipc", host.getIpcMode()).forEach((kind, mode) -> {
            if (mode.startsWith(HostConfigRules.JOINED)) {
                String other = mode.substring(HostConfigRules.JOINED.length());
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
    private Config ofProcesses() {
        Config config = record.getConfig();
        return config.toBuilder()
                .clearEnv()
                .addAllEnv(record.getLinkEnvironmentList())
                .addAllEnv(config.getEnvList())
                .build();
    }

    private @Nullable Any taskOptions(Surroundings surroundings) throws IOException {
        SecretVariables told = secrets;
        return told == null
                ? null
                : told.prepare(ofProcesses(), record.getHostConfig(), surroundings, parts.runtimes());
    }

    private void updateSpecification(Surroundings surroundings) {
        parts.containerd()
                .containers()
                .update(UpdateContainerRequest.newBuilder()
                        .setContainer(io.skep.containerd.containers.Container.newBuilder()
                                .setId(id())
                                .setSpec(OciSpecification.of(ofProcesses(), withSupportedLimits(), surroundings)))
                        .setUpdateMask(FieldMask.newBuilder().addPaths("spec"))
                        .build());
    }

    /** The host may have booted with fewer cgroup controllers since the creation. The record keeps the limits. */
    private HostConfig withSupportedLimits() {
        HostConfig host = record.getHostConfig();
        List<String> discarded = new ArrayList<>();
        Resources supported = parts.host().controllers().possible(host.getResources(), discarded::add);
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
        return parts.pipeFolder().resolveSibling("shm");
    }

    private Path pipeFolder() {
        return parts.pipeFolder().resolve(id());
    }

    private Streams openStreams() throws IOException {
        Config config = record.getConfig();
        Path folder = pipeFolder();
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
        Run made = new Run(new Output(record.getName(), log, streams.terminal() ? 1 : 2, parts.clock()));
        try {
            made.pipes.add(parts.pipes().read(Path.of(streams.stdout()), made.output.sink(OutputStreamKind.STDOUT)));
            if (!streams.terminal()) {
                made.pipes.add(
                        parts.pipes().read(Path.of(streams.stderr()), made.output.sink(OutputStreamKind.STDERR)));
            }
        } catch (IOException e) {
            letGo(made);
            throw e;
        }
        return made;
    }

    /** Opens the input once the shim reads it: before that nobody is at the other end. */
    private void openInput(Run made, Streams streams, Duration patience) throws IOException {
        if (streams.stdin().isEmpty()) {
            made.input.complete(null);
            return;
        }
        try {
            made.input.complete(parts.pipes().write(Path.of(streams.stdin()), patience));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("the engine is stopping", e);
        }
    }

    /** Closes the pidfd and the pipes of a run. */
    private void letGo(Run made) {
        try {
            if (made.process != null) {
                made.process.close();
                made.process = null;
            }
            for (AutoCloseable pipe : made.pipes) {
                pipe.close();
            }
            made.input.complete(null);
            Pipes.Writing input = made.input.getNow(null);
            if (input != null) {
                input.close();
            }
            AtomicFiles.deleteTree(pipeFolder());
        } catch (Exception e) {
            LOG.warn("container {}: failed to close pipes: {}", record.getName(), e.getMessage());
        }
    }

    // ---- end

    private void awaitEnd(Run ending) {
        parts.executor().execute(() -> {
            try {
                ended(ending, tasks.await(id(), ""));
            } catch (InterruptedException e) {
                LOG.debug("container {}: exit handling deferred to the next engine start", record.getName());
            } catch (RuntimeException e) {
                LOG.error("container {}: failed to handle exit", record.getName(), e);
            }
        });
    }

    /** Records how a run ended, whatever goes wrong with what it leaves, and does what follows from it. */
    private void ended(Run ending, Exit exit) throws InterruptedException {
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
            outOfMemory = ContainerStatistics.ranOutOfMemory(cgroupPath());
            Instant at = exit.at().equals(Instant.EPOCH) ? parts.clock().instant() : exit.at();
            // Written down before containerd forgets it: an engine that dies in between leaves it to the next one.
            change(state -> state.setExitCode(exit.code())
                    .setOomKilled(outOfMemory)
                    .setFinishedAt(Times.of(at))
                    .setEndKnown(true));
            takeBack("containerd task", () -> tasks.delete(id()));
            letGo(ending);
            firstEnd.complete(exit.code());
            takeBack("log", log::ended);
            takeBackPlaces();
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
            change(state -> state.setStatus(again ? ContainerStatus.RESTARTING : ContainerStatus.EXITED)
                    .setSupposedToRun(again || atShutdown)
                    .setPid(0)
                    .setRestartCount(state.getRestartCount() + (byPolicy ? 1 : 0)));
            if (byPolicy) {
                restartPause = lasted.compareTo(STEADY_RUN) >= 0 ? RESTART_PAUSE_MIN : restartPause;
                restartLater();
            }
            takeBackLater();
            awaited = nextExit();
        } finally {
            lock.unlock();
        }
        try {
            if (outOfMemory) {
                tell("oom", Map.of());
            }
            tell("die", Map.of("exitCode", Integer.toString(exit.code())));
        } finally {
            ending.exit.complete(exit);
            awaited.complete(exit.code());
        }
        if (remove) {
            removeByItself();
        }
    }

    /** Returns the future of the exit being handled and replaces it, so that later callers wait for the next exit. */
    private CompletableFuture<Integer> nextExit() {
        CompletableFuture<Integer> awaited = nextExit;
        nextExit = new CompletableFuture<>();
        return awaited;
    }

    private void takeBack(String what, Leftovers.Step step) {
        leftovers.take(what + " of container " + record.getName(), step);
    }

    /** Releases the mounts, shared memory and network endpoints of a run. */
    private void takeBackPlaces() {
        takeBack("mounts", () -> parts.mounts().deactivate(record));
        takeBack("shared memory", () -> SharedMemory.deactivate(sharedMemory(), record));
        takeBack("network endpoints", () -> parts.networking().detach(record));
        forgetPlaces();
    }

    private void takeBackLater() {
        if (!leftovers.isEmpty()) {
            var _ = parts.timer()
                    .schedule(
                            () -> parts.executor().execute(this::takeBackAgain),
                            leftovers.nextPause().toMillis(),
                            TimeUnit.MILLISECONDS);
        }
    }

    private void takeBackAgain() {
        lock.lock();
        try {
            leftovers.again();
            takeBackLater();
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

    private void restartLater() {
        Duration pause = restartPause;
        restartPause =
                pause.multipliedBy(2).compareTo(RESTART_PAUSE_MAX) < 0 ? pause.multipliedBy(2) : RESTART_PAUSE_MAX;
        restart = parts.timer()
                .schedule(() -> parts.executor().execute(this::restartNow), pause.toMillis(), TimeUnit.MILLISECONDS);
    }

    private void restartNow() {
        lock.lock();
        try {
            if (status() != ContainerStatus.RESTARTING || parts.shuttingDown().get()) {
                return;
            }
            try {
                launch();
            } catch (EngineException e) {
                LOG.warn("container {}: failed to restart: {}", record.getName(), e.text());
                if (mustRestart(record.getState().getExitCode())) {
                    change(state -> state.setStatus(ContainerStatus.RESTARTING)
                            .setSupposedToRun(true)
                            .setRestartCount(state.getRestartCount() + 1));
                    restartLater();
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
        String asked = signal.isEmpty() ? record.getConfig().getStopSignal() : signal;
        stop(Signals.number(asked, Signals.TERM), timeout != null ? timeout : stopTimeout());
    }

    /** Returns how long the container may take to stop; negative for no limit. */
    public Duration stopTimeout() {
        Config config = record.getConfig();
        return config.hasStopTimeout() ? Duration.ofSeconds(config.getStopTimeout()) : STOP_TIMEOUT;
    }

    /** Stops the container with its stop signal, without counting that as a stop by its user. */
    void stopForShutdown(Duration timeout) throws InterruptedException {
        int signal = Signals.number(record.getConfig().getStopSignal(), Signals.TERM);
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
                change(state -> state.setStoppedAtShutdown(true));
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

    private void refuseIfShuttingDown() {
        if (parts.shuttingDown().get()) {
            throw new EngineException(
                    EngineException.Kind.UNAVAILABLE, "cannot start container " + id() + ": the host is shutting down");
        }
    }

    /** @param patience until the container is killed; negative for ever */
    private void stop(int signal, Duration patience) throws InterruptedException {
        Run current;
        lock.lock();
        try {
            if (status() == ContainerStatus.REMOVING) {
                // Saving the record would bring it back.
                return;
            }
            change(state -> state.setStoppedByUser(true));
            if (status() == ContainerStatus.RESTARTING) {
                cancelRestart();
                change(state -> state.setStatus(ContainerStatus.EXITED).setSupposedToRun(false));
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
        awaitStop(current, signal, patience);
    }

    /** Waits for a run that was sent its stop signal, and kills it after the timeout. */
    private void awaitStop(Run current, int signal, Duration patience) throws InterruptedException {
        tell("kill", Map.of("signal", Integer.toString(signal)));
        if (signal == Signals.KILL || !awaitExit(current, patience)) {
            killAll(current);
            if (signal != Signals.KILL) {
                tell("kill", Map.of("signal", Integer.toString(Signals.KILL)));
            }
            awaitKilled(current);
        }
        tell("stop", Map.of());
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
            if (pids.equals("host") || pids.startsWith(HostConfigRules.JOINED)) {
                tasks.kill(id(), "", Signals.KILL, true);
            } else {
                // The first process of a pid namespace takes all others along.
                signal(ending, Signals.KILL);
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
        refuseIfShuttingDown();
        if (isRunning() || status() == ContainerStatus.RESTARTING) {
            setRestartedByUser(true);
            try {
                stop(signal, timeout);
            } finally {
                setRestartedByUser(false);
            }
        }
        start();
        tell("restart", Map.of());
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
        int number = Signals.number(signal, Signals.KILL);
        Run current;
        lock.lock();
        try {
            requireRunning();
            if (stops(number)) {
                change(state -> state.setStoppedByUser(true));
            }
            current = run;
            if (current == null || (!signal(current, number) && number != Signals.KILL)) {
                throw notRunningFailure();
            }
            if (number == Signals.KILL) {
                thaw();
            }
        } finally {
            lock.unlock();
        }
        tell("kill", Map.of("signal", Integer.toString(number)));
        if (number == Signals.KILL) {
            awaitKilled(current);
        }
    }

    /** As Docker has it, any signal stops a container that names none of its own: no restart follows. */
    private boolean stops(int signal) {
        String own = record.getConfig().getStopSignal();
        return signal == Signals.KILL || own.isEmpty() || signal == Signals.number(own, Signals.TERM);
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
    private boolean isOver() {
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
                throw isOver() ? notRunningFailure() : e;
            }
            change(state -> state.setStatus(ContainerStatus.PAUSED));
        } finally {
            lock.unlock();
        }
        tell("pause", Map.of());
    }

    public void unpause() {
        lock.lock();
        try {
            if (status() != ContainerStatus.PAUSED) {
                // No conflict to Docker, and its clients go by that.
                throw new EngineException(EngineException.Kind.INTERNAL, "Container " + id() + " is not paused");
            }
            tasks.resume(id());
            change(state -> state.setStatus(ContainerStatus.RUNNING));
        } finally {
            lock.unlock();
        }
        tell("unpause", Map.of());
    }

    @Override
    public Stillness still(boolean wanted) {
        if (!wanted || status() != ContainerStatus.RUNNING) {
            return () -> {};
        }
        try {
            pause();
        } catch (EngineException e) {
            if (isOver()) {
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
            parts.networking().renamed(record);
        } finally {
            lock.unlock();
        }
        tell("rename", Map.of("oldName", "/" + before));
    }

    /** Changes what the container may use, at once if it runs. */
    public void update(Resources asked, @Nullable RestartPolicy policy) {
        Resources resources = parts.host().controllers().possible(asked, discarded -> {});
        HostConfigRules.check(resources, parts.host().unifiedCgroups());
        lock.lock();
        try {
            if (isRunning()) {
                tasks.update(
                        id(), OciSpecification.resources(resources, parts.host().unifiedCgroups()));
            }
            HostConfig.Builder host = record.getHostConfig().toBuilder().setResources(resources);
            if (policy != null) {
                host.setRestartPolicy(policy);
            }
            save(record.toBuilder().setHostConfig(host).build());
        } finally {
            lock.unlock();
        }
        tell("update", Map.of());
    }

    public void resize(int height, int width) {
        requireRunning();
        tasks.resize(id(), "", width, height);
        tell("resize", Map.of("height", Integer.toString(height), "width", Integer.toString(width)));
    }

    /**
     * Returns what completes with the exit code when the condition holds.
     *
     * @param condition not-running, next-exit or removed
     */
    public CompletableFuture<Integer> when(String condition) {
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
     * @param own size of its writable layer
     * @param all size of the writable layer and the image
     */
    public record Size(long own, long all) {}

    /** Returns the folders that its files are in, under Docker's names; none when the snapshotter makes no overlay. */
    public Map<String, String> layerFolders() {
        Map<String, String> folders = new TreeMap<>();
        try {
            for (Mount mount : parts.layers().mounts(id())) {
                for (String option : mount.getOptionsList()) {
                    int equals = option.indexOf('=');
                    String name = LAYER_FOLDERS.get(equals < 0 ? option : option.substring(0, equals));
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
        long own = parts.layers().usageBytes(id());
        long all = own;
        String below = parts.layers().parent(id());
        while (!below.isEmpty()) {
            all += parts.layers().usageBytes(below);
            below = parts.layers().parent(below);
        }
        return new Size(own, all);
    }

    // ---- attached clients

    /** A client attached to the streams of the current run or, if there is none, of the next run. */
    public final class Attachment implements AutoCloseable {
        private final Output.Listener listener;
        private final CompletableFuture<@Nullable Run> joined = new CompletableFuture<>();
        private @Nullable AutoCloseable listening;
        private boolean closed;

        private Attachment(Output.Listener listener) {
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
        public boolean feed(byte[] bytes, int offset, int length) throws IOException, InterruptedException {
            Pipes.Writing input = input();
            return input != null && input.write(bytes, offset, length);
        }

        private Pipes.@Nullable Writing input() throws InterruptedException {
            try {
                Run fed = joined.get();
                return fed == null ? null : fed.input.get();
            } catch (ExecutionException e) {
                throw new IllegalStateException(e);
            }
        }

        /** Signals EOF from the client. With StdinOnce, this closes the container's stdin. */
        public void endOfInput() throws InterruptedException {
            Pipes.Writing input = record.getConfig().getStdinOnce() ? input() : null;
            if (input != null) {
                input.close();
                tasks.closeInput(id(), "");
            }
        }

        /** The client left by its detach keys. */
        public void detached() {
            tell("detach", Map.of());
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
    public Attachment attach(Output.Listener listener) {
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
        tell("attach", Map.of());
        return attachment;
    }

    // ---- files, processes and statistics

    /** Returns the files, to be copied out and in. */
    public ContainerFiles files() {
        return new ContainerFiles(parts, this);
    }

    /**
     * Does something with the files; a container that does not run is not started meanwhile.
     *
     * @param withVolumes whether those of a container that does not run have their volumes in their places
     */
    <T> T withRoot(boolean readOnly, boolean withVolumes, ContainerFiles.Work<T> work) throws IOException {
        while (true) {
            Run current;
            lock.lock();
            try {
                if (!isRunning()) {
                    try (MountedRoot mounted =
                            parts.mounts().open(record, parts.layers().verifiedMounts(id()), readOnly, withVolumes)) {
                        return work.with(mounted.root());
                    }
                }
                current = run;
            } finally {
                lock.unlock();
            }
            Optional<Root> running = runningRoot();
            if (running.isPresent()) {
                try (Root root = running.get()) {
                    return work.with(root);
                }
            }
            awaitRecorded(current);
        }
    }

    /** Returns the files as the first process sees them, or nothing when it is over. */
    private Optional<Root> runningRoot() throws IOException {
        Root root;
        try {
            root = Root.of(Path.of("/proc", Integer.toString(record.getState().getPid()), "root"));
        } catch (LinuxException e) {
            if (isOver()) {
                return Optional.empty();
            }
            throw e;
        }
        // Had it ended before, its pid could have been that of another.
        if (isOver()) {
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
            throw isOver() ? notRunningFailure() : e;
        }
        ProcessList list = ProcessTable.of(arguments, new HashSet<>(pids));
        tell("top", Map.of());
        return list;
    }

    /**
     * Returns what the container uses now; one that does not run uses nothing.
     *
     * @param before the last sample, or null
     */
    public ContainerStats statistics(@Nullable ContainerStats before) {
        return ContainerStatistics.sample(record, before, parts.clock().instant());
    }

    // ---- exec

    /** Throws if the container's state does not allow an exec process. */
    void requireProcesses() {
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
    void noteHealth(UnaryOperator<HealthRecord> change) {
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
            tell("health_status: " + now, Map.of());
        }
    }

    /** Returns the OCI process spec for an exec process. */
    Any process(ExecConfig asked) {
        Config.Builder config = ofProcesses().toBuilder()
                .clearEntrypoint()
                .clearCmd()
                .addAllCmd(asked.getCmdList())
                .setTty(asked.getTty())
                .addAllEnv(asked.getEnvList());
        if (!asked.getWorkingDir().isEmpty()) {
            config.setWorkingDir(asked.getWorkingDir());
        }
        String user = asked.getUser().isEmpty() ? record.getConfig().getUser() : asked.getUser();
        Surroundings surroundings =
                surroundings(user, "", List.of(), parts.layers().mounts(id()));
        return OciSpecification.process(config.build(), record.getHostConfig(), surroundings, asked.getPrivileged());
    }

    // ---- after a restart of the engine

    /** Finds out what became of a container that was supposed to run, and goes on with it. */
    void recover() {
        lock.lock();
        try {
            if (status() == ContainerStatus.REMOVING) {
                change(state -> state.setStatus(ContainerStatus.DEAD));
            }
            if (!record.getState().getSupposedToRun()) {
                resumeEnded();
                return;
            }
            Optional<Process> known = tasks.get(id(), "");
            if (known.isPresent()) {
                takeOver(known.get().getStatus() == io.skep.containerd.tasktypes.Status.STOPPED);
                return;
            }
        } catch (IOException | RuntimeException e) {
            LOG.error("container {}: failed to restore", record.getName(), e);
            return;
        } finally {
            lock.unlock();
        }
        lost();
    }

    /** @param ended whether it ended while no engine was there */
    private void takeOver(boolean ended) throws IOException {
        Config config = record.getConfig();
        Streams streams = Streams.of(pipeFolder(), config.getOpenStdin(), config.getTty());
        Run made = openRun(streams);
        if (ended) {
            // A FIFO opened after its last writer closed it reports no EOF until another writer closes it.
            for (String pipe : List.of(streams.stdout(), streams.stderr())) {
                if (!pipe.isEmpty()) {
                    Files.newOutputStream(Path.of(pipe), StandardOpenOption.WRITE)
                            .close();
                }
            }
        }
        log.begun(record);
        try {
            openInput(made, streams, Duration.ZERO);
        } catch (LinuxException e) {
            made.input.complete(null);
            LOG.debug("container {}: stdin is closed", record.getName());
        }
        if (!isRunning()) {
            change(state -> state.setStatus(ContainerStatus.RUNNING));
        }
        run = made;
        parts.mounts().resume(record);
        awaitEnd(made);
        health = HealthMonitor.of(parts, this);
        if (health != null) {
            health.start();
        }
        Exec.adopt(parts, id());
    }

    /**
     * Nothing runs any more: the engine died while it dealt with the end, which is written down then, or the machine
     * was off, or somebody ended the container behind the engine's back.
     */
    private void lost() {
        lock.lock();
        try {
            takeBackPlaces();
            ContainerState before = record.getState();
            boolean known = before.getEndKnown();
            int code = known ? before.getExitCode() : UNKNOWN_CODE;
            Instant at =
                    known ? Times.of(before.getFinishedAt()) : parts.clock().instant();
            change(state -> state.setStatus(ContainerStatus.EXITED)
                    .setSupposedToRun(false)
                    .setPid(0)
                    .setExitCode(code)
                    .setFinishedAt(Times.of(at)));
            takeBackLater();
            // To on-failure, a run that the shutdown cut short has failed, even with exit code 0.
            if (mustRestart(before.getStoppedAtShutdown() ? UNKNOWN_CODE : code)) {
                restartAtOnce();
            } else {
                resumeEnded();
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * A container that does not run when the engine starts: one that is always to run does so again, also when a user
     * had stopped it, and one that is to be removed after its end is.
     */
    private void resumeEnded() {
        HostConfig host = record.getHostConfig();
        if (host.getRestartPolicy().getName().equals("always")
                && status() == ContainerStatus.EXITED
                && record.getState().hasStartedAt()) {
            restartAtOnce();
        } else if (host.getAutoRemove()) {
            parts.executor().execute(this::removeByItself);
        }
    }

    private void restartAtOnce() {
        change(state -> state.setStatus(ContainerStatus.RESTARTING)
                .setSupposedToRun(true)
                .setStoppedByUser(false));
        restart = parts.timer().schedule(() -> parts.executor().execute(this::restartNow), 0, TimeUnit.MILLISECONDS);
    }

    // ---- networks

    /** Releases the container's endpoints and keeps their requested settings. */
    private void leaveNetworks() {
        parts.networking().detach(record);
        forgetPlaces();
    }

    private void forgetPlaces() {
        ContainerRecord.Builder left = record.toBuilder().clearPorts().clearSandboxKey();
        record.getEndpointsMap()
                .forEach((network, settings) ->
                        left.putEndpoints(network, parts.networking().asked(settings)));
        record = left.build();
    }

    /** Puts the container in one more network, at once if it runs. */
    public void connect(String network, EndpointSettings asked) {
        lock.lock();
        try {
            refuseIfGoing();
            Map.Entry<String, EndpointSettings> place = parts.networking().connect(record, network, asked);
            save(record.toBuilder()
                    .putEndpoints(place.getKey(), place.getValue())
                    .clearPorts()
                    .putAllPorts(parts.networking().ports(id()))
                    .build());
        } finally {
            lock.unlock();
        }
    }

    /** Takes the container out of a network, at once if it runs. */
    public void disconnect(String network) {
        lock.lock();
        try {
            refuseIfGoing();
            String name = parts.networking().disconnect(record, network);
            save(record.toBuilder()
                    .removeEndpoints(name)
                    .clearPorts()
                    .putAllPorts(parts.networking().ports(id()))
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
            parts.networking().unlinked(record);
        } finally {
            lock.unlock();
        }
    }

    private void refuseIfGoing() {
        if (status() == ContainerStatus.REMOVING || status() == ContainerStatus.DEAD) {
            throw EngineException.conflict("container " + id()
                    + " is marked for removal and cannot be connected or disconnected to the network");
        }
    }

    // ---- the record

    /** Changes the state, on disk first. Called under the lock. */
    private void change(UnaryOperator<ContainerState.Builder> change) {
        save(record.toBuilder()
                .setState(change.apply(record.getState().toBuilder()))
                .build());
    }

    private void save(ContainerRecord changed) {
        try {
            parts.folder().save(changed);
        } catch (IOException e) {
            // The state in memory stays true; should the engine die now, the next one asks containerd.
            LOG.error("container {}: failed to save record: {}", changed.getName(), e.getMessage());
        }
        record = changed;
    }

    boolean isOfBuild() {
        // Anybody can set the label, but only a step has no image.
        return record.getImageId().isEmpty() && record.getConfig().containsLabels(BUILD_LABEL);
    }

    @Override
    public void tell(String action, Map<String, String> more) {
        if (isOfBuild()) {
            return;
        }
        Map<String, String> attributes = new HashMap<>(record.getConfig().getLabelsMap());
        attributes.put("image", record.getConfig().getImage());
        attributes.put("name", record.getName());
        attributes.putAll(more);
        parts.events()
                .accept(new EngineEvent(
                        "container", action, id(), attributes, parts.clock().instant()));
    }

    /** Returns the container's AppArmor profile, or empty if it has none. */
    public String appArmorProfile() {
        return SecurityOptions.of(record.getHostConfig()).apparmor();
    }

    /** Returns the API name of a status. */
    public static String word(ContainerStatus status) {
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
