package io.skep.registry;

import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.agent.transport.ManagerTransport;
import io.skep.wire.ClusterRegistryGrpc;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.Peer;
import io.skep.wire.Registry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Forwards registry requests to a manager that stores images. It keeps using one manager as long as that responds,
 * because an upload exists only on the manager where it started. Thread-safe.
 */
public final class ClusterRegistryClient implements RemoteRegistry, AutoCloseable {
    private static final int TIMEOUT_SECONDS = 12;

    private final Managers managers;
    private final ManagerTransport transport;
    private final ReentrantLock choosing = new ReentrantLock();
    private final AtomicReference<ManagerTransport.@Nullable Connection> chosen = new AtomicReference<>();
    private volatile Registry settings = Registry.getDefaultInstance();

    /** Supplies the current managers. */
    @FunctionalInterface
    public interface Managers {
        List<Peer> all() throws IOException;
    }

    public ClusterRegistryClient(Managers managers, ManagerTransport transport) {
        this.managers = managers;
        this.transport = transport;
    }

    @Override
    public Registry settings() {
        return settings;
    }

    public void updateSettings(Registry now) {
        settings = now;
    }

    /** Queries the registry settings, for a daemon that has no agent session to deliver them. */
    public void refresh() throws IOException, InterruptedException {
        updateSettings(readSettings(call(settingsRequest())));
    }

    @Override
    public BlockingClientCall<NodeRequest, NodeAnswer> call(NodeRequest head) throws IOException, InterruptedException {
        ManagerTransport.Connection known = chosen.get();
        if (known != null) {
            try {
                return call(known, head);
            } catch (IOException _) {
                chosen.compareAndSet(known, null);
                known.close();
            }
        }
        return call(choose(), head);
    }

    private static BlockingClientCall<NodeRequest, NodeAnswer> call(
            ManagerTransport.Connection manager, NodeRequest head) throws IOException, InterruptedException {
        BlockingClientCall<NodeRequest, NodeAnswer> call =
                ClusterRegistryGrpc.newBlockingV2Stub(manager.channel()).call();
        boolean taken = false;
        try {
            call.write(head, TIMEOUT_SECONDS, TimeUnit.SECONDS);
            var _ = next(call);
            taken = true;
            return call;
        } catch (StatusException | TimeoutException e) {
            throw failure(e);
        } finally {
            if (!taken) {
                call.cancel("request not accepted", null);
            }
        }
    }

    private ManagerTransport.Connection choose() throws IOException, InterruptedException {
        choosing.lockInterruptibly();
        try {
            ManagerTransport.Connection meanwhile = chosen.get();
            if (meanwhile != null) {
                return meanwhile;
            }
            List<Peer> all = new ArrayList<>(managers.all());
            Collections.shuffle(all);
            StringBuilder refusals = new StringBuilder("no manager serves the cluster's registry");
            for (Peer manager : all) {
                ManagerTransport.Connection connection = transport.open(manager.getAddr());
                try {
                    var _ = readSettings(call(connection, settingsRequest()));
                    chosen.set(connection);
                    return connection;
                } catch (IOException e) {
                    refusals.append("; ").append(manager.getAddr()).append(": ").append(e.getMessage());
                } finally {
                    if (!connection.equals(chosen.get())) {
                        connection.close();
                    }
                }
            }
            throw new IOException(refusals.toString());
        } finally {
            choosing.unlock();
        }
    }

    private static NodeRequest settingsRequest() {
        return NodeRequest.newBuilder()
                .setMethod("GET")
                .setUri(SETTINGS)
                .setEnd(true)
                .build();
    }

    private static Registry readSettings(BlockingClientCall<NodeRequest, NodeAnswer> call)
            throws IOException, InterruptedException {
        try {
            if (next(call).getStatus() != 200) {
                throw new IOException("the manager does not store images");
            }
            return Registry.parseFrom(next(call).getData());
        } finally {
            call.cancel("response complete", null);
        }
    }

    private static NodeAnswer next(BlockingClientCall<NodeRequest, NodeAnswer> call)
            throws IOException, InterruptedException {
        try {
            NodeAnswer answer = call.read(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            if (answer == null) {
                throw new IOException("the manager closed the stream");
            }
            return answer;
        } catch (StatusException | TimeoutException e) {
            throw failure(e);
        }
    }

    private static IOException failure(Exception cause) {
        return new IOException(cause instanceof StatusException ? cause.getMessage() : "the request timed out", cause);
    }

    @Override
    public void close() {
        ManagerTransport.Connection last = chosen.getAndSet(null);
        if (last != null) {
            last.close();
        }
    }
}
