package io.skep.network.overlay;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.common.Subnet;
import io.skep.gossip.Gossip;
import io.skep.gossip.wire.EndpointRecord;
import io.skep.gossip.wire.PeerRecord;
import io.skep.network.kernel.InboundConnections;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.kernel.Pinger;
import io.skep.network.kernel.VxlanLinks;
import io.skep.network.overlay.JoinedNetwork.RemoteEntry;
import io.skep.network.probe.ProbeTargets;
import io.skep.network.service.KernelServiceNetwork;
import io.skep.network.service.ServiceNetwork;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the cluster's overlay networks on this node. Its inputs are the node's network configuration from the
 * managers, local endpoints from the engine, and remote endpoints from gossip. From these it updates the kernel,
 * gossip, DNS records and {@link ServiceNetwork}.
 *
 * <p>A network exists on this node while it has local containers; the ingress network always does. The kernel state of
 * a killed daemon keeps working: the next one {@linkplain #adopt adopts} the running containers, and replaces the rest
 * once gossip has had time to converge.
 *
 * <p>Thread-safe. One lock guards all state, and is held while the kernel creates a few interfaces.
 */
public final class ClusterNetworks implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterNetworks.class);
    private static final int DATA_PORT_DEFAULT = 4789;
    private static final int MTU_DEFAULT = 1500;
    private static final int TUNNEL_BYTES = 50;
    private static final int TUNNEL_BYTES_IPV6 = 70;
    private static final int SHORT_ID = 12;
    private static final String NETWORK = "overlay-";
    private static final String INGRESS = "ingress-";
    private static final String BALANCER = "balancer";
    private static final String MESH_TABLE = "ip skep_mesh";

    /** How long changes are collected before it is looked which hosts matter. */
    private static final int WATCH_MILLIS = 100;

    /** When another node is told again that this one sends nothing more to a container: a datagram may be lost. */
    private static final List<Integer> ACK_RETRY_MILLIS = List.of(300, 1500);

    /** How long nodes of other engines get to send nothing more to a container. */
    private static final int DOCKER_DRAIN_MILLIS = 2000;

    /** How long others may take to tell what they know, before what an earlier process left is replaced. */
    private static final long SETTLE_SECONDS = 10;

    /** By then the host of containers whose daemon is gone has to have answered. */
    private static final int ORPHANED_MILLIS = 2000;

    /** How long a daemon may take to start anew and to tell of its containers again. */
    private static final int ORPHANED_MILLIS_MAX = 60_000;

    private static final String THIS_NODE = "";

    /**
     * An endpoint withdrawal that some nodes have not acknowledged yet.
     *
     * @param nodes the nodes that may still send it new connections
     */
    private record PendingDrain(Set<String> nodes, CompletableFuture<Void> done) {}

    /** Starts this node's gossip. */
    public interface GossipFactory {
        Gossip open(NodeNetworkConfig place, Gossip.Listener listener) throws IOException;
    }

    private final NetworkNamespace host;
    private final Path directory;
    private final String mark;
    private final ServiceNetwork services;
    private final ServiceBindings known;
    private final ReachabilityMonitor hosts;
    private final GossipFactory opener;
    private final ScheduledThreadPoolExecutor scheduler;
    private final Map<String, JoinedNetwork> networks = new HashMap<>();
    private final OverlayEncryption encrypted;
    private final NetworkNamespace balancer;

    /** This node's containers, by id. */
    private final Map<String, OverlayContainer> clients = new HashMap<>();

    private @Nullable NodeNetworkConfig config;
    private @Nullable Gossip gossip;
    private boolean hasOtherMembers;
    private boolean watchesSoon;

    /** What the routing mesh was told last. */
    private ServiceNetwork.@Nullable Ingress meshIngress;

    private boolean meshDeferred;

    /** Names of the nodes that are there. */
    private Set<String> members = Set.of();

    /** Names of those whose daemon is gone while their containers may run on. */
    private final Set<String> orphaning = new HashSet<>();

    /** Containers about to stop, by the ids of their places. */
    private final Map<String, PendingDrain> pendingDrains = new HashMap<>();

    /**
     * Stays inactive until {@link #configure(NodeNetworkConfig)} is called.
     *
     * @param folder runtime directory for namespaces, cleared at reboot
     * @param mark the engine's interface alias
     * @param echo pings other hosts; closed with this
     */
    public ClusterNetworks(
            NetworkNamespace host, Path folder, String mark, ServiceNetwork services, GossipFactory opener, Pinger echo)
            throws IOException {
        this.host = host;
        this.directory = folder;
        this.mark = mark;
        this.balancer = NetworkNamespace.at(folder.resolve(BALANCER));
        this.encrypted = new OverlayEncryption(host, folder);
        this.services = services;
        this.known = new ServiceBindings(services);
        this.hosts = new ReachabilityMonitor(echo, this::onReachabilityChanged);
        this.opener = opener;
        Files.createDirectories(folder);
        scheduler = new ScheduledThreadPoolExecutor(
                1, Thread.ofVirtual().name("cluster-networks").factory());
        scheduler.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
        var _ = scheduler.scheduleWithFixedDelay(this::sweep, SETTLE_SECONDS, SETTLE_SECONDS, TimeUnit.SECONDS);
    }

    // ---- the node's place in the cluster

    /** Replaces the node's network configuration. Its addresses may change while containers run. */
    public synchronized void configure(NodeNetworkConfig next) throws IOException {
        NodeNetworkConfig before = config;
        config = next;
        Gossip current = gossip;
        if (current != null
                && before != null
                && !(before.advertised().equals(next.advertised())
                        && before.listen().equals(next.listen()))) {
            // No departure: until they hear of the new address, other nodes keep this one's containers.
            current.close();
            current = null;
            gossip = null;
            markAllUnconfirmed();
        }
        if (current == null) {
            current = opener.open(next, new GossipListener());
            gossip = current;
            for (JoinedNetwork joined : networks.values()) {
                if (joined.network.isNodeLocal()) {
                    gossipNetwork(joined);
                } else {
                    startNetwork(joined);
                }
            }
            whenSettled("restore the virtual IP rules of running containers", this::attachAdopted);
        } else if (before != null && !before.dataAddress().equals(next.dataAddress())) {
            networks.values().forEach(this::gossipNetwork);
        }
        current.setKeys(next.keys());
        current.setSeeds(next.managers());
        encrypted.update(next, port(next), networks.values());
        OverlayNetwork ingress = next.ingress();
        Subnet own = next.ingressAddress();
        JoinedNetwork joined = ingress();
        if (joined != null && (ingress == null || !joined.network.id().equals(ingress.id()))) {
            leaveIngress(joined);
            joined = null;
        }
        if (joined == null && ingress != null && own != null) {
            joinIngress(ingress, own);
        }
        startMesh();
    }

    /** A new gossip instance does not report earlier removals, so entries that it does not confirm must expire. */
    private void markAllUnconfirmed() {
        for (JoinedNetwork joined : networks.values()) {
            joined.peers.replaceAll((_, told) -> told.unconfirmed());
            joined.records.replaceAll((_, told) -> told.unconfirmed());
        }
        schedule(ORPHANED_MILLIS_MAX, this::expireUnconfirmed);
    }

    private synchronized void expireUnconfirmed() {
        for (JoinedNetwork joined : networks.values()) {
            unconfirmed(joined.records).forEach(each -> removeRecord(joined, each));
            unconfirmed(joined.peers).forEach(each -> removePeer(joined, each));
        }
    }

    private static <T> List<String> unconfirmed(Map<String, RemoteEntry<T>> told) {
        return told.keySet().stream()
                .filter(each -> !Objects.requireNonNull(told.get(each)).confirmed())
                .toList();
    }

    private @Nullable JoinedNetwork ingress() {
        String id = balancerId();
        return networks.values().stream()
                .filter(each -> each.network.ingress() && each.endpoints.containsKey(id))
                .findFirst()
                .orElse(null);
    }

    private void joinIngress(OverlayNetwork ingress, Subnet own) throws IOException {
        Path file = directory.resolve(BALANCER);
        boolean there =
                NetworkNamespace.existsAt(file) && NetworkNamespace.existsAt(file(ingress)) && isConnected(file);
        OverlayEndpoint endpoint =
                new OverlayEndpoint(balancerId(), BALANCER, BALANCER, "eth0", macAddress(own.address()), List.of(own));
        if (there) {
            adopt(ingress, endpoint, NetworkNamespace.at(file));
        } else {
            NetworkNamespace.delete(file);
            join(ingress, endpoint, NetworkNamespace.create(file));
        }
        if (there && NftablesComparison.hasTable(host, MESH_TABLE)) {
            // The mesh of the earlier process works on until other nodes have told what they know.
            meshDeferred = true;
            whenSettled("start the routing mesh", this::startDeferredMesh);
        }
    }

    private synchronized void startDeferredMesh() throws IOException {
        meshDeferred = false;
        startMesh();
    }

    /** Starts the routing mesh, or moves it to this node's current data path address. */
    private void startMesh() throws IOException {
        NodeNetworkConfig now = config;
        JoinedNetwork joined = now == null ? null : ingress();
        OverlayEndpoint own = joined == null ? null : joined.endpoints.get(balancerId());
        if (now == null || joined == null || own == null || meshDeferred) {
            return;
        }
        ServiceNetwork.Ingress next = new ServiceNetwork.Ingress(
                own.addresses().getFirst(),
                now.dataAddress(),
                port(now),
                now.gatewayBridge(),
                balancer,
                joined.network.encrypted());
        if (!next.equals(meshIngress)) {
            services.joinIngress(next);
            meshIngress = next;
        }
    }

    private static boolean isConnected(Path balancer) throws IOException {
        return NetworkNamespace.at(balancer).run(() -> {
            try (Netlink netlink = Netlink.open()) {
                return netlink.link("eth0").isPresent();
            }
        });
    }

    private void leaveIngress(JoinedNetwork joined) throws IOException {
        services.leaveIngress();
        meshIngress = null;
        meshDeferred = false;
        stopNetwork(joined);
        NetworkNamespace.delete(directory.resolve(BALANCER));
    }

    private String balancerId() {
        try {
            return HexFormat.of()
                    .formatHex(MessageDigest.getInstance("SHA-256")
                            .digest(("balancer of " + requireConfig().nodeId()).getBytes(StandardCharsets.UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Leaves all networks after the node has left its cluster. They must have no containers. */
    public synchronized void leaveCluster() throws IOException {
        if (config == null) {
            return;
        }
        JoinedNetwork ingress = ingress();
        if (ingress != null) {
            leaveIngress(ingress);
        }
        for (JoinedNetwork joined : List.copyOf(networks.values())) {
            stopNetwork(joined);
        }
        if (gossip != null) {
            gossip.leaveCluster();
            gossip = null;
        }
        config = null;
    }

    /** Returns what data path probes need to know; nothing outside a swarm. */
    public synchronized Optional<ProbeTargets> probeTargets() {
        NodeNetworkConfig now = config;
        return now == null
                ? Optional.empty()
                : ProbedNodes.of(now, port(now), known, ingress(), directory.resolve(BALANCER));
    }

    private NodeNetworkConfig requireConfig() {
        NodeNetworkConfig now = config;
        if (now == null) {
            throw new IllegalStateException("this node is not part of a swarm");
        }
        return now;
    }

    // ---- networks

    private Path file(OverlayNetwork network) {
        String id = network.id();
        return directory.resolve(
                (network.ingress() ? INGRESS : NETWORK) + id.substring(0, Math.min(SHORT_ID, id.length())));
    }

    private static int port(NodeNetworkConfig place) {
        return place.dataPort() == 0 ? DATA_PORT_DEFAULT : place.dataPort();
    }

    /** Creates the kernel state of a network and joins it in gossip. */
    private OverlayLinks startNetwork(JoinedNetwork joined) throws IOException {
        OverlayLinks links = joined.links;
        NodeNetworkConfig now = requireConfig();
        if (links == null) {
            boolean six = now.dataAddress().getAddress().length == 16;
            if (joined.network.encrypted()) {
                encrypted.enable(joined.network, now, port(now), networks.values());
            }
            int path = joined.network.mtu() > 0 ? joined.network.mtu() : pathMtu(now.dataAddress());
            int mtu = path - (six ? TUNNEL_BYTES_IPV6 : TUNNEL_BYTES);
            links = OverlayLinks.open(
                    host,
                    file(joined.network),
                    mark,
                    joined.network,
                    port(now),
                    joined.network.encrypted() ? OverlayEncryption.mtu(mtu) : mtu,
                    six);
            joined.links = links;
            Set<String> kept = joined.endpoints.values().stream()
                    .map(OverlayEndpoint::hostLink)
                    .collect(Collectors.toCollection(HashSet::new));
            kept.add(BALANCER);
            links.deleteOtherVeths(kept);
        }
        gossipNetwork(joined);
        return links;
    }

    private void gossipNetwork(JoinedNetwork joined) {
        if (gossip != null) {
            gossip.join(joined.network.id());
            joined.endpoints.values().forEach(each -> gossipPeer(joined, each));
            joined.own.forEach((id, record) -> gossipEndpoint(joined, id, record));
        }
    }

    private int pathMtu(InetAddress address) throws IOException {
        return host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                for (Netlink.Link link : netlink.links()) {
                    if (netlink.addresses(link.index()).stream()
                            .anyMatch(each -> each.address().equals(address))) {
                        return link.name().equals("lo") ? MTU_DEFAULT : link.mtu();
                    }
                }
            }
            return MTU_DEFAULT;
        });
    }

    private void stopNetwork(JoinedNetwork joined) throws IOException {
        networks.remove(joined.network.id());
        known.left(joined);
        if (gossip != null) {
            gossip.leave(joined.network.id());
        }
        if (joined.links != null) {
            joined.links.delete();
        }
        NodeNetworkConfig now = config;
        if (joined.network.encrypted() && now != null) {
            encrypted.update(now, port(now), networks.values());
        }
    }

    // ---- containers

    /**
     * Puts a container in a network, which comes to this node if it is not here yet.
     *
     * @throws IOException when that cannot be; nothing is left then
     */
    public void join(OverlayNetwork network, OverlayEndpoint endpoint, NetworkNamespace container) throws IOException {
        OverlayLinks links;
        synchronized (this) {
            if (config == null) {
                throw new IOException(
                        "network " + network.name() + " is a swarm network, but this node is not part of a swarm");
            }
            JoinedNetwork joined = networks.computeIfAbsent(network.id(), _ -> new JoinedNetwork(network));
            boolean done = false;
            try {
                links = joined.links == null ? startNetwork(joined) : joined.links;
                joined.endpoints.put(endpoint.id(), endpoint);
                done = true;
            } finally {
                if (!done && joined.endpoints.isEmpty()) {
                    networks.remove(network.id());
                }
            }
        }
        boolean done = false;
        try {
            links.addVeth(container, endpoint.hostLink(), endpoint.link(), endpoint.macAddress(), endpoint.addresses());
            synchronized (this) {
                JoinedNetwork joined = networks.get(network.id());
                if (joined != null) {
                    gossipPeer(joined, endpoint);
                }
                trackContainer(network, endpoint, container);
            }
            attach(endpoint.container());
            done = true;
        } finally {
            if (!done) {
                leave(network.id(), endpoint.id());
            }
        }
    }

    /** Adds a container to the cluster-wide DNS of a node-local network. */
    public synchronized void joinDnsOnly(OverlayNetwork network, OverlayEndpoint endpoint) {
        JoinedNetwork joined = networks.computeIfAbsent(network.id(), _ -> new JoinedNetwork(network));
        joined.endpoints.put(endpoint.id(), endpoint);
        gossipNetwork(joined);
    }

    /** Adopts the endpoint of a running container from a previous process. */
    public synchronized void adopt(OverlayNetwork network, OverlayEndpoint endpoint, NetworkNamespace container)
            throws IOException {
        JoinedNetwork joined = networks.computeIfAbsent(network.id(), _ -> new JoinedNetwork(network));
        joined.endpoints.put(endpoint.id(), endpoint);
        trackContainer(network, endpoint, container).adopted = true;
        if (config != null) {
            startNetwork(joined);
        }
    }

    /** Deletes the unused networks that a previous process left. */
    public synchronized void deleteOthers() throws IOException {
        Set<Path> kept = new HashSet<>();
        networks.values().forEach(each -> kept.add(file(each.network)));
        try (DirectoryStream<Path> all = Files.newDirectoryStream(directory, NETWORK + "*")) {
            for (Path each : all) {
                if (!kept.contains(each)) {
                    OverlayLinks.delete(each);
                }
            }
        }
    }

    /** Detaches a container from a network, if it is attached. */
    public synchronized void leave(String networkId, String endpointId) throws IOException {
        JoinedNetwork joined = networks.get(networkId);
        OverlayEndpoint endpoint = joined == null ? null : joined.endpoints.remove(endpointId);
        if (joined == null || endpoint == null) {
            return;
        }
        EndpointRecord before = joined.own.remove(endpointId);
        PendingDrain drain = pendingDrains.remove(endpointId);
        if (drain != null) {
            drain.done().complete(null);
        }
        joined.gatewayBridgeAddresses.remove(endpointId);
        joined.invalidateNames();
        known.changed(joined, before, null);
        if (gossip != null) {
            if (before != null) {
                gossip.remove(networkId, Gossip.ENDPOINTS, endpointId);
            }
            gossip.remove(networkId, Gossip.PEERS, endpointId);
        }
        if (joined.links != null) {
            joined.links.deleteVeth(endpoint.hostLink());
            // Managers may have given its address to a container of another node already.
            unprogrammed(joined).forEach(each -> program(joined, each));
        }
        OverlayContainer client = clients.get(endpoint.container());
        if (client != null) {
            client.networks.remove(networkId);
            if (joined.network.ingress()) {
                client.ingress = null;
            }
            if (client.networks.isEmpty() && client.ingress == null) {
                clients.remove(endpoint.container());
                services.detach(endpoint.container());
            }
        }
        if (joined.endpoints.isEmpty()) {
            stopNetwork(joined);
        }
    }

    private void gossipPeer(JoinedNetwork joined, OverlayEndpoint endpoint) {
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
                            .setTunnelEndpointIp(Subnet.text(requireConfig().dataAddress()))
                            .build()
                            .toByteString());
        }
    }

    private void gossipEndpoint(JoinedNetwork joined, String endpointId, EndpointRecord record) {
        if (gossip != null) {
            gossip.put(joined.network.id(), Gossip.ENDPOINTS, endpointId, record.toByteString());
        }
    }

    // ---- names and services

    /** Adds a container to DNS and to the load balancing of its service, on all nodes. */
    public void announce(String networkId, String endpointId, EndpointAnnouncement announcement) throws IOException {
        String publishing = null;
        synchronized (this) {
            JoinedNetwork joined = networks.get(networkId);
            OverlayEndpoint endpoint = joined == null ? null : joined.endpoints.get(endpointId);
            OverlayContainer client = endpoint == null ? null : clients.get(endpoint.container());
            if (joined == null || endpoint == null) {
                return;
            }
            if (announcement.gatewayBridgeAddress() != null) {
                joined.gatewayBridgeAddresses.put(endpointId, announcement.gatewayBridgeAddress());
            }
            if (client != null && !client.ports.equals(announcement.ports()) && joined.network.ingress()) {
                client.ports = announcement.ports();
                publishing = endpoint.container();
            }
        }
        if (publishing != null) {
            attach(publishing);
        }
        synchronized (this) {
            JoinedNetwork joined = networks.get(networkId);
            OverlayEndpoint endpoint = joined == null ? null : joined.endpoints.get(endpointId);
            if (joined != null && endpoint != null) {
                replace(
                        joined,
                        endpointId,
                        announcement.record(endpoint.addresses().stream()
                                .map(Subnet::address)
                                .toList()));
            }
        }
    }

    /** Completes when all that was announced so far is in this node's kernel and has been handed to gossip. */
    public CompletableFuture<Void> announced() {
        CompletableFuture<Void> done = new CompletableFuture<>();
        services.whenApplied(() -> done.complete(null));
        return done;
    }

    /**
     * Removes a stopping container from DNS and load balancing. Established connections continue.
     *
     * @return completes when all nodes have acknowledged; Docker Engines never do, and get
     *     {@link #DOCKER_DRAIN_MILLIS}. Empty if the container was not announced
     */
    public synchronized Optional<CompletableFuture<Void>> withdraw(String networkId, String endpointId) {
        JoinedNetwork joined = networks.get(networkId);
        EndpointRecord record = joined == null ? null : joined.own.get(endpointId);
        if (joined == null || record == null || record.getServiceDisabled()) {
            return Optional.empty();
        }
        Set<String> nodes = new HashSet<>();
        joined.peers.values().forEach(each -> nodes.add(each.owner()));
        nodes.retainAll(members);
        nodes.add(THIS_NODE);
        PendingDrain drain = new PendingDrain(nodes, new CompletableFuture<>());
        pendingDrains.put(endpointId, drain);
        replace(joined, endpointId, record.toBuilder().setServiceDisabled(true).build());
        services.whenApplied(() -> acknowledgeDrain(endpointId, THIS_NODE));
        List<String> dockerNodes = nodes.stream()
                .filter(each -> !each.equals(THIS_NODE) && !known.runsSkep(each))
                .toList();
        if (!dockerNodes.isEmpty()) {
            schedule(DOCKER_DRAIN_MILLIS, () -> dockerNodes.forEach(each -> acknowledgeDrain(endpointId, each)));
        }
        return Optional.of(drain.done());
    }

    private synchronized void acknowledgeDrain(String endpointId, String node) {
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

    /** Whether a container has open inbound connections. */
    public boolean hasInboundConnections(String container) throws IOException {
        OverlayContainer client;
        synchronized (this) {
            client = clients.get(container);
        }
        return client != null && InboundConnections.areOpen(client.namespace);
    }

    private void replace(JoinedNetwork joined, String endpointId, EndpointRecord record) {
        EndpointRecord before = joined.own.put(endpointId, record);
        if (!record.equals(before)) {
            joined.invalidateNames();
            known.changed(joined, before, record);
            if (record.getServiceDisabled()) {
                gossipEndpoint(joined, endpointId, record);
            } else {
                // Not before this node leads to it what others will send.
                services.whenApplied(() -> gossipLatestEndpoint(joined, endpointId));
            }
        }
    }

    private synchronized void gossipLatestEndpoint(JoinedNetwork joined, String endpointId) {
        EndpointRecord newest = joined.own.get(endpointId);
        if (newest != null && networks.get(joined.network.id()) == joined) {
            gossipEndpoint(joined, endpointId, newest);
        }
    }

    /** Resolves a lower-case name; empty if the network does not have it. */
    public synchronized List<InetAddress> addresses(String networkId, String name) {
        JoinedNetwork joined = networks.get(networkId);
        return joined == null ? List.of() : joined.names().addresses(name);
    }

    /** Returns all names of a network, in lower case. */
    public synchronized Set<String> names(String networkId) {
        JoinedNetwork joined = networks.get(networkId);
        return joined == null ? Set.of() : joined.names().all();
    }

    /** Returns the name of the container that has an address in a network. */
    public synchronized Optional<String> name(String networkId, InetAddress address) {
        JoinedNetwork joined = networks.get(networkId);
        return joined == null ? Optional.empty() : joined.names().name(address);
    }

    // ---- other nodes

    private final class GossipListener implements Gossip.Listener {
        @Override
        public void put(Gossip.Entry entry) {
            synchronized (ClusterNetworks.this) {
                JoinedNetwork joined = networks.get(entry.networkId());
                if (joined == null) {
                    return;
                }
                try {
                    switch (entry.table()) {
                        case Gossip.PEERS -> take(joined, entry, PeerRecord.parseFrom(entry.value()));
                        case Gossip.ENDPOINTS -> take(joined, entry, EndpointRecord.parseFrom(entry.value()));
                        default -> LOG.debug("overlay: ignoring unknown gossip table {}", entry.table());
                    }
                } catch (InvalidProtocolBufferException | IllegalArgumentException e) {
                    LOG.warn(
                            "overlay: ignoring invalid gossip entry from node {} for network {}: {}",
                            entry.owner(),
                            joined.network.name(),
                            e.getMessage());
                }
            }
        }

        private void take(JoinedNetwork joined, Gossip.Entry entry, PeerRecord record) {
            validate(record);
            if (!orphaning.isEmpty()) {
                // Managers have given its address to another one.
                removeOrphans(
                        joined,
                        (endpoint, _) -> !endpoint.equals(entry.key()) && joined.hasSameAddress(endpoint, record));
            }
            RemoteEntry<PeerRecord> before = joined.peers.put(entry.key(), new RemoteEntry<>(entry.owner(), record));
            watchSoon();
            program(joined, record);
            RemoteEntry<EndpointRecord> served = joined.records.get(entry.key());
            if (joined.network.ingress()) {
                known.peersChanged(joined);
            } else if (before != null && served != null) {
                // Its node may have left an address that no longer answers.
                known.changed(joined, null, served.value());
            }
        }

        private void take(JoinedNetwork joined, Gossip.Entry entry, EndpointRecord record) {
            RemoteEntry<EndpointRecord> before =
                    joined.records.put(entry.key(), new RemoteEntry<>(entry.owner(), record));
            joined.invalidateNames();
            watchSoon();
            known.changed(joined, before == null ? null : before.value(), record);
            Gossip current = gossip;
            if (record.getServiceDisabled() && current != null) {
                services.whenApplied(() -> {
                    current.acknowledge(entry);
                    ACK_RETRY_MILLIS.forEach(each -> schedule(each, () -> current.acknowledge(entry)));
                });
            }
        }

        @Override
        public void removed(Gossip.Entry entry) {
            synchronized (ClusterNetworks.this) {
                JoinedNetwork joined = networks.get(entry.networkId());
                if (joined == null) {
                    return;
                }
                watchSoon();
                if (entry.table().equals(Gossip.PEERS)) {
                    removePeer(joined, entry.key());
                } else if (entry.table().equals(Gossip.ENDPOINTS)) {
                    removeRecord(joined, entry.key());
                }
            }
        }

        @Override
        public void orphaned(Gossip.Entry entry) {
            if (!orphan(entry)) {
                removed(entry);
            }
        }

        @Override
        public void acknowledged(String networkId, String key, String member) {
            ClusterNetworks.this.acknowledgeDrain(key, member);
        }

        @Override
        public void membersChanged(Map<String, Gossip.Member> byName) {
            synchronized (ClusterNetworks.this) {
                members = Set.copyOf(byName.keySet());
                pendingDrains
                        .values()
                        .forEach(each ->
                                each.nodes().removeIf(node -> !node.equals(THIS_NODE) && !members.contains(node)));
                completeDrains();
                hasOtherMembers = byName.size() > 1;
                known.members(byName, config == null ? null : ingress());
            }
        }
    }

    /** Forgets where a container is; to the kernel it stays known for a while. */
    private void removePeer(JoinedNetwork joined, String endpoint) {
        if (joined.peers.remove(endpoint) != null && joined.network.ingress()) {
            known.peersChanged(joined);
        }
    }

    private void removeRecord(JoinedNetwork joined, String endpoint) {
        RemoteEntry<EndpointRecord> before = joined.records.remove(endpoint);
        joined.invalidateNames();
        known.changed(joined, before == null ? null : before.value(), null);
    }

    /**
     * Keeps the entry of a node whose daemon is down. Its containers and their connections continue, so the entry stays
     * while the host replies to pings and until a new daemon has had time to gossip it again.
     *
     * @return whether the entry is kept; the containers of a Docker Engine stop with it
     */
    private synchronized boolean orphan(Gossip.Entry entry) {
        JoinedNetwork joined = networks.get(entry.networkId());
        if (joined == null
                || !known.runsSkep(entry.owner())
                || joined.host(entry.key())
                        .filter(each -> !hosts.unreachable().contains(each))
                        .isEmpty()) {
            return false;
        }
        if (entry.table().equals(Gossip.PEERS)) {
            joined.peers.computeIfPresent(entry.key(), (_, told) -> told.orphan());
        } else {
            RemoteEntry<EndpointRecord> told = joined.records.computeIfPresent(entry.key(), (_, each) -> each.orphan());
            joined.invalidateNames();
            known.changed(joined, null, told == null ? null : told.value());
        }
        if (orphaning.add(entry.owner())) {
            watchSoon();
            schedule(ORPHANED_MILLIS, () -> removeOrphansAt(host -> !hosts.isResponding(host)));
            schedule(ORPHANED_MILLIS_MAX, () -> removeOrphans(entry.owner()));
        }
        return true;
    }

    private synchronized void removeOrphans(String owner) {
        orphaning.remove(owner);
        networks.values()
                .forEach(each -> removeOrphans(each, (_, told) -> told.owner().equals(owner)));
    }

    private synchronized void removeOrphansAt(Predicate<InetAddress> host) {
        for (JoinedNetwork joined : networks.values()) {
            removeOrphans(
                    joined, (endpoint, _) -> joined.host(endpoint).filter(host).isPresent());
        }
    }

    private void removeOrphans(JoinedNetwork joined, BiPredicate<String, RemoteEntry<?>> which) {
        List<String> records = orphans(joined.records, which);
        List<String> places = orphans(joined.peers, which);
        records.forEach(each -> removeRecord(joined, each));
        places.forEach(each -> removePeer(joined, each));
    }

    private static <T> List<String> orphans(
            Map<String, RemoteEntry<T>> told, BiPredicate<String, RemoteEntry<?>> which) {
        return told.entrySet().stream()
                .filter(each -> each.getValue().orphaned() && which.test(each.getKey(), each.getValue()))
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Schedules an update of the pinged hosts: those with endpoints that local containers may connect to. */
    private void watchSoon() {
        if (!watchesSoon) {
            watchesSoon = true;
            schedule(WATCH_MILLIS, this::watch);
        }
    }

    private synchronized void watch() {
        watchesSoon = false;
        Set<InetAddress> wanted = new HashSet<>();
        for (JoinedNetwork joined : networks.values()) {
            joined.records.keySet().forEach(each -> joined.host(each).ifPresent(wanted::add));
            joined.peers.forEach((endpoint, told) -> {
                if (told.orphaned()) {
                    joined.host(endpoint).ifPresent(wanted::add);
                }
            });
        }
        hosts.watch(wanted);
    }

    private synchronized void onReachabilityChanged() {
        Set<InetAddress> silent = hosts.unreachable();
        if (silent.isEmpty()) {
            LOG.info("overlay: all hosts with remote endpoints are reachable again or have left");
        } else {
            String hosts = silent.stream().map(Subnet::text).sorted().collect(Collectors.joining(", "));
            LOG.info("overlay: no ping reply from {}; sending no new connections to containers there", hosts);
        }
        known.setUnreachable(silent, networks.values());
        removeOrphansAt(silent::contains);
    }

    /** Tells the kernel where a container of another node is. */
    private void program(JoinedNetwork joined, PeerRecord record) {
        InetAddress end = Subnet.address(record.getTunnelEndpointIp());
        OverlayLinks links = joined.links;
        if (links == null) {
            return;
        }
        if (joined.network.encrypted()) {
            try {
                encrypted.update(requireConfig(), port(requireConfig()), networks.values());
            } catch (IOException e) {
                LOG.error(
                        "overlay: failed to set up encryption to {} on network {}, so no traffic is sent there: {}",
                        end,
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
                links.putPeer(new VxlanLinks.Peer(address, record.getEndpointMac(), end));
            } catch (IOException e) {
                LOG.error(
                        "overlay: failed to add peer {} on network {}: {}",
                        Subnet.text(address),
                        joined.network.name(),
                        e.getMessage());
            }
        }
    }

    /** Whoever looks at all records later must not stumble over one. */
    private static void validate(PeerRecord record) {
        var _ = addresses(record);
        var _ = Subnet.address(record.getTunnelEndpointIp());
    }

    private static List<InetAddress> addresses(PeerRecord record) {
        List<InetAddress> addresses = new ArrayList<>();
        addresses.add(Subnet.parse(record.getEndpointIp()).address());
        record.getMoreEndpointIpsList()
                .forEach(each -> addresses.add(Subnet.parse(each).address()));
        return addresses;
    }

    /** Deletes the kernel's peer entries that had no gossip record in two consecutive sweeps. */
    private synchronized void sweep() {
        if (!hasOtherMembers) {
            return;
        }
        for (JoinedNetwork joined : networks.values()) {
            OverlayLinks links = joined.links;
            if (links == null) {
                continue;
            }
            Set<InetAddress> unexplained = new HashSet<>(links.peerAddresses());
            for (RemoteEntry<PeerRecord> peer : joined.peers.values()) {
                addresses(peer.value()).forEach(unexplained::remove);
            }
            for (InetAddress address : unexplained) {
                if (joined.unexplained.contains(address)) {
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
            joined.unexplained = unexplained;
        }
    }

    // ---- whether the kernel does what was told

    /**
     * Compares the kernel with the local and gossiped endpoints, and those with the managers' allocations.
     *
     * @param allocated the managers' allocations; empty if this node does not know them
     */
    public void compare(NftablesComparison comparison, List<AllocatedAddress> allocated) throws IOException {
        NetworkDiff differences = comparison.differences();
        synchronized (this) {
            Set<Path> files = new HashSet<>(Set.of(directory.resolve(BALANCER)));
            for (JoinedNetwork joined : networks.values()) {
                if (joined.network.isNodeLocal()) {
                    continue;
                }
                files.add(file(joined.network));
                compare(differences, joined);
                if (!allocated.isEmpty()) {
                    compare(differences, joined, allocated);
                }
            }
            encrypted.compare(comparison);
            if (!differences.isRepairing()) {
                compareLeftovers(differences, files);
            } else if (meshDeferred) {
                differences.reconcile("routing mesh", () -> compareWaitingMesh(differences), this::startDeferredMesh);
            }
        }
        services.compare(comparison);
    }

    /** There is no reason to keep the mesh of an earlier process once it is broken. */
    private void compareWaitingMesh(NetworkDiff differences) throws IOException {
        String where = "ingress ports";
        for (String link : KernelServiceNetwork.LINKS) {
            differences.inventory(host).compareLink(differences, where, link, List.of(), NetworkDiff.RESTART_ENGINE);
        }
        if (differences.includesRuleset() && !NftablesComparison.hasTable(host, MESH_TABLE)) {
            differences.addRulesetDifference(where, "all rules are missing (nftables, table " + MESH_TABLE + ")");
        }
    }

    private void compareLeftovers(NetworkDiff differences, Set<Path> wanted) throws IOException {
        try (DirectoryStream<Path> all = Files.newDirectoryStream(directory)) {
            for (Path each : all) {
                if (NetworkNamespace.existsAt(each) && !wanted.contains(each)) {
                    differences.add(
                            "swarm networks",
                            "stale namespace of a network without local containers (" + each + ")",
                            NetworkDiff.RESTART_ENGINE);
                }
            }
        }
    }

    private void compare(NetworkDiff differences, JoinedNetwork joined) throws IOException {
        OverlayLinks links = joined.links;
        if (links == null) {
            differences.add(
                    "network " + joined.network.name(),
                    "this node has not received its network configuration from a manager yet",
                    "check with docker info that the node has joined and can reach a manager");
            return;
        }
        Map<OverlayEndpoint, NetworkNamespace> containers = new HashMap<>();
        for (OverlayEndpoint endpoint : joined.endpoints.values()) {
            OverlayContainer client = clients.get(endpoint.container());
            // Until the client lists the network, its veth pair is still being created.
            if (client != null
                    && (joined.network.ingress()
                            ? client.ingress != null
                            : client.networks.contains(joined.network.id()))) {
                containers.put(endpoint, client.namespace);
            }
        }
        links.compare(differences, containers);
        String where = "network " + joined.network.name();
        differences.reconcile(
                "peers of " + where,
                () -> unprogrammed(joined)
                        .forEach(each -> differences.add(
                                where,
                                Subnet.text(addresses(each).getFirst()) + " on node " + each.getTunnelEndpointIp()
                                        + " is unreachable: the kernel rejected its neighbor or FDB entry",
                                NetworkDiff.RESTART_ENGINE)),
                () -> unprogrammed(joined).forEach(each -> program(joined, each)));
    }

    /** Returns the containers of other nodes that the kernel does not know. */
    private List<PeerRecord> unprogrammed(JoinedNetwork joined) {
        Set<InetAddress> known = joined.links == null ? Set.of() : joined.links.peerAddresses();
        return joined.peers.values().stream()
                .map(RemoteEntry::value)
                .filter(peer -> addresses(peer).stream()
                        .anyMatch(address -> !known.contains(address) && isRemote(joined, address, peer)))
                .toList();
    }

    private static void compare(NetworkDiff differences, JoinedNetwork joined, List<AllocatedAddress> allocated) {
        String where = "network " + joined.network.name();
        Map<InetAddress, EndpointRecord> known = new HashMap<>();
        for (EndpointRecord record : joined.allRecords()) {
            OverlayDnsRecords.address(record.getEndpointIp()).ifPresent(address -> known.put(address, record));
        }
        // A task that has ended still lists its address, which another task may have by now.
        List<AllocatedAddress> inNetwork = allocated.stream()
                .filter(each -> each.networkId().equals(joined.network.id()))
                .toList();
        for (AllocatedAddress each : inNetwork) {
            EndpointRecord record = known.get(each.address());
            if (each.running() && (record == null || record.getServiceDisabled())) {
                differences.add(
                        where,
                        each.owner() + " (" + Subnet.text(each.address())
                                + ") is running, but its node has not announced it: it is missing from DNS and load balancing",
                        "allow port 7946, TCP and UDP, between the nodes");
            }
        }
        inNetwork.forEach(each -> known.remove(each.address()));
        joined.orphanedRecords()
                .forEach(each -> OverlayDnsRecords.address(each.getEndpointIp()).ifPresent(known::remove));
        known.forEach((address, record) -> differences.add(
                where,
                "DNS resolves " + record.getName() + " (" + Subnet.text(address)
                        + "), which is unknown to the managers",
                NetworkDiff.RESTART_ENGINE));
    }

    private boolean isRemote(JoinedNetwork joined, InetAddress address, PeerRecord record) {
        return !Subnet.address(record.getTunnelEndpointIp())
                        .equals(requireConfig().dataAddress())
                && joined.endpoints.values().stream()
                        .flatMap(each -> each.addresses().stream())
                        .noneMatch(each -> each.address().equals(address));
    }

    // ---- what containers know of services

    private OverlayContainer trackContainer(
            OverlayNetwork network, OverlayEndpoint endpoint, NetworkNamespace container) {
        OverlayContainer client = clients.computeIfAbsent(endpoint.container(), _ -> new OverlayContainer(container));
        if (network.ingress()) {
            client.ingress = endpoint.addresses().getFirst().address();
        } else {
            client.networks.add(network.id());
        }
        return client;
    }

    /** Installs the virtual IP rules of a container's networks. */
    private void attach(String container) throws IOException {
        ServiceNetwork.Attachment attachment;
        synchronized (this) {
            OverlayContainer client = clients.get(container);
            if (client == null || client.adopted || container.equals(BALANCER)) {
                return;
            }
            attachment = client.attachment();
        }
        services.attach(container, attachment);
    }

    /** Installs the current virtual IP rules in adopted containers. */
    private void attachAdopted() throws IOException {
        List<String> adopted;
        synchronized (this) {
            adopted = clients.entrySet().stream()
                    .filter(each -> each.getValue().adopted)
                    .map(Map.Entry::getKey)
                    .toList();
            adopted.forEach(each -> Objects.requireNonNull(clients.get(each)).adopted = false);
        }
        for (String each : adopted) {
            attach(each);
        }
    }

    private void schedule(int millis, Runnable work) {
        if (!scheduler.isShutdown()) {
            var _ = scheduler.schedule(work, millis, TimeUnit.MILLISECONDS);
        }
    }

    private interface Work {
        void run() throws IOException;
    }

    private void whenSettled(String what, Work work) {
        var _ = scheduler.schedule(
                () -> {
                    try {
                        work.run();
                    } catch (IOException | UncheckedIOException e) {
                        LOG.error("overlay: failed to {}: {}", what, e.getMessage());
                    }
                },
                SETTLE_SECONDS / 2,
                TimeUnit.SECONDS);
    }

    /** Returns the MAC address that all nodes derive from an IPv4 address. */
    public static String macAddress(InetAddress address) {
        return "02:42:" + HexFormat.ofDelimiter(":").formatHex(address.getAddress());
    }

    /** Stops this process's threads and sockets; the kernel state keeps working. */
    @Override
    public synchronized void close() throws IOException {
        scheduler.shutdownNow();
        hosts.close();
        if (gossip != null) {
            gossip.close();
            gossip = null;
        }
        services.close();
        for (JoinedNetwork joined : networks.values()) {
            if (joined.links != null) {
                joined.links.close();
            }
        }
    }
}
