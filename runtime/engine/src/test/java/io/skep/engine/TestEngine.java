package io.skep.engine;

import io.skep.common.Digests;
import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.containerd.ContainerdFixture;
import io.skep.containerd.Contents;
import io.skep.containerd.Layers;
import io.skep.containerd.Lease;
import io.skep.containerd.Tar;
import io.skep.containerd.types.Descriptor;
import io.skep.engine.log.LogDrivers;
import io.skep.engine.log.LogLine;
import io.skep.engine.log.LogOptions;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.runtime.Host;
import io.skep.engine.runtime.Runtimes;
import io.skep.engine.volume.DockerDataRoot;
import io.skep.engine.volume.ImageMounts;
import io.skep.engine.volume.VolumeMounts;
import io.skep.engine.volume.Volumes;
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
    private final Image image;
    private final @Nullable Networkings networkings;
    private final AtomicReference<@Nullable CompletableFuture<Void>> detachThatHangs = new AtomicReference<>();
    final AtomicInteger detachesThatFail = new AtomicInteger();
    /** What the next life of the engine runs containers with. */
    Runtimes runtimes = new Runtimes(Map.of("runc", "runc", "crun", "crun"), "runc", Runtimes.PATIENCE);

    /** The host as the next engine finds it. */
    Host host = Host.probe();

    public Life life;

    /** One engine instance, from start to crash or close. */
    public final class Life implements AutoCloseable {
        final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
        final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
        final Pipes pipes = new Pipes(executor);
        final ContainerParts parts;
        final Containers containers;
        final Execs execs;
        final Networking networking;
        final Volumes volumes;

        Life() throws IOException, InterruptedException {
            ContainerFolder folder = new ContainerFolder(fixture.folder.resolve("containers"));
            networking = networkings == null ? new NoNetworks() : networkings.make(folder, executor, events::add);
            volumes = new Volumes(fixture.folder.resolve("volumes"), InstantSource.system(), events::add);
            parts = new ContainerParts(
                    fixture.containerd,
                    new Layers(fixture.containerd, "overlayfs"),
                    pipes,
                    folder,
                    fixture.folder.resolve("pipes"),
                    networking,
                    new VolumeMounts(
                            volumes,
                            new ImageMounts(
                                    fixture.containerd, new Layers(fixture.containerd, "overlayfs"), (_, _) -> image),
                            fixture.folder.resolve("mounts"),
                            executor),
                    new DockerDataRoot(fixture.folder.resolve("docker"), fixture.folder),
                    runtimes.on(host),
                    host,
                    "/skep-test",
                    InstantSource.system(),
                    executor,
                    timer,
                    this::tell,
                    new AtomicBoolean());
            containers = new Containers(
                    parts,
                    (reference, platform) -> image,
                    new LogDrivers(folder::of, fixture.loops, executor, fixture.folder.resolve("journal")),
                    HostConfig.getDefaultInstance());
            execs = new Execs(parts);
        }

        private void tell(EngineEvent event) {
            events.add(event);
            listeners.tell(event);
        }

        /** Goes away without a word, as a killed process does; threads end with their pipes. */
        @Override
        public void close() {
            pipes.close();
            timer.shutdownNow();
            executor.shutdownNow();
        }
    }

    private final class NoNetworks implements Networking {
        @Override
        public void check(ContainerRecord container) {
            // Every container has a loopback.
        }

        @Override
        public Attached attach(ContainerRecord container) {
            return new Attached("", Map.of(), List.of());
        }

        @Override
        public void detach(ContainerRecord container) {
            if (detachesThatFail.getAndUpdate(left -> Math.max(0, left - 1)) > 0) {
                throw EngineException.internal("failed to detach from networks", new IOException("no buffers"));
            }
            CompletableFuture<Void> reached = detachThatHangs.getAndSet(null);
            if (reached != null) {
                reached.complete(null);
                new CompletableFuture<Void>().join();
            }
        }
    }

    /** Creates the networking of one engine instance. */
    interface Networkings {
        Networking make(ContainerFolder folder, ExecutorService executor, Consumer<EngineEvent> events)
                throws IOException;
    }

    /** @param imageConfig what the image says of its containers */
    TestEngine(Config imageConfig) throws Exception {
        this(imageConfig, null);
    }

    TestEngine(Config imageConfig, @Nullable Networkings networkings) throws Exception {
        this.networkings = networkings;
        Lease lease = Lease.permanent(fixture.containerd, "image", Map.of());
        byte[] layer = layer();
        Descriptor descriptor = Descriptor.newBuilder()
                .setMediaType("application/vnd.oci.image.layer.v1.tar")
                .setDigest(Digests.of(layer))
                .setSize(layer.length)
                .build();
        new Contents(fixture.containerd)
                .write(
                        "l",
                        descriptor.getDigest(),
                        0,
                        layer.length,
                        new ByteArrayInputStream(layer),
                        Map.of(),
                        lease.interceptor());
        String chain = new Layers(fixture.containerd, "overlayfs")
                .unpack(List.of(descriptor), List.of(descriptor.getDigest()), lease);
        image = new Image("sha256:1", "sha256:2", imageConfig, chain, "linux/amd64");
        life = new Life();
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

    public Containers containers() {
        return life.containers;
    }

    /** Lets an engine without networks hang for ever the next time that a container leaves them; tells when it does. */
    CompletableFuture<Void> hangAtNextDetach() {
        CompletableFuture<Void> reached = new CompletableFuture<>();
        detachThatHangs.set(reached);
        return reached;
    }

    /** Kills the engine, so to speak. */
    void die() {
        life.close();
    }

    /** Starts the next engine on the same folders. */
    void rise() throws Exception {
        life = new Life();
        life.containers.recover();
    }

    /** Kills the engine and starts the next at once. */
    public void startAgain() throws Exception {
        die();
        rise();
    }

    static CreateContainer asked(HostConfig host, Config config) {
        return CreateContainer.newBuilder()
                .setHostConfig(host)
                .setConfig(config.toBuilder().setImage("bb"))
                .build();
    }

    static CreateContainer asked(HostConfig host, String... command) {
        return asked(host, Config.newBuilder().addAllCmd(Arrays.asList(command)).build());
    }

    public static CreateContainer asked(String... command) {
        return asked(HostConfig.getDefaultInstance(), command);
    }

    /** Runs a container to its end and returns the lines it wrote. */
    List<String> run(CreateContainer asked) throws Exception {
        Container container = life.containers.create("", asked, "");
        try {
            CompletableFuture<Integer> exit = container.when("next-exit");
            container.start();
            exit.get(60, TimeUnit.SECONDS);
            return log(container);
        } finally {
            life.containers.remove(container, true, true);
        }
    }

    /** Makes and starts a container that runs for ever. */
    Container sleeper(HostConfig host) {
        Container container = life.containers.create("", asked(host, "sleep", "100000"), "");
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

    /** Takes events until one is as wanted. */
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
        for (Container container : life.containers.all()) {
            life.containers.remove(container, true, true);
        }
        events.clear();
    }

    @Override
    public void close() throws IOException {
        life.close();
        fixture.close();
    }
}
