package io.skep.network.overlay;

import io.skep.gossip.wire.EndpointRecord;
import io.skep.gossip.wire.PeerRecord;
import io.skep.network.service.ServiceNetwork;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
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

    /** The local endpoints whose record is enabled and has reached this node's load balancer. */
    final Set<String> serving = new HashSet<>();

    /** The changeable service aliases of these endpoints. */
    final Map<String, Set<String>> aliases = new HashMap<>();

    /** The {@link AliasRecords} that these endpoints have announced: by endpoint id, then by key. */
    final Map<String, Map<String, EndpointRecord>> aliasRecords = new HashMap<>();

    /** Where this node reaches these endpoints; only on the ingress network. */
    final Map<String, ServiceNetwork.Location.Local> locations = new HashMap<>();

    /** The addresses and hosts of remote endpoints, by endpoint id. */
    final Map<String, RemoteEntry<PeerRecord>> peers = new HashMap<>();

    /** The names and services of remote endpoints, by endpoint id. */
    final Map<String, RemoteEntry<EndpointRecord>> records = new HashMap<>();

    /** The kernel interfaces; null until they are created. */
    @Nullable
    OverlayLinks links;

    /** Peer addresses in the kernel that had no record at the last sweep. */
    Set<InetAddress> stalePeers = Set.of();

    /** Aliases that tasks on other engines do not announce, by service id. */
    private Map<String, Set<String>> missingAliases = Map.of();

    private @Nullable OverlayDnsRecords names;

    JoinedNetwork(OverlayNetwork network) {
        this.network = network;
    }

    /** Returns the records of all endpoints, without {@link AliasRecords}. */
    List<EndpointRecord> allRecords() {
        List<EndpointRecord> all = new ArrayList<>();
        forEachRecord((key, record) -> {
            if (!AliasRecords.isAliasKey(key)) {
                all.add(record);
            }
        });
        return all;
    }

    /** Visits each record with its endpoint id. */
    void forEachRecord(BiConsumer<String, EndpointRecord> each) {
        records.forEach((endpoint, remote) -> each.accept(endpoint, remote.value()));
        own.forEach(each);
    }

    /**
     * Returns the records of the tasks that are not healthy yet, by key. They are disabled if their service has an
     * enabled task, so that they keep their connections but get no new ones.
     */
    Map<String, EndpointRecord> startingRecords() {
        Map<String, EndpointRecord> starting = new HashMap<>();
        BiConsumer<String, EndpointRecord> collect = (key, record) -> {
            if (record.hasStarting()) {
                starting.put(key, record.getStarting());
            }
        };
        forEachRecord(collect);
        aliasRecords.values().forEach(each -> each.forEach(collect));
        if (!starting.isEmpty()) {
            Set<String> served = allRecords().stream()
                    .filter(each -> !each.getServiceDisabled())
                    .map(EndpointRecord::getServiceId)
                    .collect(Collectors.toSet());
            starting.replaceAll((_, each) -> each.toBuilder()
                    .setServiceDisabled(served.contains(each.getServiceId()))
                    .build());
        }
        return starting;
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
    Optional<InetAddress> host(String key) {
        RemoteEntry<PeerRecord> peer = peers.get(AliasRecords.endpointId(key));
        return peer == null
                ? Optional.empty()
                : OverlayDnsRecords.address(peer.value().getTunnelEndpointIp());
    }

    void setMissingAliases(Map<String, Set<String>> aliases) {
        missingAliases = aliases;
        invalidateNames();
    }

    void invalidateNames() {
        names = null;
    }

    /** Returns the DNS records, rebuilt lazily after a change. */
    OverlayDnsRecords names() {
        if (names == null) {
            names = new OverlayDnsRecords(network, namedRecords());
        }
        return names;
    }

    /**
     * Returns the records to serve in DNS. An orphaned task is included only if its service has no enabled task with a
     * running daemon.
     */
    private List<EndpointRecord> namedRecords() {
        List<EndpointRecord> named = new ArrayList<>(own.values());
        aliasRecords.values().forEach(each -> named.addAll(each.values()));
        records.values().stream().filter(each -> !each.orphaned()).forEach(each -> named.add(each.value()));
        Set<String> served = named.stream()
                .filter(each -> !each.getServiceDisabled())
                .map(EndpointRecord::getServiceId)
                .filter(each -> !each.isEmpty())
                .collect(Collectors.toSet());
        orphanedRecords().stream()
                .filter(each -> !served.contains(each.getServiceId()))
                .forEach(named::add);
        startingRecords().values().stream()
                .filter(each -> !each.getServiceDisabled())
                .forEach(named::add);
        named.replaceAll(each -> {
            Set<String> more = missingAliases.get(each.getServiceId());
            return more == null ? each : each.toBuilder().addAllAliases(more).build();
        });
        return named;
    }
}
