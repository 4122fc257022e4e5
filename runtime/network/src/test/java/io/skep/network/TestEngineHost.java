package io.skep.network;

import io.skep.common.EngineEvent;
import io.skep.common.network.NetworkSettings;
import io.skep.engine.record.ContainerRecord;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The networking of an engine without the engine. Its host is the network namespace 192.0.2.1; a second namespace,
 * 192.0.2.2, is the outside network and has no route to containers.
 */
final class TestEngineHost implements ContainerRecords, AutoCloseable {
    private final Path directory;
    private final TestHosts hosts;
    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
    private final Map<String, TestContainer> containers = new ConcurrentHashMap<>();
    private final List<EngineEvent> events = new CopyOnWriteArrayList<>();
    private Networks networks;
    private LocalNetworking networking;

    TestEngineHost(Path directory) throws IOException {
        this.directory = directory;
        hosts = TestHosts.in(directory);
        TestHosts.sh(host(), "ip address add 2001:db8::1/64 dev u0 nodad");
        TestHosts.sh(outside(), "ip address add 2001:db8::100/64 dev u0 nodad");
        open(NetworkSettings.DEFAULT);
    }

    private void open(NetworkSettings settings) throws IOException {
        networks = new Networks(
                directory.resolve("networks"), runDirectory(), host(), settings, InstantSource.system(), events::add);
        networking = new LocalNetworking(
                networks, runDirectory().resolve("netns"), new NetworkFiles(this, settings), executor);
    }

    /** Replaces the engine as after a crash, and recovers these containers. */
    void restart(NetworkSettings settings, TestContainer... running) throws IOException {
        networking.closeSockets();
        open(settings);
        networking.recover(Stream.of(running).map(TestContainer::id).collect(Collectors.toSet()));
    }

    NetworkNamespace host() {
        return hosts.one();
    }

    NetworkNamespace outside() {
        return hosts.other();
    }

    Networks networks() {
        return networks;
    }

    LocalNetworking networking() {
        return networking;
    }

    List<EngineEvent> events() {
        return events;
    }

    Path runDirectory() {
        return directory.resolve("run");
    }

    @Override
    public Path directory(String id) {
        return directory.resolve("containers").resolve(id);
    }

    @Override
    public ContainerRecord read(String id) {
        return Objects.requireNonNull(containers.get(id)).record();
    }

    /** Validates and registers a container, which is not running yet. */
    TestContainer create(ContainerRecord.Builder record) {
        String id = "%02x".formatted(containers.size() + 1).repeat(32);
        record.setId(id).getConfigBuilder().setHostname(Networks.shortId(id));
        networking.validate(record.build());
        record.putAllEndpoints(networking.plannedEndpoints(record.build()));
        TestContainer container = new TestContainer(this::networking, record.build());
        containers.put(id, container);
        return container;
    }

    /** Stops all containers, removes their networks and shuts the engine down. */
    void shutDown() throws IOException {
        for (TestContainer container : containers.values()) {
            container.stop();
        }
        networks.prune(_ -> true);
        networking.close();
    }

    @Override
    public void close() throws IOException {
        try (hosts) {
            networking.closeSockets();
            executor.shutdownNow();
        }
    }
}
