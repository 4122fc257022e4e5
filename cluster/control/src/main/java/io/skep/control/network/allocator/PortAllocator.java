package io.skep.control.network.allocator;

import io.skep.control.model.BoundPorts;
import io.skep.store.ClusterState;
import io.skep.wire.PortConfig;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Allocates the routing mesh's published ports and tracks the service that owns each. */
final class PortAllocator {
    private static final int DYNAMIC_FIRST = 30000;
    private static final int DYNAMIC_LAST = 32767;

    private record Key(int protocol, int port) {}

    private final Map<Key, String> owners = new HashMap<>();
    private int next = DYNAMIC_FIRST;

    /** Claims a port for a service; returns false if another service owns it. */
    boolean claim(PortConfig port, String serviceId) {
        String current = owners.putIfAbsent(key(port), serviceId);
        return current == null || current.equals(serviceId);
    }

    /** Returns the service that has the port, or null. */
    @Nullable
    String owner(PortConfig port) {
        return owners.get(key(port));
    }

    /** Releases a port if the service owns it, and returns whether it did. */
    boolean release(PortConfig port, String serviceId) {
        return owners.remove(key(port), serviceId);
    }

    /**
     * Allocates a port of the dynamic range that is neither published nor bound to an address.
     *
     * @throws AllocationException if the range is exhausted
     */
    int allocate(PortConfig.Protocol protocol, String serviceId, ClusterState state) throws AllocationException {
        Set<Key> bound = state.services().values().stream()
                .flatMap(service -> BoundPorts.of(service.getSpec().getTask()).stream())
                .map(port -> key(BoundPorts.portConfig(port)))
                .collect(Collectors.toSet());
        for (int tried = DYNAMIC_FIRST; tried <= DYNAMIC_LAST; tried++) {
            int port = next;
            next = next == DYNAMIC_LAST ? DYNAMIC_FIRST : next + 1;
            Key key = new Key(protocol.getNumber(), port);
            if (!bound.contains(key) && owners.putIfAbsent(key, serviceId) == null) {
                return port;
            }
        }
        throw new AllocationException("all dynamic ports from " + DYNAMIC_FIRST + " to " + DYNAMIC_LAST
                + " are in use; specify a published port");
    }

    private static Key key(PortConfig port) {
        return new Key(port.getProtocolValue(), port.getPublishedPort());
    }
}
