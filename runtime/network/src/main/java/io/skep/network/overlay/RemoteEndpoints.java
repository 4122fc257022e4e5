package io.skep.network.overlay;

import io.skep.common.network.Subnet;
import io.skep.gossip.Gossip;
import io.skep.gossip.wire.EndpointRecord;
import io.skep.gossip.wire.PeerRecord;
import io.skep.network.kernel.Pinger;
import io.skep.network.kernel.VxlanLinks;
import io.skep.network.overlay.JoinedNetwork.RemoteEntry;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the gossiped endpoints of other nodes to the kernel, DNS and load balancing. It pings their hosts, and keeps
 * the endpoints of a node whose daemon is down while its host is up. Guarded by its owner.
 */
final class RemoteEndpoints {
    private static final Logger LOG = LoggerFactory.getLogger(RemoteEndpoints.class);

    /** How long changes are batched before the set of pinged hosts is updated. */
    private static final int WATCH_MILLIS = 100;

    private static final int SWEEP_MILLIS = 10_000;

    private final Map<String, JoinedNetwork> networks;
    private final Supplier<NodeNetworkConfig> config;
    private final ServiceBindings bindings;
    private final LostEndpoints lost;
    private final OverlayEncryption encryption;
    private final OverlayTimer timer;
    private final ReachabilityMonitor reachability;
    private final DaemonOutages outages;

    private boolean watchScheduled;

    /**
     * @param networks a read-only view of the joined networks, by id
     * @param config called only while the node is in a swarm
     * @param pinger closed with this
     */
    RemoteEndpoints(
            Map<String, JoinedNetwork> networks,
            Supplier<NodeNetworkConfig> config,
            ServiceBindings bindings,
            LostEndpoints lost,
            OverlayEncryption encryption,
            OverlayTimer timer,
            Pinger pinger) {
        this.networks = networks;
        this.config = config;
        this.bindings = bindings;
        this.lost = lost;
        this.encryption = encryption;
        this.timer = timer;
        this.outages = new DaemonOutages(timer::after);
        this.reachability = new ReachabilityMonitor(pinger, timer.locked(this::onReachabilityChanged));
        timer.every(SWEEP_MILLIS, this::sweep);
    }

    /** Records a gossip entry that maps an endpoint's addresses to its node. */
    void putPeer(JoinedNetwork joined, Gossip.Entry entry, PeerRecord record) {
        validate(record);
        if (!outages.isEmpty()) {
            // The managers have reassigned the orphan's address.
            removeOrphans(
                    joined, (endpoint, _) -> !endpoint.equals(entry.key()) && joined.hasSameAddress(endpoint, record));
        }
        RemoteEntry<PeerRecord> before = joined.peers.put(entry.key(), new RemoteEntry<>(entry.owner(), record));
        watchSoon();
        program(joined, record);
        RemoteEntry<EndpointRecord> serviceRecord = joined.records.get(entry.key());
        if (joined.network.ingress()) {
            bindings.peersChanged(joined);
        } else if (before != null && serviceRecord != null) {
            // The endpoint's node may have moved from an unreachable address to a new one.
            bindings.changed(joined, null, serviceRecord.value());
        }
    }

    /** Records a gossip entry with an endpoint's names and service. */
    void putRecord(JoinedNetwork joined, Gossip.Entry entry, EndpointRecord record) {
        RemoteEntry<EndpointRecord> before = joined.records.put(entry.key(), new RemoteEntry<>(entry.owner(), record));
        joined.invalidateNames();
        watchSoon();
        bindings.changed(joined, before == null ? null : before.value(), record);
    }

    void remove(JoinedNetwork joined, Gossip.Entry entry) {
        watchSoon();
        if (entry.table().equals(Gossip.PEERS)) {
            removePeer(joined, entry.key());
        } else if (entry.table().equals(Gossip.ENDPOINTS)) {
            removeRecord(joined, entry.key());
        }
    }

    /** Removes a peer record. Its kernel entries stay until {@link #sweep} deletes them. */
    private void removePeer(JoinedNetwork joined, String endpoint) {
        RemoteEntry<PeerRecord> removed = joined.peers.remove(endpoint);
        if (removed == null) {
            return;
        }
        lost.add(joined, addresses(removed.value()));
        // A fixed address moves with its task, so another record may have it, and the kernel may point at this one.
        for (RemoteEntry<PeerRecord> other : joined.peers.values()) {
            if (other.value().getEndpointIp().equals(removed.value().getEndpointIp())) {
                program(joined, other.value());
            }
        }
        if (joined.network.ingress()) {
            bindings.peersChanged(joined);
        }
    }

    private void removeRecord(JoinedNetwork joined, String endpoint) {
        RemoteEntry<EndpointRecord> before = joined.records.remove(endpoint);
        joined.invalidateNames();
        bindings.changed(joined, before == null ? null : before.value(), null);
        // A task that stops in order is disabled first, and closes its connections.
        if (before != null
                && (!before.value().getServiceDisabled()
                        || before.orphaned()
                        || !reachability.unreachable().isEmpty())) {
            EndpointRecord record =
                    before.value().hasStarting() ? before.value().getStarting() : before.value();
            lost.add(joined, OverlayDnsRecords.backends(joined.network, record).keySet());
        }
    }

    /**
     * Keeps the entry of a node whose daemon is down. Its containers and their connections continue, so the entry stays
     * while the host replies to pings and until a new daemon has had time to gossip it again.
     *
     * @return whether the entry is kept; the containers of a Docker Engine stop with it
     */
    boolean orphan(JoinedNetwork joined, Gossip.Entry entry) {
        if (!bindings.runsSkep(entry.owner())
                || joined.host(entry.key())
                        .filter(each -> !reachability.unreachable().contains(each))
                        .isEmpty()) {
            return false;
        }
        if (entry.table().equals(Gossip.PEERS)) {
            joined.peers.computeIfPresent(entry.key(), (_, remote) -> remote.orphan());
        } else {
            RemoteEntry<EndpointRecord> remote =
                    joined.records.computeIfPresent(entry.key(), (_, each) -> each.orphan());
            joined.invalidateNames();
            bindings.changed(joined, null, remote == null ? null : remote.value());
        }
        watchSoon();
        outages.begin(
                entry.owner(),
                () -> removeOrphansAt(host -> !reachability.isResponding(host)),
                () -> removeOrphans(entry.owner()));
        return true;
    }

    private void removeOrphans(String owner) {
        networks.values()
                .forEach(each ->
                        removeOrphans(each, (_, remote) -> remote.owner().equals(owner)));
    }

    private void removeOrphansAt(Predicate<InetAddress> host) {
        for (JoinedNetwork joined : networks.values()) {
            removeOrphans(
                    joined, (endpoint, _) -> joined.host(endpoint).filter(host).isPresent());
        }
    }

    private void removeOrphans(JoinedNetwork joined, BiPredicate<String, RemoteEntry<?>> selected) {
        List<String> records = orphans(joined.records, selected);
        List<String> peers = orphans(joined.peers, selected);
        records.forEach(each -> removeRecord(joined, each));
        peers.forEach(each -> removePeer(joined, each));
    }

    private static <T> List<String> orphans(
            Map<String, RemoteEntry<T>> remote, BiPredicate<String, RemoteEntry<?>> selected) {
        return remote.entrySet().stream()
                .filter(each -> each.getValue().orphaned() && selected.test(each.getKey(), each.getValue()))
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Schedules an update of the pinged hosts: those with endpoints that local containers may connect to. */
    private void watchSoon() {
        if (!watchScheduled) {
            watchScheduled = true;
            timer.after(WATCH_MILLIS, this::watch);
        }
    }

    private void watch() {
        watchScheduled = false;
        Set<InetAddress> wanted = new HashSet<>();
        for (JoinedNetwork joined : networks.values()) {
            joined.records.keySet().forEach(each -> joined.host(each).ifPresent(wanted::add));
            joined.peers.forEach((endpoint, remote) -> {
                if (remote.orphaned()) {
                    joined.host(endpoint).ifPresent(wanted::add);
                }
            });
        }
        reachability.watch(wanted);
    }

    private void onReachabilityChanged() {
        Set<InetAddress> unreachable = reachability.unreachable();
        if (unreachable.isEmpty()) {
            LOG.info("overlay: all hosts with remote endpoints are reachable again or have left");
        } else {
            String listed = unreachable.stream().map(Subnet::text).sorted().collect(Collectors.joining(", "));
            LOG.info("overlay: no ping reply from {}; sending no new connections to containers there", listed);
        }
        bindings.setUnreachable(unreachable, networks.values());
        removeOrphansAt(unreachable::contains);
    }

    /** Adds a remote endpoint's neighbor and FDB entries. */
    private void program(JoinedNetwork joined, PeerRecord record) {
        InetAddress vtep = Subnet.address(record.getTunnelEndpointIp());
        OverlayLinks links = joined.links;
        if (links == null) {
            return;
        }
        if (joined.network.encrypted()) {
            try {
                encryption.update(config.get(), networks.values());
            } catch (IOException e) {
                LOG.error(
                        "overlay: failed to set up encryption to {} on network {}, so no traffic is sent there: {}",
                        vtep,
                        joined.network.name(),
                        e.getMessage());
                return;
            }
        }
        for (InetAddress address : addresses(record)) {
            if (!isRemote(joined, address, record)) {
                continue;
            }
            try {
                links.putPeer(new VxlanLinks.Peer(address, record.getEndpointMac(), vtep));
            } catch (IOException e) {
                LOG.error(
                        "overlay: failed to add peer {} on network {}: {}",
                        Subnet.text(address),
                        joined.network.name(),
                        e.getMessage());
            }
        }
    }

    /** Rejects a malformed record on arrival, so that it cannot fail later scans of all records. */
    private static void validate(PeerRecord record) {
        var _ = addresses(record);
        var _ = Subnet.address(record.getTunnelEndpointIp());
    }

    static List<InetAddress> addresses(PeerRecord record) {
        List<InetAddress> addresses = new ArrayList<>();
        addresses.add(Subnet.parse(record.getEndpointIp()).address());
        record.getMoreEndpointIpsList()
                .forEach(each -> addresses.add(Subnet.parse(each).address()));
        return addresses;
    }

    /** Deletes the kernel's peer entries that had no gossip record in two consecutive sweeps. */
    private void sweep() {
        if (bindings.members().size() <= 1) {
            return;
        }
        for (JoinedNetwork joined : networks.values()) {
            OverlayLinks links = joined.links;
            if (links == null) {
                continue;
            }
            Set<InetAddress> stale = new HashSet<>(links.peerAddresses());
            for (RemoteEntry<PeerRecord> peer : joined.peers.values()) {
                addresses(peer.value()).forEach(stale::remove);
            }
            for (InetAddress address : stale) {
                if (joined.stalePeers.contains(address)) {
                    try {
                        links.removePeer(address);
                    } catch (IOException e) {
                        LOG.warn(
                                "overlay: failed to remove stale peer {} on network {}: {}",
                                address,
                                joined.network.name(),
                                e.getMessage());
                    }
                }
            }
            joined.stalePeers = stale;
        }
    }

    /** A new gossip instance does not report earlier removals, so entries that it does not confirm must expire. */
    void markAllUnconfirmed() {
        for (JoinedNetwork joined : networks.values()) {
            joined.peers.replaceAll((_, remote) -> remote.unconfirmed());
            joined.records.replaceAll((_, remote) -> remote.unconfirmed());
        }
        timer.after(DaemonOutages.RESTART_MILLIS, this::expireUnconfirmed);
    }

    private void expireUnconfirmed() {
        for (JoinedNetwork joined : networks.values()) {
            unconfirmed(joined.records).forEach(each -> removeRecord(joined, each));
            unconfirmed(joined.peers).forEach(each -> removePeer(joined, each));
        }
    }

    private static <T> List<String> unconfirmed(Map<String, RemoteEntry<T>> remote) {
        return remote.keySet().stream()
                .filter(each -> !Objects.requireNonNull(remote.get(each)).confirmed())
                .toList();
    }

    /** Adds the peers that the kernel lacks. */
    void programMissing(JoinedNetwork joined) {
        unprogrammed(joined).forEach(each -> program(joined, each));
    }

    /** Returns the remote peers that have no kernel entry. */
    List<PeerRecord> unprogrammed(JoinedNetwork joined) {
        Set<InetAddress> programmed = joined.links == null ? Set.of() : joined.links.peerAddresses();
        return joined.peers.values().stream()
                .map(RemoteEntry::value)
                .filter(peer -> addresses(peer).stream()
                        .anyMatch(address -> !programmed.contains(address) && isRemote(joined, address, peer)))
                .toList();
    }

    private boolean isRemote(JoinedNetwork joined, InetAddress address, PeerRecord record) {
        return !Subnet.address(record.getTunnelEndpointIp()).equals(config.get().dataAddress())
                && joined.endpoints.values().stream()
                        .flatMap(each -> each.addresses().stream())
                        .noneMatch(each -> each.address().equals(address));
    }

    void close() throws IOException {
        reachability.close();
    }
}
