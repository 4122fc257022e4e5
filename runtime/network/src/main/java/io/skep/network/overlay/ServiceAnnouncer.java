package io.skep.network.overlay;

import static io.skep.network.overlay.PendingAcknowledgements.THIS_NODE;

import io.skep.common.network.Subnet;
import io.skep.gossip.Gossip;
import io.skep.gossip.Gossip.Change;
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
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Announces this node's endpoints to the cluster and withdraws them, and acknowledges these changes of other nodes.
 * Guarded by its owner.
 */
final class ServiceAnnouncer {
    /** When an acknowledgment is sent again, because a datagram may be lost. */
    private static final List<Integer> ACK_RETRY_MILLIS = List.of(300, 1500);

    /** How long Docker Engines, which never acknowledge, get to stop sending new connections. */
    private static final int DOCKER_DRAIN_MILLIS = 2000;

    /** How long a node that does not acknowledge an announcement may delay the start of a task. */
    private static final int ANNOUNCE_MILLIS = 2000;

    private final Map<String, JoinedNetwork> networks;
    private final Supplier<NodeNetworkConfig> config;
    private final ServiceNetwork services;
    private final ServiceBindings bindings;
    private final OverlayTimer timer;

    private final PendingAcknowledgements announcements = new PendingAcknowledgements();
    private final PendingAcknowledgements withdrawals = new PendingAcknowledgements();

    private @Nullable Gossip gossip;

    /** Completes once this process controls the routing mesh. */
    private CompletableFuture<Void> meshStarted = CompletableFuture.completedFuture(null);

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

    /** Delays the acknowledgments of ingress withdrawals, because a previous process's mesh does not follow them. */
    void onMeshDeferred() {
        if (meshStarted.isDone()) {
            meshStarted = new CompletableFuture<>();
        }
    }

    void onMeshStarted() {
        meshStarted.complete(null);
    }

    private void whenWithdrawn(JoinedNetwork joined, Runnable work) {
        if (joined.network.ingress() && !meshStarted.isDone()) {
            var _ = meshStarted.thenRun(() -> services.whenApplied(work));
        } else {
            services.whenApplied(work);
        }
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

    /** Replaces an endpoint's record, as {@link ClusterNetworks#announce} describes. */
    CompletableFuture<Void> announce(JoinedNetwork joined, String endpointId, EndpointRecord record) {
        if (record.equals(joined.own.get(endpointId))) {
            return CompletableFuture.completedFuture(null);
        }
        Set<String> nodes = membersIn(joined, bindings::isReachable);
        nodes.removeIf(node -> !isAcknowledged(record, node));
        CompletableFuture<Void> done = announcements.expect(endpointId, nodes);
        var _ = done.thenRun(() -> syncAliasesIfServing(joined, endpointId));
        applyLocally(joined, endpointId, record);
        // Other nodes must not send traffic before this node can forward it.
        services.whenApplied(timer.locked(() -> {
            gossipLatestEndpoint(joined, endpointId);
            announcements.acknowledge(endpointId, THIS_NODE);
            if (!done.isDone()) {
                timer.after(ANNOUNCE_MILLIS, () -> announcements.complete(endpointId));
            }
        }));
        return done;
    }

    private void applyLocally(JoinedNetwork joined, String endpointId, EndpointRecord record) {
        EndpointRecord before = joined.own.put(endpointId, record);
        joined.invalidateNames();
        bindings.changed(joined, before, record);
    }

    /** Returns the other live nodes that have a matching endpoint in a network. */
    private Set<String> membersIn(JoinedNetwork joined, Predicate<PeerRecord> matches) {
        Set<String> nodes = new HashSet<>();
        for (JoinedNetwork.RemoteEntry<PeerRecord> peer : joined.peers.values()) {
            if (bindings.members().containsKey(peer.owner()) && matches.test(peer.value())) {
                nodes.add(peer.owner());
            }
        }
        return nodes;
    }

    /** Whether this node and another acknowledge the announcement of such a record to each other. */
    private boolean isAcknowledged(EndpointRecord record, String node) {
        Gossip.Member member = bindings.members().get(node);
        return !record.getServiceId().isEmpty() && member != null && member.isSkep();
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
        syncAliasesIfServing(joined, endpointId);
    }

    private void syncAliasesIfServing(JoinedNetwork joined, String endpointId) {
        if (joined.serving.contains(endpointId) && networks.get(joined.network.id()) == joined) {
            syncAliases(joined, endpointId);
        }
    }

    /** Announces a task that is not healthy yet, until it is announced, withdrawn or removed. */
    void announceStarting(JoinedNetwork joined, String endpointId, EndpointRecord record) {
        if (!joined.own.containsKey(endpointId) && !joined.aliasRecords.containsKey(endpointId)) {
            setAliasRecords(joined, endpointId, AliasRecords.starting(endpointId, record));
        }
    }

    private void syncAliases(JoinedNetwork joined, String endpointId) {
        EndpointRecord record = joined.own.get(endpointId);
        Map<String, EndpointRecord> wanted = new HashMap<>();
        if (record != null) {
            if (!record.getServiceDisabled() && announcements.isPending(endpointId)) {
                // Gossip can reorder changes, and a node that has neither record would cut the task's connections.
                wanted.putAll(joined.aliasRecords.getOrDefault(endpointId, Map.of()));
                wanted.values().removeIf(each -> !each.hasStarting());
            }
            Set<String> aliases = joined.aliases.getOrDefault(endpointId, Set.of());
            wanted.putAll(AliasRecords.of(joined.network, endpointId, record, aliases));
        }
        setAliasRecords(joined, endpointId, wanted);
    }

    private void setAliasRecords(JoinedNetwork joined, String endpointId, Map<String, EndpointRecord> wanted) {
        Map<String, EndpointRecord> before =
                wanted.isEmpty() ? joined.aliasRecords.remove(endpointId) : joined.aliasRecords.put(endpointId, wanted);
        joined.invalidateNames();
        wanted.values().forEach(each -> bindings.changed(joined, null, each));
        if (before != null) {
            before.values().forEach(each -> bindings.changed(joined, each, null));
        }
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
            syncAliases(joined, endpointId);
            return Optional.empty();
        }
        Set<String> nodes = membersIn(joined, _ -> true);
        CompletableFuture<Void> done = withdrawals.expect(endpointId, nodes);
        EndpointRecord disabled = record.toBuilder().setServiceDisabled(true).build();
        applyLocally(joined, endpointId, disabled);
        joined.serving.remove(endpointId);
        gossipEndpoint(joined, endpointId, disabled);
        syncAliases(joined, endpointId);
        whenWithdrawn(joined, timer.locked(() -> withdrawals.acknowledge(endpointId, THIS_NODE)));
        List<String> dockerNodes =
                nodes.stream().filter(each -> !bindings.runsSkep(each)).toList();
        if (!dockerNodes.isEmpty()) {
            timer.after(
                    DOCKER_DRAIN_MILLIS, () -> dockerNodes.forEach(each -> withdrawals.acknowledge(endpointId, each)));
        }
        return Optional.of(done);
    }

    void onAcknowledged(String endpointId, Change change, String node) {
        (change == Change.ANNOUNCED ? announcements : withdrawals).acknowledge(endpointId, node);
    }

    /** Stops waiting for the acknowledgments of nodes that have left. */
    void onMembersChanged(Set<String> names) {
        announcements.stopWaitingFor(node -> !names.contains(node));
        withdrawals.stopWaitingFor(node -> !names.contains(node));
    }

    /**
     * Acknowledges another node's record. A withdrawal must have reached this node's kernel first. An announcement need
     * not, because the kernel gets it no later than any withdrawal that follows.
     */
    void acknowledge(JoinedNetwork joined, Gossip.Entry entry, EndpointRecord record) {
        Gossip current = gossip;
        if (current == null) {
            return;
        }
        if (record.getServiceDisabled()) {
            Runnable send = () -> current.acknowledge(entry, Change.WITHDRAWN);
            whenWithdrawn(joined, () -> {
                send.run();
                ACK_RETRY_MILLIS.forEach(each -> timer.after(each, send));
            });
        } else if (isAcknowledged(record, entry.owner())) {
            current.acknowledge(entry, Change.ANNOUNCED);
        }
    }

    /** Removes everything that was announced about an endpoint, and ends its drain. */
    void remove(JoinedNetwork joined, String endpointId) {
        EndpointRecord before = joined.own.remove(endpointId);
        announcements.complete(endpointId);
        withdrawals.complete(endpointId);
        joined.locations.remove(endpointId);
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
