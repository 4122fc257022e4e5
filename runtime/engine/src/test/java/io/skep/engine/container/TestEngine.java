package io.skep.engine.container;

import io.skep.common.Digests;
import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.NodeConditions;
import io.skep.common.Timings;
import io.skep.containerd.ContainerdFixture;
import io.skep.containerd.ContentStore;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.Tar;
import io.skep.containerd.types.Descriptor;
import io.skep.engine.EngineEvents;
import io.skep.engine.device.CdiSpecs;
import io.skep.engine.gate.ReplacementGate;
import io.skep.engine.gate.StackClaimStore;
import io.skep.engine.log.LogDrivers;
import io.skep.engine.log.LogLine;
import io.skep.engine.log.LogOptions;
import io.skep.engine.log.TaskLogs;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.runtime.CgroupParent;
import io.skep.engine.runtime.HostFeatures;
import io.skep.engine.runtime.Runtimes;
import io.skep.engine.volume.DockerDataRoot;
import io.skep.engine.volume.ImageMounts;
import io.skep.engine.volume.SharedRoot;
import io.skep.engine.volume.VolumeMounts;
import io.skep.engine.volume.VolumePlugins;
import io.skep.engine.volume.Volumes;
import io.skep.engine.volume.WriterFences;
import io.skep.image.ImageSource.Image;
import io.skep.network.Networking;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The engine's components on a real containerd, with one busybox image and by default no networking. It can be
 * restarted on the same directories, as after a crash.
 */
public final class TestEngine implements AutoCloseable {
    public static final LogOptions ALL = new LogOptions(true, true, false, -1, null, null);
    static final LogOptions FOLLOW = new LogOptions(true, true, true, -1, null, null);

    public final ContainerdFixture fixture = new ContainerdFixture();
    final BlockingQueue<EngineEvent> events = new LinkedBlockingQueue<>();
    public final EngineEvents listeners = new EngineEvents();
    public final ReplacementGate replacement = new ReplacementGate(
            new StackClaimStore(fixture.directory), fixture.directory.resolve(ReplacementGate.DIRECTORY));
    public final WriterFences fences = new WriterFences(
            fixture.directory.resolve("fences"),
            new SharedRoot(null, new NodeConditions(InstantSource.system())),
            new CgroupParent("/skep-test", false));
    private final Image image;
    private final @Nullable NetworkingFactory networkingFactory;
    private final AtomicReference<@Nullable CompletableFuture<Void>> hangingDetach = new AtomicReference<>();
    final AtomicInteger failingDetaches = new AtomicInteger();

    /** Runs in the middle of each start, in an engine without networks. */
    volatile Runnable onAttach = () -> {};

    /** The host as the next engine finds it. */
    HostFeatures host = HostFeatures.probe();

    /** The runtimes of the next engine instance. In a JVM from {@code bin/lib/own-network}, the default is crun. */
    Runtimes runtimes = new Runtimes(
            Map.of("runc", "runc", "crun", "crun"), host.mixedCgroups() ? "runc" : "crun", Runtimes.CALL_TIMEOUT);

    public Instance instance;

    /** One engine instance, from start to crash or close. */
    public final class Instance implements AutoCloseable {
        final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
        final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
        final Pipes pipes = new Pipes(executor);
        final ContainerContext context;
        final Containers containers;
        final Execs execs;
        final Networking networking;
        final Volumes volumes;

        Instance() throws IOException, InterruptedException {
            ContainerRecordStore directory = new ContainerRecordStore(fixture.directory.resolve("containers"));
            networking = networkingFactory == null
                    ? new NoNetworks()
                    : networkingFactory.make(directory, executor, events::add);
            volumes = new Volumes(
                    fixture.directory.resolve("volumes"),
                    new VolumePlugins(
                            fixture.directory.resolve("plugins"),
                            List.of(fixture.directory.resolve("plugins")),
                            fixture.loops,
                            executor),
                    fences.root(),
                    executor,
                    InstantSource.system(),
                    events::add);
            context = new ContainerContext(
                    fixture.containerd,
                    new LayerStore(fixture.containerd, "overlayfs"),
                    pipes,
                    directory,
                    new TaskLogs(fixture.directory.resolve("logs"), InstantSource.system()),
                    fixture.directory.resolve("pipes"),
                    networking,
                    new VolumeMounts(
                            volumes,
                            fences,
                            new ImageMounts(
                                    fixture.containerd,
                                    new LayerStore(fixture.containerd, "overlayfs"),
                                    (_, _) -> image),
                            fixture.directory.resolve("mounts"),
                            executor),
                    new DockerDataRoot(fixture.directory.resolve("docker"), fixture.directory),
                    runtimes.checkedAgainst(host),
                    host,
                    new CdiSpecs(List.of(fixture.directory.resolve("cdi"))),
                    "/skep-test",
                    InstantSource.system(),
                    executor,
                    timer,
                    new OperationLimit(timer),
                    new OperationLimit(timer),
                    this::publish,
                    new Timings(),
                    new AtomicBoolean());
            containers = new Containers(
                    context,
                    (reference, platform) -> image,
                    new LogDrivers(directory::directory, fixture.loops, executor, fixture.directory.resolve("journal")),
                    HostConfig.getDefaultInstance(),
                    replacement);
            execs = new Execs(context);
        }

        private void publish(EngineEvent event) {
            events.add(event);
            listeners.publish(event);
        }

        /** Stops without cleanup, like a killed process. Threads exit when their pipes close. */
        @Override
        public void close() {
            pipes.close();
            timer.shutdownNow();
            executor.shutdownNow();
        }
    }

    private final class NoNetworks implements Networking {
        @Override
        public void validate(ContainerRecord container) {
            // Every container has a loopback.
        }

        @Override
        public AttachResult attach(ContainerRecord container) {
            onAttach.run();
            return new AttachResult("", Map.of(), List.of());
        }

        @Override
        public void detach(ContainerRecord container) {
            if (failingDetaches.getAndUpdate(left -> Math.max(0, left - 1)) > 0) {
                throw EngineException.internal("failed to detach from networks", new IOException("no buffers"));
            }
            CompletableFuture<Void> reached = hangingDetach.getAndSet(null);
            if (reached != null) {
                reached.complete(null);
                new CompletableFuture<Void>().join();
            }
        }
    }

    /** Creates the networking of one engine instance. */
    interface NetworkingFactory {
        Networking make(ContainerRecordStore directory, ExecutorService executor, Consumer<EngineEvent> events)
                throws IOException;
    }

    /** @param imageConfig the image's default container configuration */
    TestEngine(Config imageConfig) throws Exception {
        this(imageConfig, null);
    }

    TestEngine(Config imageConfig, @Nullable NetworkingFactory networkings) throws Exception {
        this.networkingFactory = networkings;
        Lease lease = Lease.permanent(fixture.containerd, "image", Map.of());
        byte[] layer = layer();
        Descriptor descriptor = Descriptor.newBuilder()
                .setMediaType("application/vnd.oci.image.layer.v1.tar")
                .setDigest(Digests.of(layer))
                .setSize(layer.length)
                .build();
        new ContentStore(fixture.containerd)
                .write(
                        "l",
                        descriptor.getDigest(),
                        0,
                        layer.length,
                        new ByteArrayInputStream(layer),
                        Map.of(),
                        lease.interceptor());
        String chain = new LayerStore(fixture.containerd, "overlayfs")
                .unpack(List.of(descriptor), List.of(descriptor.getDigest()), lease);
        image = new Image("sha256:1", "sha256:2", imageConfig, chain, "linux/amd64");
        instance = new Instance();
    }

    public TestEngine() throws Exception {
        this(Config.newBuilder().addCmd("sh").build());
    }

    private static byte[] layer() throws IOException {
        Tar tar = new Tar().directory("bin").executable("bin/busybox", Files.readAllBytes(Path.of("/bin/busybox")));
        for (String name : List.of(
                "sh", "cat", "sleep", "echo", "id", "kill", "head", "yes", "true", "ls", "stty", "mount", "grep",
                "touch", "test", "ps", "dd", "mkdir", "ln", "rm", "stat", "tr", "df", "unshare", "chmod", "nproc",
                "find")) {
            tar.link("bin/" + name, "busybox");
        }
        return tar.directory("etc")
                .directory("home")
                .directory("tmp")
                .directory("data")
                .file("data/seed", "from the image\n")
                .directory("data/deep")
                .file("data/deep/er", "deeper\n")
                .file("etc/passwd", "root:x:0:0::/root:/bin/sh\nbee:x:1234:2345::/home:/bin/sh\n")
                .file("etc/group", "root:x:0:\nhive:x:2345:\nswarm:x:3456:root,bee\n")
                .bytes();
    }

    public Volumes volumes() {
        return instance.volumes;
    }

    public Containers containers() {
        return instance.containers;
    }

    public Execs execs() {
        return instance.execs;
    }

    /** Makes the next network detach hang forever, in an engine without networks. Completes when it is reached. */
    CompletableFuture<Void> hangAtNextDetach() {
        CompletableFuture<Void> reached = new CompletableFuture<>();
        hangingDetach.set(reached);
        return reached;
    }

    /** Simulates killing the engine. */
    void crash() {
        instance.close();
    }

    /** Starts a new engine on the same directories. */
    void recover() throws Exception {
        instance = new Instance();
        instance.containers.recover();
    }

    /** Kills the engine and starts the next at once. */
    public void restart() throws Exception {
        crash();
        recover();
    }

    static CreateContainer createRequest(HostConfig host, Config config) {
        return CreateContainer.newBuilder()
                .setHostConfig(host)
                .setConfig(config.toBuilder().setImage("bb"))
                .build();
    }

    public static CreateContainer createRequest(HostConfig host, String... command) {
        return createRequest(
                host, Config.newBuilder().addAllCmd(Arrays.asList(command)).build());
    }

    public static CreateContainer createRequest(String... command) {
        return createRequest(HostConfig.getDefaultInstance(), command);
    }

    /** Runs a container until it exits, and returns its output lines. */
    List<String> run(CreateContainer asked) throws Exception {
        Container container = instance.containers.create("", asked, "");
        try {
            CompletableFuture<Integer> exit = container.waitFor("next-exit");
            container.start();
            exit.get(60, TimeUnit.SECONDS);
            return log(container);
        } finally {
            instance.containers.remove(container, true, true);
        }
    }

    /** Starts a container that runs indefinitely. */
    Container startSleeper(HostConfig host) {
        Container container = instance.containers.create("", createRequest(host, "sleep", "100000"), "");
        container.start();
        return container;
    }

    public static List<String> log(Container container) throws Exception {
        return log(container, ALL);
    }

    static List<String> log(Container container, LogOptions options) throws Exception {
        List<String> lines = new ArrayList<>();
        container.log().read(options, read -> lines.addAll(texts(read)));
        return lines;
    }

    public static List<String> texts(List<LogLine> lines) {
        return lines.stream().map(line -> line.text().toStringUtf8().strip()).toList();
    }

    public static void awaitLine(Container container, String wanted) throws Exception {
        container.log().read(FOLLOW, lines -> !texts(lines).contains(wanted));
    }

    /** Consumes events until one matches. */
    public EngineEvent awaitEvent(Predicate<EngineEvent> wanted) throws InterruptedException {
        while (true) {
            EngineEvent event = events.poll(60, TimeUnit.SECONDS);
            if (event == null) {
                throw new AssertionError("no such event came");
            }
            if (wanted.test(event)) {
                return event;
            }
        }
    }

    /** Removes all containers. */
    void clear() throws InterruptedException {
        for (Container container : instance.containers.all()) {
            instance.containers.remove(container, true, true);
        }
        events.clear();
    }

    @Override
    public void close() throws IOException {
        instance.close();
        fixture.close();
    }
}
