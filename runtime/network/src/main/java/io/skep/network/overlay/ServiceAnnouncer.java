package io.skep.network.overlay;

import io.skep.common.Subnet;
import io.skep.gossip.Gossip;
import io.skep.gossip.wire.EndpointRecord;
import io.skep.gossip.wire.PeerRecord;
import io.skep.network.service.ServiceNetwork;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Announces this node's endpoints to the cluster and withdraws them, and acknowledges the withdrawals of other nodes.
 * Guarded by its owner.
 */
final class ServiceAnnouncer {
    /** When an acknowledgment is sent again, because a datagram may be lost. */
    private static final List<Integer> ACK_RETRY_MILLIS = List.of(300, 1500);

    /** How long Docker Engines, which never acknowledge, get to stop sending new connections. */
    private static final int DOCKER_DRAIN_MILLIS = 2000;

    private static final String THIS_NODE = "";

    /**
     * An endpoint withdrawal that some nodes have not acknowledged yet.
     *
     * @param nodes the nodes that may still send it new connections
     */
    private record PendingDrain(Set<String> nodes, CompletableFuture<Void> done) {}

    private final Map<String, JoinedNetwork> networks;
    private final Supplier<NodeNetworkConfig> config;
    private final ServiceNetwork services;
    private final ServiceBindings bindings;
    private final OverlayTimer timer;

    /** By endpoint id. */
    private final Map<String, PendingDrain> pendingDrains = new HashMap<>();

    private Set<String> members = Set.of();
    private @Nullable Gossip gossip;

    /**
     * @param networks a read-only view of the joined networks, by id
     * @param config called only while there is a gossip instance
     */
    ServiceAnnouncer(
            Map<String, JoinedNetwork> networks,
            Supplier<NodeNetworkConfig> config,
            ServiceNetwork services,
            ServiceBindings bindings,
            OverlayTimer timer) {
        this.networks = networks;
        this.config = config;
        this.services = services;
        this.bindings = bindings;
        this.timer = timer;
    }

    /** Sets the gossip instance. Without one, announcements are only recorded, for the next {@link #joinNetwork}. */
    void setGossip(@Nullable Gossip next) {
        gossip = next;
    }

    /** Joins a network in gossip, and announces all its local endpoints. */
    void joinNetwork(JoinedNetwork joined) {
        if (gossip != null) {
            gossip.join(joined.network.id());
            joined.endpoints.values().forEach(each -> announcePeer(joined, each));
            joined.own.forEach((id, record) -> gossipEndpoint(joined, id, record));
            joined.aliasRecords
                    .values()
                    .forEach(each -> each.forEach((key, record) -> gossipEndpoint(joined, key, record)));
        }
    }

    /** Announces that an endpoint's addresses are behind this node's VXLAN address. */
    void announcePeer(JoinedNetwork joined, OverlayEndpoint endpoint) {
        if (gossip != null && !joined.network.isNodeLocal()) {
            gossip.put(
                    joined.network.id(),
                    Gossip.PEERS,
                    endpoint.id(),
                    PeerRecord.newBuilder()
                            .setEndpointIp(endpoint.addresses().getFirst().toString())
                            .addAllMoreEndpointIps(endpoint.addresses().stream()
                                    .skip(1)
                                    .map(Subnet::toString)
                                    .toList())
                            .setEndpointMac(endpoint.macAddress())
                            .setTunnelEndpointIp(Subnet.text(config.get().dataAddress()))
                            .build()
                            .toByteString());
        }
    }

    private void gossipEndpoint(JoinedNetwork joined, String endpointId, EndpointRecord record) {
        if (gossip != null) {
            gossip.put(joined.network.id(), Gossip.ENDPOINTS, endpointId, record.toByteString());
        }
    }

    /** Announces an endpoint's names and service, replacing its previous record. */
    void announce(JoinedNetwork joined, String endpointId, EndpointRecord record) {
        EndpointRecord before = joined.own.put(endpointId, record);
        if (!record.equals(before)) {
            joined.invalidateNames();
            bindings.changed(joined, before, record);
            if (record.getServiceDisabled()) {
                joined.serving.remove(endpointId);
                gossipEndpoint(joined, endpointId, record);
                syncAliases(joined, endpointId);
            } else {
                // Other nodes must not send traffic before this node can forward it.
                services.whenApplied(timer.locked(() -> gossipLatestEndpoint(joined, endpointId)));
            }
        }
    }

    private void gossipLatestEndpoint(JoinedNetwork joined, String endpointId) {
        EndpointRecord newest = joined.own.get(endpointId);
        if (newest != null && networks.get(joined.network.id()) == joined) {
            if (!newest.getServiceDisabled()) {
                joined.serving.add(endpointId);
            }
            gossipEndpoint(joined, endpointId, newest);
            syncAliases(joined, endpointId);
        }
    }

    /** Replaces an endpoint's changeable service aliases. They are announced while the endpoint is. */
    void setAliases(JoinedNetwork joined, String endpointId, Set<String> aliases) {
        joined.aliases.put(endpointId, Set.copyOf(aliases));
        if (joined.serving.contains(endpointId)) {
            syncAliases(joined, endpointId);
        }
    }

    private void syncAliases(JoinedNetwork joined, String endpointId) {
        EndpointRecord record = joined.own.get(endpointId);
        Map<String, EndpointRecord> wanted = record == null
                ? Map.of()
                : AliasRecords.of(
                        joined.network, endpointId, record, joined.aliases.getOrDefault(endpointId, Set.of()));
        Map<String, EndpointRecord> before =
                wanted.isEmpty() ? joined.aliasRecords.remove(endpointId) : joined.aliasRecords.put(endpointId, wanted);
        joined.invalidateNames();
        // The new records first, so that a name which stays always resolves.
        wanted.forEach((key, each) -> gossipEndpoint(joined, key, each));
        if (before != null && gossip != null) {
            for (String key : before.keySet()) {
                if (!wanted.containsKey(key)) {
                    gossip.remove(joined.network.id(), Gossip.ENDPOINTS, key);
                }
            }
        }
    }

    /** Disables an endpoint's record, as {@link ClusterNetworks#withdraw} describes. */
    Optional<CompletableFuture<Void>> withdraw(JoinedNetwork joined, String endpointId) {
        EndpointRecord record = joined.own.get(endpointId);
        if (record == null || record.getServiceDisabled()) {
            return Optional.empty();
        }
        Set<String> nodes = new HashSet<>();
        joined.peers.values().forEach(each -> nodes.add(each.owner()));
        nodes.retainAll(members);
        nodes.add(THIS_NODE);
        PendingDrain drain = new PendingDrain(nodes, new CompletableFuture<>());
        pendingDrains.put(endpointId, drain);
        announce(joined, endpointId, record.toBuilder().setServiceDisabled(true).build());
        services.whenApplied(timer.locked(() -> onAcknowledged(endpointId, THIS_NODE)));
        List<String> dockerNodes = nodes.stream()
                .filter(each -> !each.equals(THIS_NODE) && !bindings.runsSkep(each))
                .toList();
        if (!dockerNodes.isEmpty()) {
            timer.after(DOCKER_DRAIN_MILLIS, () -> dockerNodes.forEach(each -> onAcknowledged(endpointId, each)));
        }
        return Optional.of(drain.done());
    }

    /** Records that a node sends no new connections to an endpoint. */
    void onAcknowledged(String endpointId, String node) {
        PendingDrain drain = pendingDrains.get(endpointId);
        if (drain != null && drain.nodes().remove(node)) {
            completeDrains();
        }
    }

    private void completeDrains() {
        pendingDrains
                .values()
                .removeIf(each -> each.nodes().isEmpty() && each.done().complete(null));
    }

    /** Stops waiting for the acknowledgments of nodes that have left. */
    void onMembersChanged(Set<String> names) {
        members = Set.copyOf(names);
        pendingDrains
                .values()
                .forEach(each -> each.nodes().removeIf(node -> !node.equals(THIS_NODE) && !members.contains(node)));
        completeDrains();
    }

    /** Acknowledges another node's withdrawal, once this node's kernel has applied it. */
    void acknowledge(Gossip.Entry withdrawal) {
        Gossip current = gossip;
        if (current != null) {
            services.whenApplied(() -> {
                current.acknowledge(withdrawal);
                ACK_RETRY_MILLIS.forEach(each -> timer.after(each, () -> current.acknowledge(withdrawal)));
            });
        }
    }

    /** Removes everything that was announced about an endpoint, and ends its drain. */
    void remove(JoinedNetwork joined, String endpointId) {
        EndpointRecord before = joined.own.remove(endpointId);
        PendingDrain drain = pendingDrains.remove(endpointId);
        if (drain != null) {
            drain.done().complete(null);
        }
        joined.gatewayBridgeAddresses.remove(endpointId);
        joined.serving.remove(endpointId);
        joined.aliases.remove(endpointId);
        syncAliases(joined, endpointId);
        joined.invalidateNames();
        bindings.changed(joined, before, null);
        if (gossip != null) {
            if (before != null) {
                gossip.remove(joined.network.id(), Gossip.ENDPOINTS, endpointId);
            }
            gossip.remove(joined.network.id(), Gossip.PEERS, endpointId);
        }
    }
}
