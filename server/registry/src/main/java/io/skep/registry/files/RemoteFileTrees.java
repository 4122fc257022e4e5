package io.skep.registry.files;

import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.agent.transport.ManagerTransport;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTreeSource;
import io.skep.wire.ClusterRegistryGrpc;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.Peer;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/** Reads the file trees of this node's tasks from a manager, and stays with one while it responds. Thread-safe. */
public final class RemoteFileTrees implements FileTreeSource, AutoCloseable {
    public static final String PATH = "/files/trees/";

    /** The status for a tree that no manager has. */
    public static final int LOST = 410;

    private static final Duration ACCEPT_TIMEOUT = Duration.ofSeconds(12);

    /** The manager may have to fetch the part first. */
    private static final Duration RESPONSE_TIMEOUT = Duration.ofMinutes(2);

    private final Supplier<List<Peer>> managers;
    private final ManagerTransport transport;
    private final Map<String, ManagerTransport.Connection> connections = new HashMap<>();
    private volatile String preferred = "";
    private boolean closed;

    public RemoteFileTrees(Supplier<List<Peer>> managers, ManagerTransport transport) {
        this.managers = managers;
        this.transport = transport;
    }

    @Override
    public InputStream index(String stack, String tree) throws IOException {
        return open(PATH + tree + FileTreePeers.query(stack));
    }

    @Override
    public InputStream part(String stack, String tree, FileTree.Part part) throws IOException {
        return open(PATH + tree + "/parts/" + part.digest() + FileTreePeers.query(stack));
    }

    private InputStream open(String uri) throws IOException {
        List<String> addresses =
                new ArrayList<>(managers.get().stream().map(Peer::getAddr).toList());
        Collections.shuffle(addresses);
        String first = preferred;
        if (addresses.remove(first)) {
            addresses.addFirst(first);
        }
        StringBuilder failures = new StringBuilder("failed to read shipped files from a manager");
        for (String address : addresses) {
            NodeCallResponse response;
            try {
                response = request(address, uri);
            } catch (InterruptedIOException e) {
                throw e;
            } catch (IOException e) {
                // A new connection does not wait for the backoff of the failed one.
                disconnect(address);
                failures.append("; ").append(address).append(": ").append(e.getMessage());
                continue;
            }
            if (response.status() == 200) {
                preferred = address;
                return response;
            }
            if (response.status() == LOST) {
                throw new FileNotFoundException(response.error());
            }
            failures.append("; ").append(address).append(": ").append(response.error());
        }
        throw new IOException(failures.toString());
    }

    private NodeCallResponse request(String address, String uri) throws IOException {
        BlockingClientCall<NodeRequest, NodeAnswer> call = ClusterRegistryGrpc.newBlockingV2Stub(
                        connect(address).channel())
                .call();
        NodeRequest request = NodeRequest.newBuilder()
                .setMethod("GET")
                .setUri(uri)
                .setEnd(true)
                .build();
        try {
            call.write(request, ACCEPT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (StatusException | TimeoutException e) {
            throw new IOException(e instanceof StatusException ? e.getMessage() : "the connection timed out", e);
        } catch (InterruptedException _) {
            call.cancel("interrupted", null);
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
        var _ = NodeCallResponse.next(call, ACCEPT_TIMEOUT);
        return NodeCallResponse.await(call, RESPONSE_TIMEOUT);
    }

    private synchronized ManagerTransport.Connection connect(String address) throws IOException {
        if (closed) {
            throw new IOException("this node is stopping");
        }
        ManagerTransport.Connection connection = connections.get(address);
        if (connection == null) {
            connection = transport.open(address);
            connections.put(address, connection);
        }
        return connection;
    }

    private synchronized void disconnect(String address) {
        ManagerTransport.Connection connection = connections.remove(address);
        if (connection != null) {
            connection.close();
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        connections.values().forEach(ManagerTransport.Connection::close);
        connections.clear();
    }
}
