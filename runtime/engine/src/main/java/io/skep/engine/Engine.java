package io.skep.engine;

import com.google.protobuf.Empty;
import io.grpc.StatusRuntimeException;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.skep.common.EngineException;
import io.skep.common.NodeConditions;
import io.skep.containerd.Containerd;
import io.skep.containerd.ContainerdProcess;
import io.skep.containerd.Layers;
import io.skep.containerd.version.VersionResponse;
import io.skep.engine.log.LogDrivers;
import io.skep.engine.runtime.AppArmor;
import io.skep.engine.runtime.ControlGroupParent;
import io.skep.engine.runtime.Host;
import io.skep.engine.runtime.RuntimeVersion;
import io.skep.engine.runtime.Runtimes;
import io.skep.engine.volume.DockerDataRoot;
import io.skep.engine.volume.ImageMounts;
import io.skep.engine.volume.VolumeMounts;
import io.skep.engine.volume.Volumes;
import io.skep.image.ImagePeers;
import io.skep.image.ImageStore;
import io.skep.image.Images;
import io.skep.image.oci.Registries;
import io.skep.linux.KernelVersion;
import io.skep.linux.SearchPath;
import io.skep.network.LocalNetworking;
import io.skep.network.NetworkFiles;
import io.skep.network.Networks;
import io.skep.network.kernel.Differences;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.overlay.GivenAddress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The container engine of this node: containers on containerd, with their images, volumes and networks.
 *
 * <p>It starts in the background, so that the daemon can serve its API immediately: it starts or waits for containerd,
 * loads the records and adopts running containers. Until then, accessors block for up to {@link #START_PATIENCE}.
 * Losing containerd later is not fatal: calls fail until the client has reconnected.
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
    private static final Duration START_PATIENCE = Duration.ofSeconds(60);
    private static final Duration CONTAINERD_PATIENCE = Duration.ofSeconds(10);

    /** The containerd client and the container pipes. */
    private record Connections(Containerd containerd, Pipes pipes) {}

    /** The components that exist once the engine has started. */
    private record Started(
            ContainerParts parts,
            Containers containers,
            Images images,
            Execs execs,
            Volumes volumes,
            Networks networks,
            LocalNetworking networking,
            ImageStore store) {}

    private final EngineSettings settings;
    private final NodeConditions conditions;
    private final ControlGroupParent cgroupParent;
    private final EngineEvents events = new EngineEvents();
    private final @Nullable ContainerdProcess process;
    private final String socket;
    private final EventLoopGroup loops = new MultiThreadIoEventLoopGroup(
            1, new DefaultThreadFactory("engine-io", true), EpollIoHandler.newFactory());
    private final ExecutorService executor = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("engine-", 0).factory());
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("engine-timer").factory());
    private final CacheFolders cacheFolders;
    private final AtomicReference<LayerCache> layerCache = new AtomicReference<>();
    private volatile @Nullable Connections connections;
    private volatile Runtimes runtimes;
    private volatile ImagePeers peers = ImagePeers.NONE;
    private final Host host = Host.probe();
    private volatile VersionResponse version = VersionResponse.getDefaultInstance();
    private volatile RuntimeVersion runtimeVersion = new RuntimeVersion("", "", "");
    private volatile RuntimeVersion initVersion = new RuntimeVersion("", "", "");
    private final CompletableFuture<Started> started = new CompletableFuture<>();

    /**
     * Begins to start an engine.
     *
     * @throws EngineException UNAVAILABLE, with a suggested fix, if this host does not meet the requirements
     */
    public Engine(EngineSettings settings, NodeConditions conditions) throws IOException {
        this.conditions = conditions;
        this.settings = settings;
        cacheFolders = new CacheFolders(
                settings.dataRoot().resolve("engine").resolve("build-folders"),
                InstantSource.system(),
                settings.buildCacheBytes());
        requireLinux();
        cgroupParent = ControlGroupParent.of(settings.cgroupParent());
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
            String command = SearchPath.find("containerd")
                    .orElseThrow(
                            () -> new EngineException(
                                    EngineException.Kind.UNAVAILABLE,
                                    "containerd not found: install it, or set \"containerd\" in daemon.json to the socket of a running one"));
            process = new ContainerdProcess(command, settings.dataRoot(), settings.execRoot());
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
    }

    public NodeConditions conditions() {
        return conditions;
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
            // Here and not in the constructor: gRPC and the ways into the C library are a fifth of the daemon's start.
            Connections opened =
                    new Connections(new Containerd(Path.of(socket), NAMESPACE, loops), new Pipes(executor));
            connections = opened;
            // While containerd starts.
            Runtimes usable = usableRuntimes();
            runtimes = usable;
            runtimeVersion = RuntimeVersion.of(usable.paths().getOrDefault(usable.normal(), ""));
            awaitContainerd(opened.containerd());
            Started made = make(usable, opened);
            made.containers().recover();
            // After that: a program of a build may still run, and is stopped like any other.
            Workbench.clear(buildFolder(), buildMounts(), made.containers(), made.store());
            cacheFolders.clear();
            started.complete(made);
            LOG.info(
                    "the engine is ready: {} containers",
                    made.containers().all().size());
            initVersion = RuntimeVersion.of(host.init());
            KernelVersion.warning().ifPresent(LOG::warn);
            AppArmor.OF_HOST.refresh();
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
        Runtimes usable = runtimes.on(host);
        return settings.defaultRuntime().isEmpty()
                ? usable.preferringCrun(settings.dataRoot().resolve("engine").resolve("trial"), cgroupParent.path())
                : usable;
    }

    private void awaitContainerd(Containerd containerd) throws IOException, InterruptedException {
        if (process != null) {
            // gRPC waits for a second after a first attempt that failed.
            process.awaitSocket();
        }
        while (true) {
            try {
                version = containerd
                        .version()
                        .withWaitForReady()
                        .withDeadlineAfter(CONTAINERD_PATIENCE)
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

    /** Puts the parts together. */
    private Started make(Runtimes usable, Connections opened) throws IOException {
        Containerd containerd = opened.containerd();
        Path root = settings.dataRoot().resolve("engine");
        Layers layers = new Layers(containerd, Layers.usableSnapshotter(containerd));
        ContainerFolder folder = new ContainerFolder(root.resolve("containers"));
        ImageStore store = new ImageStore(containerd, layers, InstantSource.system());
        Volumes volumes = new Volumes(root.resolve("volumes"), InstantSource.system(), events::tell);
        Networks networks = new Networks(
                root.resolve("networks"),
                settings.execRoot(),
                NetworkNamespace.ofProcess(),
                settings.networks(),
                InstantSource.system(),
                events::tell,
                conditions);
        LocalNetworking networking = new LocalNetworking(
                networks,
                settings.execRoot().resolve("netns"),
                new NetworkFiles(folder, settings.networks()),
                executor);
        networking.reconcileHost();
        ContainerParts parts = new ContainerParts(
                containerd,
                layers,
                opened.pipes(),
                folder,
                settings.execRoot().resolve("pipes"),
                networking,
                new VolumeMounts(
                        volumes,
                        new ImageMounts(containerd, layers, store),
                        settings.execRoot().resolve("mounts"),
                        executor),
                new DockerDataRoot(DockerDataRoot.DEFAULT, root.toAbsolutePath()),
                usable,
                host,
                cgroupParent.path(),
                InstantSource.system(),
                executor,
                timer,
                events::tell,
                new AtomicBoolean());
        Containers containers = new Containers(
                parts, store, new LogDrivers(folder::of, loops, executor, LogDrivers.JOURNAL), settings.containers());
        Images images = new Images(
                store,
                containers::imageUsers,
                new Registries(settings.registries(), System.getenv()),
                image -> peers.ask(image),
                InstantSource.system(),
                events::tell);
        return new Started(parts, containers, images, new Execs(parts), volumes, networks, networking, store);
    }

    private Started started() {
        try {
            return started.get(START_PATIENCE.toMillis(), TimeUnit.MILLISECONDS);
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

    /** Returns what happens to the parts of the engine. */
    public EngineEvents events() {
        return events;
    }

    /** Returns the containers; waits for the engine to start. */
    public Containers containers() {
        return started().containers();
    }

    /** Sets the source of image blobs from other nodes of the cluster. */
    public void peers(ImagePeers cluster) {
        peers = cluster;
    }

    /** Returns the images; waits for the engine to start. */
    public Images images() {
        return started().images();
    }

    /** Begins to build an image; waits for the engine to start. */
    public Workbench workbench() {
        Started now = started();
        try {
            return new Workbench(
                    now.parts(),
                    now.containers(),
                    now.store(),
                    now.images(),
                    layerCache(),
                    cacheFolders,
                    buildFolder(),
                    buildMounts());
        } catch (IOException e) {
            throw EngineException.internal("failed to create build workspace: " + e.getMessage(), e);
        }
    }

    /** Returns the layers and folders that are kept for builds. */
    public List<Workbench.Kept> buildCache() {
        return Stream.concat(layerCache().all().stream(), cacheFolders.all().stream())
                .toList();
    }

    /**
     * Forgets what is kept for builds and not used now.
     *
     * @return what is forgotten
     */
    public List<Workbench.Kept> pruneBuildCache(Predicate<Workbench.Kept> unwanted) {
        return Stream.concat(cacheFolders.forget(unwanted).stream(), layerCache().forget(unwanted).stream())
                .toList();
    }

    /** Returns what the engine was started with. */
    public EngineSettings settings() {
        return settings;
    }

    private LayerCache layerCache() {
        ContainerParts parts = started().parts();
        layerCache.compareAndSet(null, new LayerCache(parts.containerd(), parts.layers()));
        return Objects.requireNonNull(layerCache.get());
    }

    private Path buildFolder() {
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

    /** Returns the networks of this host; waits for the engine to start. */
    public Networks networks() {
        return started().networks();
    }

    /**
     * Returns the differences between the host's actual and desired network state; waits for the engine to start.
     *
     * @param given the addresses that the managers allocated; empty on a node that is not a manager
     */
    public List<Differences.Difference> networkDifferences(List<GivenAddress> given) throws IOException {
        return started().networking().differences(given);
    }

    /** Returns what the engine is made of, as far as it is known by now. */
    public EngineDescription description() {
        Started now = started.isDone() && !started.isCompletedExceptionally() ? started.join() : null;
        return new EngineDescription(
                now != null,
                socket,
                version.getVersion(),
                version.getRevision(),
                NAMESPACE,
                now == null ? "" : now.parts().layers().snapshotter(),
                host.unifiedCgroups(),
                LogDrivers.names(),
                ContainerDefaults.logDriver(settings.containers()),
                runtimes.paths(),
                runtimes.normal(),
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

    private List<String> warnings(@Nullable Started now) {
        List<String> warnings = new ArrayList<>(host.controllers().warnings());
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
        closeNetworks();
        executor.shutdownNow();
        timer.shutdownNow();
        Connections opened = connections;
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
            Started now = started.join();
            if (now.containers().isShuttingDown()) {
                // No task is left, so the routing mesh and the overlay networks go too, and other nodes are told.
                now.networks().cluster().leaveCluster();
            }
            now.networking().close();
        } catch (IOException e) {
            LOG.warn("failed to clean up networks: {}", e.getMessage());
        }
    }
}
