package io.skep.engine;

import com.google.protobuf.Empty;
import io.grpc.StatusRuntimeException;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.skep.common.EngineException;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.Timings;
import io.skep.containerd.Containerd;
import io.skep.containerd.ContainerdProcess;
import io.skep.containerd.LayerStore;
import io.skep.containerd.version.VersionResponse;
import io.skep.engine.container.ContainerConfigMerger;
import io.skep.engine.container.ContainerContext;
import io.skep.engine.container.ContainerRecordStore;
import io.skep.engine.container.Containers;
import io.skep.engine.container.Execs;
import io.skep.engine.container.LiveContainers;
import io.skep.engine.container.OperationLimit;
import io.skep.engine.container.Pipes;
import io.skep.engine.device.CdiSpecs;
import io.skep.engine.device.DeviceMonitor;
import io.skep.engine.file.ContainerUser;
import io.skep.engine.file.LayeredFileReader;
import io.skep.engine.gate.ReplacementGate;
import io.skep.engine.gate.StackClaimStore;
import io.skep.engine.gate.UpdateWatch;
import io.skep.engine.gc.DiskCollector;
import io.skep.engine.gc.EngineGarbage;
import io.skep.engine.gc.ImageUseTimes;
import io.skep.engine.gc.ServiceImages;
import io.skep.engine.log.LogDrivers;
import io.skep.engine.log.TaskLogs;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ImagePruneReport;
import io.skep.engine.runtime.AppArmor;
import io.skep.engine.runtime.CgroupParent;
import io.skep.engine.runtime.HostFeatures;
import io.skep.engine.runtime.RuntimeChoice;
import io.skep.engine.runtime.RuntimeProbe;
import io.skep.engine.runtime.RuntimeVersion;
import io.skep.engine.runtime.Runtimes;
import io.skep.engine.volume.DockerDataRoot;
import io.skep.engine.volume.ImageMounts;
import io.skep.engine.volume.SharedRoot;
import io.skep.engine.volume.VolumeMounts;
import io.skep.engine.volume.VolumePlugins;
import io.skep.engine.volume.Volumes;
import io.skep.engine.volume.WriterFences;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.engine.workspace.CacheDirectories;
import io.skep.engine.workspace.LayerCache;
import io.skep.image.ImageFilter;
import io.skep.image.ImagePeers;
import io.skep.image.ImageSource;
import io.skep.image.ImageStore;
import io.skep.image.Images;
import io.skep.image.UnusedImages;
import io.skep.image.distribution.DistributionClient;
import io.skep.linux.DiskSpace;
import io.skep.linux.KernelVersion;
import io.skep.linux.SearchPath;
import io.skep.network.LocalNetworking;
import io.skep.network.NetworkFiles;
import io.skep.network.Networks;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.overlay.AllocatedAddress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The container engine of this node: containers on containerd, with their images, volumes and networks.
 *
 * <p>It starts in the background, so that the daemon can serve its API immediately: it starts or waits for containerd,
 * loads the records and adopts running containers. Until then, accessors block for up to {@link #START_TIMEOUT}. Losing
 * containerd later is not fatal: calls fail until the client has reconnected.
 *
 * <p>Closing leaves containers running, because their shims do not need the engine. The next engine with the same
 * directories adopts them.
 *
 * <p>Thread-safe. Blocking work runs on the virtual threads of {@link #executor}; {@code engine-timer} only schedules
 * it, and {@code engine-io} carries streams from and to containerd.
 */
public final class Engine implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Engine.class);
    private static final String NAMESPACE = "skep";
    private static final Duration START_TIMEOUT = Duration.ofSeconds(60);
    private static final Duration CONTAINERD_TIMEOUT = Duration.ofSeconds(10);

    /** The containerd client and the container pipes. */
    private record Connections(Containerd containerd, Pipes pipes) {}

    /** The components that exist once the engine has started. */
    private record Components(
            ContainerContext context,
            Containers containers,
            Images images,
            Execs execs,
            Volumes volumes,
            Networks networks,
            LocalNetworking networking,
            ImageStore store,
            UnusedImages unusedImages,
            ImageUseTimes imageUses) {}

    private final EngineSettings settings;
    private final NodeConditions conditions;
    private final CgroupParent cgroupParent;
    private final EngineEvents events = new EngineEvents();
    private final Timings timings = new Timings();
    private final @Nullable ContainerdProcess process;
    private final String socket;
    private final EventLoopGroup loops = new MultiThreadIoEventLoopGroup(
            1, new DefaultThreadFactory("engine-io", true), EpollIoHandler.newFactory());
    private final ExecutorService executor = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("engine-", 0).factory());
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("engine-timer").factory());
    private final VolumePlugins volumePlugins =
            new VolumePlugins(VolumePlugins.SOCKETS, VolumePlugins.SPECS, loops, executor);
    private final WriterFences fences;
    private final ReplacementGate replacement;
    private final CdiSpecs cdi;
    private final DeviceMonitor devices;
    private final CacheDirectories cacheDirectories;
    private final AtomicReference<LayerCache> layerCache = new AtomicReference<>();
    private volatile @Nullable Connections connections;
    private volatile Runtimes runtimes;
    private volatile ImagePeers peers = ImagePeers.NONE;
    private volatile UpdateWatch updates = UpdateWatch.NONE;
    private volatile Supplier<Set<String>> heldImages = Set::of;
    private volatile ServiceImages.Source serviceImages = () -> ServiceImages.NONE;
    private final HostFeatures host = HostFeatures.probe();
    private volatile VersionResponse version = VersionResponse.getDefaultInstance();
    private volatile Optional<String> runtimeWarning = Optional.empty();
    private volatile RuntimeVersion initVersion = new RuntimeVersion("", "", "");
    private final CompletableFuture<Components> started = new CompletableFuture<>();

    /**
     * Starts an engine in the background.
     *
     * @throws EngineException UNAVAILABLE, with a suggested fix, if this host does not meet the requirements
     */
    public Engine(EngineSettings settings, NodeConditions conditions) throws IOException {
        this.conditions = conditions;
        this.settings = settings;
        replacement = new ReplacementGate(stackClaims(), settings.execRoot().resolve(ReplacementGate.DIRECTORY));
        cacheDirectories = new CacheDirectories(
                settings.dataRoot().resolve("engine").resolve("build-folders"),
                InstantSource.system(),
                settings.buildCacheBytes());
        cdi = new CdiSpecs(settings.cdiSpecDirectories());
        devices = new DeviceMonitor(Path.of("/dev"), cdi);
        requireLinux();
        cgroupParent = CgroupParent.of(settings.cgroupParent());
        fences = new WriterFences(
                settings.execRoot().resolve("fences"),
                new SharedRoot(settings.sharedVolumeRoot().orElse(null), conditions),
                cgroupParent);
        runtimes = Runtimes.of(
                settings.runtimes(),
                settings.defaultRuntime(),
                name -> SearchPath.find(name).isPresent());
        runtimes.paths().forEach((name, program) -> {
            if (SearchPath.find(program).isEmpty()) {
                LOG.warn("runtime {} not found ({}): containers that use it cannot start", name, program);
            }
        });
        if (settings.containerd().isEmpty()) {
            if (SearchPath.find("containerd").isEmpty()) {
                throw new EngineException(
                        EngineException.Kind.UNAVAILABLE,
                        "containerd not found: install it, or set \"containerd\" in daemon.json to the socket of a running one");
            }
            process = new ContainerdProcess("containerd", settings.dataRoot(), settings.execRoot());
            socket = process.socket().toString();
        } else {
            process = null;
            socket = settings.containerd().startsWith("unix://")
                    ? settings.containerd().substring("unix://".length())
                    : settings.containerd();
            if (!Files.exists(Path.of(socket))) {
                throw new EngineException(
                        EngineException.Kind.UNAVAILABLE,
                        "containerd socket " + socket + " not found: start containerd, or remove \"containerd\" from"
                                + " daemon.json so that skepd starts its own");
            }
        }
        executor.execute(this::start);
        if (settings.sharedVolumeRoot().isPresent()) {
            var _ = timer.scheduleWithFixedDelay(
                    () -> executor.execute(fences.root()::check),
                    0,
                    SharedRoot.CHECK_PERIOD.toMillis(),
                    TimeUnit.MILLISECONDS);
        }
    }

    public NodeConditions conditions() {
        return conditions;
    }

    public CdiSpecs cdi() {
        return cdi;
    }

    public DeviceMonitor devices() {
        return devices;
    }

    private static void requireLinux() {
        if (!Epoll.isAvailable()) {
            throw new EngineException(
                    EngineException.Kind.UNAVAILABLE,
                    "the engine requires Linux with epoll: "
                            + Epoll.unavailabilityCause().getMessage());
        }
    }

    private void start() {
        try {
            // Not in the constructor: initializing gRPC and the libc bindings takes a fifth of the daemon's startup
            // time.
            Containerd containerd = process == null
                    ? new Containerd(Path.of(socket), NAMESPACE, loops)
                    : new Containerd(process, NAMESPACE, loops);
            Connections opened = new Connections(containerd, new Pipes(executor));
            connections = opened;
            // Overlaps with containerd's startup.
            Runtimes usable = usableRuntimes();
            runtimes = usable;
            awaitContainerd(opened.containerd());
            Components made = assemble(usable, opened);
            made.volumes().retainMounts(made.containers().supposedToRun()::contains);
            made.containers().recover();
            // After recovery: a build container may still be running, and is stopped like any other.
            BuildWorkspace.removeStale(buildDirectory(), buildMounts(), made.containers(), made.store());
            cacheDirectories.removeIncomplete();
            started.complete(made);
            LOG.info(
                    "the engine is ready: {} containers",
                    made.containers().all().size());
            initVersion = RuntimeVersion.of(host.init());
            KernelVersion.warning().ifPresent(LOG::warn);
            AppArmor.OF_HOST.refresh();
            made.volumes().removeUnusedCaches();
        } catch (InterruptedException e) {
            started.completeExceptionally(
                    new EngineException(EngineException.Kind.UNAVAILABLE, "the engine is stopping", e));
        } catch (IOException | RuntimeException e) {
            LOG.error("failed to start the engine", e);
            started.completeExceptionally(new EngineException(
                    EngineException.Kind.UNAVAILABLE, "failed to start the engine: " + e.getMessage(), e));
        }
    }

    private Runtimes usableRuntimes() throws InterruptedException {
        RuntimeChoice choice = RuntimeChoice.of(
                runtimes,
                !settings.defaultRuntime().isEmpty(),
                host,
                new RuntimeProbe(settings.execRoot().resolve("probe"), cgroupParent.path(), host));
        runtimeWarning = choice.warning();
        runtimeWarning.ifPresent(LOG::warn);
        return choice.runtimes();
    }

    private void awaitContainerd(Containerd containerd) throws IOException, InterruptedException {
        if (process != null) {
            // gRPC would back off for a second after a failed first attempt.
            process.awaitSocket();
        }
        while (true) {
            try {
                version = containerd
                        .version()
                        .withWaitForReady()
                        .withDeadlineAfter(CONTAINERD_TIMEOUT)
                        .version(Empty.getDefaultInstance());
                LOG.info("containerd {} at {}", version.getVersion(), socket);
                return;
            } catch (StatusRuntimeException e) {
                if (Thread.interrupted() || executor.isShutdown()) {
                    throw new InterruptedException();
                }
                LOG.warn(
                        "containerd at {} is not responding, still waiting: {}",
                        socket,
                        e.getStatus().getDescription());
            }
        }
    }

    /** Returns the directory of the local volumes, also while the engine is starting. */
    public Path volumesDirectory() {
        return settings.dataRoot().resolve("engine").resolve("volumes");
    }

    /** Takes the node's answer also while the engine is starting. */
    public ReplacementGate replacement() {
        return replacement;
    }

    public StackClaimStore stackClaims() {
        return new StackClaimStore(settings.dataRoot().resolve("engine"));
    }

    private Components assemble(Runtimes usable, Connections opened) throws IOException {
        Containerd containerd = opened.containerd();
        Path root = settings.dataRoot().resolve("engine");
        LayerStore layers = new LayerStore(containerd, LayerStore.usableSnapshotter(containerd));
        ContainerRecordStore directory = new ContainerRecordStore(root.resolve("containers"));
        ImageStore store = new ImageStore(containerd, layers, InstantSource.system());
        Volumes volumes = new Volumes(
                volumesDirectory(), volumePlugins, fences.root(), executor, InstantSource.system(), events::publish);
        Networks networks = new Networks(
                root.resolve("networks"),
                settings.execRoot(),
                NetworkNamespace.ofProcess(),
                settings.networks(),
                InstantSource.system(),
                events::publish,
                conditions);
        LocalNetworking networking = new LocalNetworking(
                networks,
                settings.execRoot().resolve("netns"),
                new NetworkFiles(directory, settings.networks()),
                executor);
        networking.reconcileHost();
        TaskLogs taskLogs = new TaskLogs(root.resolve("logs"), InstantSource.system());
        long expiryMinutes = TaskLogs.EXPIRY_PERIOD.toMinutes();
        var _ = timer.scheduleWithFixedDelay(
                () -> executor.execute(taskLogs::expire), expiryMinutes, expiryMinutes, TimeUnit.MINUTES);
        ContainerContext parts = new ContainerContext(
                containerd,
                layers,
                opened.pipes(),
                directory,
                taskLogs,
                settings.execRoot().resolve("pipes"),
                networking,
                new VolumeMounts(
                        volumes,
                        fences,
                        new ImageMounts(containerd, layers, store),
                        settings.execRoot().resolve("mounts"),
                        executor),
                new DockerDataRoot(DockerDataRoot.DEFAULT, root.toAbsolutePath()),
                usable,
                host,
                cdi,
                cgroupParent.path(),
                InstantSource.system(),
                executor,
                timer,
                new OperationLimit(timer),
                new OperationLimit(timer),
                events::publish,
                timings,
                new AtomicBoolean());
        ImageUseTimes imageUses = new ImageUseTimes(root.resolve("image-uses"), InstantSource.system());
        Containers containers = new Containers(
                parts,
                (reference, platform) -> {
                    ImageSource.Image image = store.require(reference, platform);
                    imageUses.recordUse(image.id());
                    return image;
                },
                new LogDrivers(directory::directory, loops, executor, LogDrivers.JOURNAL),
                settings.containers(),
                replacement);
        DistributionClient registries = new DistributionClient(settings.registries(), System.getenv());
        Images images = new Images(
                store,
                containers::imageUsers,
                registries,
                image -> peers.lookup(image),
                InstantSource.system(),
                timings,
                events::publish);
        containers.setUpdates(() -> updates);
        images.held().setWanted(() -> heldImages.get());
        return new Components(
                parts,
                containers,
                images,
                new Execs(parts),
                volumes,
                networks,
                networking,
                store,
                new UnusedImages(store, containers::imageUsers, images.removal(), registries),
                imageUses);
    }

    private Components started() {
        try {
            return started.get(START_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof EngineException failure
                    ? new EngineException(failure.kind(), failure.text(), failure)
                    : new EngineException(EngineException.Kind.INTERNAL, String.valueOf(e.getMessage()), e);
        } catch (TimeoutException e) {
            throw new EngineException(
                    EngineException.Kind.UNAVAILABLE,
                    "the engine is still starting: containerd at " + socket + " is not responding yet",
                    e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new EngineException(EngineException.Kind.UNAVAILABLE, "the engine is stopping", e);
        }
    }

    /**
     * Probes containerd with a database query, without waiting for the engine to start.
     *
     * @return the condition that describes the failure, if the engine cannot run containers now
     */
    public Optional<NodeCondition> probe(Duration timeout) {
        if (started.isCompletedExceptionally()) {
            return Optional.of(new NodeCondition(
                    NodeCondition.Type.RUNTIME_UNAVAILABLE,
                    "engine",
                    String.valueOf(started.exceptionNow().getMessage()),
                    process == null
                            ? ContainerdRepair.RESTART_DAEMON
                            : ContainerdRepair.afterFailedStart(settings.dataRoot(), process.log())));
        }
        Connections opened = connections;
        if (opened == null || !opened.containerd().responds(timeout)) {
            return Optional.of(programUnusable().orElseGet(this::containerdUnavailable));
        }
        try {
            // It changes with an upgrade of containerd.
            version = opened.containerd().version().withDeadlineAfter(timeout).version(Empty.getDefaultInstance());
        } catch (StatusRuntimeException _) {
            return Optional.of(containerdUnavailable());
        }
        return programUnusable();
    }

    /** The running containerd still responds, but each new container needs the shim from the same package. */
    private Optional<NodeCondition> programUnusable() {
        return Optional.ofNullable(process)
                .flatMap(ContainerdProcess::programProblem)
                .map(problem -> new NodeCondition(
                        NodeCondition.Type.RUNTIME_UNAVAILABLE, "containerd", problem, ContainerdRepair.REINSTALL));
    }

    /** Returns the condition of a node whose containerd does not respond. */
    public NodeCondition containerdUnavailable() {
        return new NodeCondition(
                NodeCondition.Type.RUNTIME_UNAVAILABLE,
                "containerd",
                "containerd is not responding at " + socket,
                process == null
                        ? "restart containerd on this node; containers keep running\nsystemctl restart containerd"
                        : ContainerdRepair.advice(settings.dataRoot(), process.log()));
    }

    /** Returns the containers that have a process; needs neither containerd nor a started engine. */
    public LiveContainers liveContainers() throws IOException {
        return new LiveContainers(
                Path.of("/proc"),
                new ContainerRecordStore(settings.dataRoot().resolve("engine").resolve("containers")));
    }

    public EngineEvents events() {
        return events;
    }

    /** Sets what takes the restore points, and the IDs of the images that they need. It does not wait for the start. */
    public void watchUpdates(UpdateWatch watch, Supplier<Set<String>> imageIds) {
        updates = watch;
        heldImages = imageIds;
    }

    public Timings timings() {
        return timings;
    }

    /** Returns the containers; waits for the engine to start. */
    public Containers containers() {
        return started().containers();
    }

    /** Resolves the user that a container runs as, also before it has started. */
    public ContainerUser userOf(ContainerRecord container) {
        return ContainerUser.find(
                container.getConfig().getUser(),
                List.of(),
                new LayeredFileReader(started().context().layers().mounts(container.getId())));
    }

    /** Sets the source of image blobs from other nodes of the cluster. */
    public void setImagePeers(ImagePeers cluster) {
        peers = cluster;
    }

    /** Returns the images; waits for the engine to start. */
    public Images images() {
        return started().images();
    }

    /** Creates the workspace for one image build; waits for the engine to start. */
    public BuildWorkspace newBuildWorkspace() {
        Components now = started();
        try {
            return new BuildWorkspace(
                    now.context(),
                    now.containers(),
                    now.store(),
                    now.images(),
                    layerCache(),
                    cacheDirectories,
                    buildDirectory(),
                    buildMounts());
        } catch (IOException e) {
            throw EngineException.internal("failed to create build workspace: " + e.getMessage(), e);
        }
    }

    /** Returns the layers and directories in the build cache. */
    public List<BuildWorkspace.CacheRecord> buildCache() {
        return Stream.concat(layerCache().all().stream(), cacheDirectories.all().stream())
                .toList();
    }

    /** Removes and returns the matching build cache entries that are not in use. */
    public List<BuildWorkspace.CacheRecord> pruneBuildCache(Predicate<BuildWorkspace.CacheRecord> unwanted) {
        return Stream.concat(cacheDirectories.prune(unwanted).stream(), layerCache().evict(unwanted).stream())
                .toList();
    }

    /** Sets who tells prunes and the disk collector which images the swarm needs. */
    public void useServiceImages(ServiceImages.Source source) {
        serviceImages = source;
    }

    /** Prunes images, except those that a service or its rollback may need and no registry has. */
    public ImagePruneReport pruneImages(ImageFilter filter) {
        UnusedImages unused = started().unusedImages();
        try {
            ServiceImages swarm = serviceImages.get();
            return unused.prune(filter, swarm.needed(), swarm.registryAuths());
        } catch (ServiceImages.UnsupportedQueryException e) {
            return unused.prune(filter, List.of(), Map.of());
        } catch (IOException e) {
            LOG.warn("prune: keeping all images that no registry has, because {}", e.getMessage());
            return unused.prune(filter, null, Map.of());
        }
    }

    /**
     * Prunes the images that no service or rollback needs, whether or not a registry has them.
     *
     * @throws IOException if no manager can tell which those are
     */
    public ImagePruneReport pruneUnneededImages(ImageFilter filter, boolean tagged) throws IOException {
        return started()
                .unusedImages()
                .pruneUnneeded(filter, tagged, serviceImages.get().needed());
    }

    /** Starts freeing disk space in the background, once the engine has started. Called at most once. */
    public void collectGarbage() {
        var _ = started.thenAcceptAsync(
                now -> new DiskCollector(
                                new EngineGarbage(
                                        now.unusedImages(),
                                        now.imageUses(),
                                        now.containers()::imageUsers,
                                        serviceImages,
                                        layerCache(),
                                        cacheDirectories,
                                        now.context().taskLogs(),
                                        () -> now.context()
                                                .containerd()
                                                .contentRoot()
                                                .orElse(settings.dataRoot()),
                                        settings.dataRoot().resolve("engine")),
                                DiskSpace::of,
                                InstantSource.system())
                        .run(),
                executor);
    }

    public EngineSettings settings() {
        return settings;
    }

    private LayerCache layerCache() {
        ContainerContext parts = started().context();
        layerCache.compareAndSet(null, new LayerCache(parts.containerd(), parts.layers(), InstantSource.system()));
        return Objects.requireNonNull(layerCache.get());
    }

    private Path buildDirectory() {
        return settings.dataRoot().resolve("engine").resolve("builds");
    }

    private Path buildMounts() {
        return settings.execRoot().resolve("builds");
    }

    /** Returns the exec processes; waits for the engine to start. */
    public Execs execs() {
        return started().execs();
    }

    /** Returns the volumes; waits for the engine to start. */
    public Volumes volumes() {
        return started().volumes();
    }

    /** Returns the fences of the tasks that write to shared volumes, without waiting for the engine. */
    public WriterFences fences() {
        return fences;
    }

    /** Returns the names of the volume drivers. Waits neither for the engine nor for a plugin. */
    public List<String> volumeDrivers() {
        return volumePlugins.driverNames();
    }

    /** Returns the networks of this host; waits for the engine to start. */
    public Networks networks() {
        return started().networks();
    }

    /**
     * Returns the differences between the host's actual and desired network state; waits for the engine to start.
     *
     * @param given the addresses that the managers allocated; empty on a node that is not a manager
     */
    public List<NetworkDiff.Difference> networkDifferences(List<AllocatedAddress> given) throws IOException {
        return started().networking().differences(given);
    }

    /** Describes the engine without waiting for it to start; some fields are empty until then. */
    public EngineDescription description() {
        Components now = started.isDone() && !started.isCompletedExceptionally() ? started.join() : null;
        RuntimeVersion runtimeVersion = runtimes.version("");
        return new EngineDescription(
                now != null,
                socket,
                version.getVersion(),
                version.getRevision(),
                NAMESPACE,
                now == null ? "" : now.context().layers().snapshotter(),
                host.unifiedCgroups(),
                LogDrivers.names(),
                ContainerConfigMerger.logDriver(settings.containers()),
                runtimes.paths(),
                runtimes.defaultName(),
                runtimeVersion.version(),
                runtimeVersion.commit(),
                securityOptions(),
                host.init(),
                initVersion.version(),
                initVersion.commit(),
                settings.registries(),
                host.controllers(),
                warnings(now));
    }

    private List<String> warnings(@Nullable Components now) {
        List<String> warnings = new ArrayList<>(host.controllers().warnings());
        runtimeWarning.ifPresent(warning -> warnings.add("WARNING: " + warning));
        KernelVersion.warning().ifPresent(warning -> warnings.add("WARNING: " + warning));
        if (now != null && !now.networks().warning().isEmpty()) {
            warnings.add("WARNING: " + now.networks().warning());
        }
        return warnings;
    }

    private List<String> securityOptions() {
        List<String> options = new ArrayList<>();
        if (AppArmor.OF_HOST.isUsable()) {
            options.add("name=apparmor");
        }
        options.add("name=seccomp,profile=builtin");
        if (host.unifiedCgroups()) {
            options.add("name=cgroupns");
        }
        return options;
    }

    /** Releases all resources; containers keep running. */
    @Override
    public void close() {
        devices.close();
        closeNetworks();
        Connections opened = connections;
        if (opened != null) {
            opened.pipes().stopReading();
        }
        executor.shutdownNow();
        timer.shutdownNow();
        if (opened != null) {
            opened.containerd().close();
            opened.pipes().close();
        }
        if (process != null) {
            process.close();
        }
        try {
            cgroupParent.removeIfEmpty();
        } catch (IOException e) {
            LOG.warn("failed to remove cgroup {}: {}", cgroupParent.path(), e.getMessage());
        }
        loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly();
    }

    private void closeNetworks() {
        if (!started.isDone() || started.isCompletedExceptionally()) {
            return;
        }
        try {
            Components now = started.join();
            if (now.containers().isShuttingDown()) {
                // No task is left, so remove the routing mesh and the overlay networks, and notify other nodes.
                now.networks().cluster().leaveCluster();
            }
            now.networking().close();
        } catch (IOException e) {
            LOG.warn("failed to clean up networks: {}", e.getMessage());
        }
    }
}
