package io.skep.network.overlay;

import io.skep.gossip.wire.EndpointRecord;
import io.skep.gossip.wire.PeerRecord;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The state of a network that this node has joined, or will join once it is configured. Guarded by its owner. */
final class JoinedNetwork {
    /**
     * A gossip entry from another node.
     *
     * @param owner name of the node
     * @param orphaned whether the node's daemon is down while its host is up, so that the container and its connections
     *     continue
     * @param confirmed whether the current gossip instance reported it, rather than the one before an address change
     */
    record RemoteEntry<T>(String owner, T value, boolean orphaned, boolean confirmed) {
        RemoteEntry(String owner, T value) {
            this(owner, value, false, true);
        }

        RemoteEntry<T> orphan() {
            return new RemoteEntry<>(owner, value, true, confirmed);
        }

        RemoteEntry<T> unconfirmed() {
            return new RemoteEntry<>(owner, value, orphaned, false);
        }
    }

    final OverlayNetwork network;

    /** This node's endpoints, by id. */
    final Map<String, OverlayEndpoint> endpoints = new HashMap<>();

    /** The announced records of these endpoints. */
    final Map<String, EndpointRecord> own = new HashMap<>();

    /** The gateway bridge addresses of these endpoints; only on the ingress network. */
    final Map<String, InetAddress> gatewayBridgeAddresses = new HashMap<>();

    /** The addresses and hosts of remote endpoints, by endpoint id. */
    final Map<String, RemoteEntry<PeerRecord>> peers = new HashMap<>();

    /** The names and services of remote endpoints, by endpoint id. */
    final Map<String, RemoteEntry<EndpointRecord>> records = new HashMap<>();

    /** The kernel interfaces; null until they are created. */
    @Nullable
    OverlayLinks links;

    /** Peer addresses in the kernel that had no record at the last sweep. */
    Set<InetAddress> stalePeers = Set.of();

    private @Nullable OverlayDnsRecords names;

    JoinedNetwork(OverlayNetwork network) {
        this.network = network;
    }

    List<EndpointRecord> allRecords() {
        List<EndpointRecord> all = new ArrayList<>(own.values());
        records.values().forEach(each -> all.add(each.value()));
        return all;
    }

    /** Visits each record with its endpoint id. */
    void forEachRecord(BiConsumer<String, EndpointRecord> each) {
        records.forEach((endpoint, remote) -> each.accept(endpoint, remote.value()));
        own.forEach(each);
    }

    /** Whether the daemon that gossiped an endpoint is down. */
    boolean isOrphaned(String endpoint) {
        RemoteEntry<EndpointRecord> remote = records.get(endpoint);
        return remote != null && remote.orphaned();
    }

    List<EndpointRecord> orphanedRecords() {
        return records.values().stream()
                .filter(RemoteEntry::orphaned)
                .map(RemoteEntry::value)
                .toList();
    }

    /** Whether a container of another node has the address that this record names. */
    boolean hasSameAddress(String endpoint, PeerRecord record) {
        RemoteEntry<PeerRecord> peer = peers.get(endpoint);
        return peer != null && peer.value().getEndpointIp().equals(record.getEndpointIp());
    }

    /** Returns the host that a container of another node is on. */
    Optional<InetAddress> host(String endpoint) {
        RemoteEntry<PeerRecord> peer = peers.get(endpoint);
        return peer == null
                ? Optional.empty()
                : OverlayDnsRecords.address(peer.value().getTunnelEndpointIp());
    }

    void invalidateNames() {
        names = null;
    }

    /** Returns the DNS records, rebuilt lazily after a change. */
    OverlayDnsRecords names() {
        if (names == null) {
            names = new OverlayDnsRecords(network, network.ingress() ? List.of() : namedRecords());
        }
        return names;
    }

    /** Returns all records; an orphaned task has a name only while no other one of its service has. */
    private List<EndpointRecord> namedRecords() {
        List<EndpointRecord> named = new ArrayList<>(own.values());
        records.values().stream().filter(each -> !each.orphaned()).forEach(each -> named.add(each.value()));
        Set<String> served = named.stream()
                .filter(each -> !each.getServiceDisabled())
                .map(EndpointRecord::getServiceId)
                .filter(each -> !each.isEmpty())
                .collect(Collectors.toSet());
        orphanedRecords().stream()
                .filter(each -> !served.contains(each.getServiceId()))
                .forEach(named::add);
        return named;
    }
}
