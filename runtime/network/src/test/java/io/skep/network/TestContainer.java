package io.skep.network;

import io.skep.common.EngineException;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.EndpointSettings;
import io.skep.network.kernel.NetworkNamespace;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** A container that has a sandbox but no process. It calls {@link Networking} as the engine does. */
final class TestContainer {
    private final Supplier<Networking> networking;
    private final List<Closeable> servers = new ArrayList<>();
    private ContainerRecord record;

    TestContainer(Supplier<Networking> networking, ContainerRecord record) {
        this.networking = networking;
        this.record = record;
    }

    String id() {
        return record.getId();
    }

    ContainerRecord record() {
        return record;
    }

    NetworkNamespace namespace() {
        return NetworkNamespace.at(Path.of(record.getSandboxKey()));
    }

    void start() {
        Networking.AttachResult result;
        try {
            result = networking.get().attach(record);
        } catch (EngineException e) {
            networking.get().detach(record);
            throw e;
        }
        record = record.toBuilder()
                .setSandboxKey(result.namespace())
                .putAllEndpoints(result.endpoints())
                .putAllPorts(result.ports())
                .build();
    }

    /** Sends the container's name to each client of port 80. */
    void serve() throws IOException {
        servers.add(greet(namespace(), new InetSocketAddress(80), record.getName()));
    }

    /** Starts a TCP server that sends a text to each client. */
    static Closeable greet(NetworkNamespace namespace, InetSocketAddress address, String text) throws IOException {
        ServerSocketChannel server =
                namespace.run(() -> ServerSocketChannel.open().bind(address));
        Thread.startVirtualThread(() -> {
            while (server.isOpen()) {
                try (SocketChannel client = server.accept()) {
                    client.write(StandardCharsets.UTF_8.encode(text));
                } catch (IOException _) {
                    // The client has gone, or the server was closed.
                }
            }
        });
        return server;
    }

    void stop() throws IOException {
        for (Closeable server : servers) {
            server.close();
        }
        networking.get().detach(record);
        ContainerRecord.Builder stopped = record.toBuilder().clearSandboxKey().clearPorts();
        record.getEndpointsMap()
                .forEach((name, settings) ->
                        stopped.putEndpoints(name, networking.get().requestedSettings(settings)));
        record = stopped.build();
    }

    void connect(String network, EndpointSettings requested) {
        Map.Entry<String, EndpointSettings> endpoint = networking.get().connect(record, network, requested);
        record = record.toBuilder()
                .putEndpoints(endpoint.getKey(), endpoint.getValue())
                .build();
    }

    void disconnect(String network) {
        record = record.toBuilder()
                .removeEndpoints(networking.get().disconnect(record, network))
                .build();
    }

    void rename(String name) {
        record = record.toBuilder().setName(name).build();
        networking.get().renamed(record);
    }
}
