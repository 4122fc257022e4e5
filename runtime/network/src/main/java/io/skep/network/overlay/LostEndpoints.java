package io.skep.network.overlay;

import io.skep.network.service.ServiceNetwork;
import java.net.InetAddress;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Resets the connections between local containers and remote endpoints that are gone. A lost node has closed none of
 * them, so a client would wait for its response, and a server would keep the client's locks. Guarded by its owner.
 */
final class LostEndpoints {
    /** Batches a node's endpoints, and lets gossip correct a mistake first. */
    private static final int DELAY_MILLIS = 2000;

    /** Kernels limit the rate of the packets that a reset takes, and those may be lost. */
    private static final int REPEAT_MILLIS = 5000;

    private final Map<String, JoinedNetwork> networks;
    private final ServiceNetwork services;
    private final OverlayTimer timer;
    private final Map<String, Set<InetAddress>> pending = new HashMap<>();

    /** @param networks a read-only view of the joined networks, by id */
    LostEndpoints(Map<String, JoinedNetwork> networks, ServiceNetwork services, OverlayTimer timer) {
        this.networks = networks;
        this.services = services;
        this.timer = timer;
    }

    /** @param addresses those of an endpoint, or the virtual IPs that led to it */
    void add(JoinedNetwork joined, Collection<InetAddress> addresses) {
        if (joined.network.ingress() || addresses.isEmpty()) {
            return;
        }
        if (pending.isEmpty()) {
            timer.after(DELAY_MILLIS, () -> {
                Map<String, Set<InetAddress>> batch = Map.copyOf(pending);
                pending.clear();
                batch.forEach(this::reset);
                timer.after(REPEAT_MILLIS, () -> batch.forEach(this::reset));
            });
        }
        pending.computeIfAbsent(joined.network.id(), _ -> new HashSet<>()).addAll(addresses);
    }

    private void reset(String network, Set<InetAddress> addresses) {
        JoinedNetwork joined = networks.get(network);
        if (joined == null) {
            return;
        }
        // The endpoint may have returned, or another may have its address now.
        Set<InetAddress> absent = new HashSet<>(addresses);
        joined.peers
                .values()
                .forEach(peer -> RemoteEndpoints.addresses(peer.value()).forEach(absent::remove));
        joined.endpoints.values().forEach(local -> local.addresses().forEach(each -> absent.remove(each.address())));
        services.resetConnections(network, addresses, absent);
    }
}
