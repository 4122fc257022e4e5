package io.skep.engine.container;

import io.skep.common.EngineException;
import io.skep.common.Timings.Operation;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.network.Networking;
import io.skep.network.SandboxObservation;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;

/** Changes and observes the network endpoints and links of one container. Thread-safe. */
public final class ContainerConnections {
    private final ContainerContext context;
    private final LockedRecord stored;

    ContainerConnections(ContainerContext context, LockedRecord stored) {
        this.context = context;
        this.stored = stored;
    }

    /** See {@link Networking#observe}. Takes no lock, so it fails or returns nothing if the container stops. */
    public SandboxObservation observe(boolean withUdp, BooleanSupplier ownSetup) throws IOException {
        return context.networking().observe(stored.get(), withUdp, ownSetup);
    }

    /** Connects the container to a network, immediately if it is running. */
    public void connect(String network, EndpointSettings requested) {
        stored.lock().lock();
        try {
            rejectIfRemoving();
            long startNanos = System.nanoTime();
            Map.Entry<String, EndpointSettings> endpoint =
                    context.networking().connect(stored.get(), network, requested);
            context.timings().finished(Operation.NETWORK_ACTION, "connect", startNanos);
            stored.save(stored.get().toBuilder()
                    .putEndpoints(endpoint.getKey(), endpoint.getValue())
                    .clearPorts()
                    .putAllPorts(context.networking().ports(stored.id()))
                    .build());
        } finally {
            stored.lock().unlock();
        }
    }

    /** Disconnects the container from a network, immediately if it is running. */
    public void disconnect(String network) {
        stored.lock().lock();
        try {
            rejectIfRemoving();
            String name = context.networking().disconnect(stored.get(), network);
            stored.save(stored.get().toBuilder()
                    .removeEndpoints(name)
                    .clearPorts()
                    .putAllPorts(context.networking().ports(stored.id()))
                    .build());
        } finally {
            stored.lock().unlock();
        }
    }

    void removeLink(String alias) {
        stored.lock().lock();
        try {
            HostConfig host = stored.get().getHostConfig();
            List<String> remaining = host.getLinksList().stream()
                    .filter(link -> !link.endsWith("/" + alias))
                    .toList();
            if (remaining.size() == host.getLinksCount()) {
                throw EngineException.notFound(
                        "No such container: " + stored.get().getName() + "/" + alias);
            }
            stored.save(stored.get().toBuilder()
                    .setHostConfig(host.toBuilder().clearLinks().addAllLinks(remaining))
                    .build());
            context.networking().unlinked(stored.get());
        } finally {
            stored.lock().unlock();
        }
    }

    private void rejectIfRemoving() {
        if (stored.status() == ContainerStatus.REMOVING || stored.status() == ContainerStatus.DEAD) {
            throw EngineException.conflict("container " + stored.id()
                    + " is marked for removal and cannot be connected or disconnected to the network");
        }
    }

    /** Releases the container's endpoints and keeps their requested settings. Called under the lock. */
    void leaveAll() {
        context.networking().detach(stored.get());
        clearEndpointState();
    }

    void clearEndpointState() {
        ContainerRecord.Builder cleared = stored.get().toBuilder().clearPorts().clearSandboxKey();
        stored.get()
                .getEndpointsMap()
                .forEach((network, settings) ->
                        cleared.putEndpoints(network, context.networking().requestedSettings(settings)));
        stored.setUnsaved(cleared.build());
    }
}
