package io.skep.network.overlay;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.common.network.Subnet;
import io.skep.gossip.Gossip;
import io.skep.gossip.wire.EndpointRecord;
import io.skep.gossip.wire.PeerRecord;
import io.skep.network.kernel.InboundConnections;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.kernel.Pinger;
import io.skep.network.probe.ProbeTargets;
import io.skep.network.service.ProxyBackend;
import io.skep.network.service.ProxyTargets;
import io.skep.network.service.ServiceNetwork;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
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
 * <p>Thread-safe. One lock guards all state, including that of {@link IngressNetwork}, {@link ServiceAnnouncer} and
 * {@link RemoteEndpoints}. It is held while the kernel creates a few interfaces.
 */
public final class ClusterNetworks implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterNetworks.class);
    private static final int MTU_DEFAULT = 1500;
    private static final int MTU_MIN_IPV6 = 1280;
    private static final int TUNNEL_BYTES = 50;
    private static final int TUNNEL_BYTES_IPV6 = 70;
    private static final Duration CATCH_UP_MAX = Duration.ofSeconds(20);
    private static final int SHORT_ID = 12;
    private static final String NETWORK = "overlay-";
    private static final String INGRESS = "ingress-";

    /** Starts this node's gossip. */
    public interface GossipFactory {
        Gossip open(NodeNetworkConfig config, Gossip.Listener listener) throws IOException;
    }

    private final NetworkNamespace host;
    private final Path directory;
    private final String mark;
    private final ServiceNetwork services;
    private final GossipFactory gossipFactory;
    private final OverlayTimer timer;
    private final ServiceBindings bindings;
    private final OverlayEncryption encryption;
    private final IngressNetwork ingress;
    private final ServiceAnnouncer announcer;
    private final RemoteEndpoints remote;
    private final long startNanos = System.nanoTime();
    private final Map<String, JoinedNetwork> networks = new HashMap<>();

    /** This node's containers, by id. */
    private final Map<String, OverlayContainer> containers = new HashMap<>();

    private Map<String, Map<String, Set<String>>> missingAliases = Map.of();
    private @Nullable NodeNetworkConfig config;
    private @Nullable Gossip gossip;

    /**
     * Stays inactive until {@link #configure(NodeNetworkConfig)} is called.
     *
     * @param directory runtime directory for namespaces, cleared at reboot
     * @param mark the engine's interface alias
     * @param pinger pings other hosts; closed with this
     */
    public ClusterNetworks(
            NetworkNamespace host,
            Path directory,
            String mark,
            ServiceNetwork services,
            GossipFactory gossipFactory,
            Pinger pinger)
            throws IOException {
        this.host = host;
        this.directory = directory;
        this.mark = mark;
        this.services = services;
        this.gossipFactory = gossipFactory;
        Files.createDirectories(directory);
        Map<String, JoinedNetwork> joined = Collections.unmodifiableMap(networks);
        timer = new OverlayTimer(this);
        bindings = new ServiceBindings(services);
        encryption = new OverlayEncryption(host, directory);
        ingress = new IngressNetwork(host, directory, services);
        announcer = new ServiceAnnouncer(joined, this::requireConfig, services, bindings, timer);
        remote = new RemoteEndpoints(
                joined,
                this::requireConfig,
                bindings,
                new LostEndpoints(joined, services, timer),
                encryption,
                timer,
                pinger);
    }

    // ---- node configuration

    /** Replaces the node's network configuration. Its addresses may change while containers run. */
    public synchronized void configure(NodeNetworkConfig next) throws IOException {
        NodeNetworkConfig before = config;
        config = next;
        Gossip current = gossip;
        if (current != null
                && before != null
                && !(before.advertised().equals(next.advertised())
                        && before.listen().equals(next.listen()))) {
            // Closed without leaving, so that other nodes keep this node's endpoints until they learn its new address.
            current.close();
            current = null;
            setGossip(null);
            remote.markAllUnconfirmed();
        }
        if (current == null) {
            current = gossipFactory.open(next, new GossipListener());
            setGossip(current);
            for (JoinedNetwork joined : networks.values()) {
                if (joined.network.isNodeLocal()) {
                    announcer.joinNetwork(joined);
                } else {
                    startNetwork(joined);
                }
            }
            timer.whenSettled("restore the virtual IP rules of running containers", this::attachAdopted);
        } else if (before != null && !before.dataAddress().equals(next.dataAddress())) {
            networks.values().forEach(announcer::joinNetwork);
        }
        current.setKeys(next.keys());
        current.setSeeds(next.managers());
        encryption.update(next, networks.values());
        syncIngress(next);
    }

    /** Sets {@link Gossip#setDockerEngines}, after {@link #configure}. */
    public synchronized void setDockerEngines(Supplier<List<InetAddress>> nodes) {
        if (gossip != null) {
            gossip.setDockerEngines(nodes);
        }
    }

    /** Sets the ingress addresses of the Windows nodes, with prefix lengths. */
    public synchronized void setWindowsNodes(Set<String> addresses) {
        bindings.setWindowsAddresses(addresses, joinedIngress());
    }

    private void setGossip(@Nullable Gossip next) {
        gossip = next;
        announcer.setGossip(next);
    }

    private @Nullable JoinedNetwork joinedIngress() {
        return config == null ? null : IngressNetwork.find(config, networks.values());
    }

    private void syncIngress(NodeNetworkConfig current) throws IOException {
        OverlayNetwork network = current.ingress();
        Subnet address = current.ingressAddress();
        JoinedNetwork joined = joinedIngress();
        if (joined != null && (network == null || !joined.network.id().equals(network.id()))) {
            leaveIngress(joined);
            joined = null;
        }
        if (joined == null && network != null && address != null) {
            joinIngress(network, IngressNetwork.endpoint(current, address));
        }
        ingress.syncMesh(current, networks.values());
    }

    private void joinIngress(OverlayNetwork network, OverlayEndpoint endpoint) throws IOException {
        Optional<NetworkNamespace> existing =
                NetworkNamespace.existsAt(file(network)) ? ingress.adoptableNamespace() : Optional.empty();
        if (existing.isEmpty()) {
            join(network, endpoint, ingress.createNamespace());
            return;
        }
        adopt(network, endpoint, existing.get());
        // The previous process's mesh keeps working until gossip has converged.
        if (ingress.deferMesh()) {
            announcer.onMeshDeferred();
            timer.whenSettled("start the routing mesh", this::startDeferredMesh);
        }
    }

    private synchronized void startDeferredMesh() throws IOException {
        ingress.resumeMesh();
        try {
            if (config != null) {
                ingress.syncMesh(config, networks.values());
            }
        } finally {
            announcer.onMeshStarted();
        }
    }

    private void leaveIngress(JoinedNetwork joined) throws IOException {
        ingress.stopMesh();
        stopNetwork(joined);
        ingress.deleteNamespace();
    }

    /** Leaves all networks after the node has left its cluster. They must have no containers. */
    public synchronized void leaveCluster() throws IOException {
        if (config == null) {
            return;
        }
        JoinedNetwork ingressNetwork = joinedIngress();
        if (ingressNetwork != null) {
            leaveIngress(ingressNetwork);
        }
        for (JoinedNetwork joined : List.copyOf(networks.values())) {
            stopNetwork(joined);
        }
        if (gossip != null) {
            gossip.leaveCluster();
            setGossip(null);
        }
        config = null;
    }

    /** Returns the targets of data path probes; empty outside a swarm. */
    public synchronized Optional<ProbeTargets> probeTargets() {
        NodeNetworkConfig current = config;
        return current == null
                ? Optional.empty()
                : ProbedNodes.of(current, current.vxlanPort(), bindings, joinedIngress(), ingress.namespaceFile());
    }

    private NodeNetworkConfig requireConfig() {
        NodeNetworkConfig current = config;
        if (current == null) {
            throw new IllegalStateException("this node is not part of a swarm");
        }
        return current;
    }

    // ---- networks

    private JoinedNetwork joined(OverlayNetwork network) {
        return networks.computeIfAbsent(network.id(), id -> {
            JoinedNetwork joined = new JoinedNetwork(network);
            joined.setMissingAliases(missingAliases.getOrDefault(id, Map.of()));
            return joined;
        });
    }

    private Path file(OverlayNetwork network) {
        String id = network.id();
        return directory.resolve(
                (network.ingress() ? INGRESS : NETWORK) + id.substring(0, Math.min(SHORT_ID, id.length())));
    }

    /** Creates the kernel state of a network and joins it in gossip. */
    private OverlayLinks startNetwork(JoinedNetwork joined) throws IOException {
        OverlayLinks links = joined.links;
        NodeNetworkConfig current = requireConfig();
        if (links == null) {
            boolean ipv6 = current.dataAddress().getAddress().length == 16;
            int mtu = containerMtu(joined.network, current.dataAddress(), ipv6);
            if (joined.network.encrypted()) {
                encryption.enable(joined.network, current, networks.values());
            }
            links = OverlayLinks.open(host, file(joined.network), mark, joined.network, current.vxlanPort(), mtu, ipv6);
            joined.links = links;
            Set<String> kept = joined.endpoints.values().stream()
                    .map(OverlayEndpoint::hostLink)
                    .collect(Collectors.toCollection(HashSet::new));
            kept.add(IngressNetwork.BALANCER);
            links.deleteOtherVeths(kept);
        }
        announcer.joinNetwork(joined);
        return links;
    }

    /**
     * Returns the MTU minus the encapsulation overhead. Fails if the network has IPv6 and the kernel would disable it
     * at that MTU.
     */
    private int containerMtu(OverlayNetwork network, InetAddress dataAddress, boolean ipv6Underlay) throws IOException {
        int underlay = network.mtu() > 0 ? network.mtu() : pathMtu(dataAddress);
        int tunnelBytes = ipv6Underlay ? TUNNEL_BYTES_IPV6 : TUNNEL_BYTES;
        int mtu = network.encrypted() ? OverlayEncryption.mtu(underlay - tunnelBytes) : underlay - tunnelBytes;
        if (mtu < MTU_MIN_IPV6 && network.hasIpv6()) {
            int needed = MTU_MIN_IPV6 + tunnelBytes + (network.encrypted() ? OverlayEncryption.BYTES : 0);
            String source = network.mtu() > 0
                    ? "its option com.docker.network.driver.mtu"
                    : "the MTU of the interface with the address " + Subnet.text(dataAddress);
            throw new IOException("network " + network.name() + " cannot use IPv6, which needs an MTU of "
                    + MTU_MIN_IPV6 + ": " + source + " is " + underlay + ", and encapsulation leaves " + mtu
                    + "; raise it to " + needed + ", or create the network without --ipv6");
        }
        return mtu;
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
        bindings.left(joined);
        if (gossip != null) {
            gossip.leave(joined.network.id());
        }
        if (joined.links != null) {
            joined.links.delete();
        } else if (!joined.network.ingress() && !joined.network.isNodeLocal()) {
            // It was adopted, and its last container has left before the node's configuration arrived.
            OverlayLinks.delete(file(joined.network));
        }
        NodeNetworkConfig current = config;
        if (joined.network.encrypted() && current != null) {
            encryption.update(current, networks.values());
        }
    }

    // ---- containers

    /**
     * Attaches a container to a network, and creates the network on this node if it is the first one.
     *
     * @throws IOException on failure, which leaves nothing behind
     */
    public void join(OverlayNetwork network, OverlayEndpoint endpoint, NetworkNamespace container) throws IOException {
        OverlayLinks links;
        synchronized (this) {
            if (config == null) {
                throw new IOException(
                        "network " + network.name() + " is a swarm network, but this node is not part of a swarm");
            }
            JoinedNetwork joined = joined(network);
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
                    announcer.announcePeer(joined, endpoint);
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
        JoinedNetwork joined = joined(network);
        joined.endpoints.put(endpoint.id(), endpoint);
        announcer.joinNetwork(joined);
    }

    /** Adopts the endpoint of a running container from a previous process. */
    public synchronized void adopt(OverlayNetwork network, OverlayEndpoint endpoint, NetworkNamespace container)
            throws IOException {
        JoinedNetwork joined = joined(network);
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
        announcer.remove(joined, endpointId);
        if (joined.links != null) {
            joined.links.deleteVeth(endpoint.hostLink());
            // The managers may already have reassigned its address to a container on another node.
            remote.programMissing(joined);
        }
        OverlayContainer tracked = containers.get(endpoint.container());
        if (tracked != null) {
            tracked.networks.remove(networkId);
            if (joined.network.ingress()) {
                tracked.ingress = null;
            }
            if (tracked.networks.isEmpty() && tracked.ingress == null) {
                containers.remove(endpoint.container());
                services.detach(endpoint.container());
            }
        }
        if (joined.endpoints.isEmpty()) {
            stopNetwork(joined);
        }
    }

    // ---- names and services

    /**
     * Adds a container to DNS and to the load balancing of its service, on all nodes.
     *
     * @return completes when this node's kernel has it and, for a task, the network's reachable Skep nodes have
     *     acknowledged it or had 2 s to do so
     */
    public CompletionStage<Void> announce(String networkId, String endpointId, EndpointAnnouncement announcement)
            throws IOException {
        String publishing = null;
        synchronized (this) {
            JoinedNetwork joined = networks.get(networkId);
            OverlayEndpoint endpoint = joined == null ? null : joined.endpoints.get(endpointId);
            OverlayContainer tracked = endpoint == null ? null : containers.get(endpoint.container());
            if (joined == null || endpoint == null) {
                return CompletableFuture.completedFuture(null);
            }
            if (announcement.location() != null) {
                joined.locations.put(endpointId, announcement.location());
            }
            if (tracked != null && !tracked.ports.equals(announcement.ports()) && joined.network.ingress()) {
                tracked.ports = announcement.ports();
                publishing = endpoint.container();
            }
        }
        if (publishing != null) {
            attach(publishing);
        }
        synchronized (this) {
            JoinedNetwork joined = networks.get(networkId);
            OverlayEndpoint endpoint = joined == null ? null : joined.endpoints.get(endpointId);
            if (joined == null || endpoint == null) {
                return CompletableFuture.completedFuture(null);
            }
            return announcer.announce(
                    joined,
                    endpointId,
                    announcement.record(
                            endpoint.addresses().stream().map(Subnet::address).toList()));
        }
    }

    /** Sets the aliases of a task's service that may change while it runs. Its connections are not affected. */
    public synchronized void setAliases(String networkId, String endpointId, Set<String> aliases) {
        JoinedNetwork joined = networks.get(networkId);
        if (joined != null && joined.endpoints.containsKey(endpointId)) {
            announcer.setAliases(joined, endpointId, aliases);
        }
    }

    /**
     * Sets the aliases that this node resolves although the services' tasks do not announce them, because their engines
     * cannot add an alias to a running task.
     *
     * @param aliases by network id, then by service id
     */
    public synchronized void setMissingAliases(Map<String, Map<String, Set<String>>> aliases) {
        missingAliases = Map.copyOf(aliases);
        networks.forEach((id, joined) -> joined.setMissingAliases(aliases.getOrDefault(id, Map.of())));
    }

    /**
     * Adds a task that is not healthy yet to DNS and load balancing on the Skep nodes, for as long as its service has
     * no announced task. Health checks that call each other's services could not pass otherwise.
     */
    public synchronized void announceStarting(String networkId, String endpointId, EndpointAnnouncement announcement) {
        JoinedNetwork joined = networks.get(networkId);
        OverlayEndpoint endpoint = joined == null ? null : joined.endpoints.get(endpointId);
        if (joined != null && endpoint != null) {
            announcer.announceStarting(
                    joined,
                    endpointId,
                    announcement.record(
                            endpoint.addresses().stream().map(Subnet::address).toList()));
        }
    }

    /** Sets the services that this node's HTTPS proxy reaches, by id. */
    public void setProxyBackends(Map<String, ProxyBackend> backends) {
        services.setProxyBackends(backends);
    }

    /** See {@link ServiceNetwork#setStandaloneAddresses}. */
    public void setStandaloneAddresses(Map<String, InetAddress> addresses) {
        services.setStandaloneAddresses(addresses);
    }

    /** Returns {@link ServiceNetwork#proxyTargets}. */
    public Map<ProxyBackend, ProxyTargets> proxyTargets() {
        return services.proxyTargets();
    }

    /** Whether a local endpoint is in DNS and load balancing: it has been announced, and not withdrawn. */
    public synchronized boolean isServing(String networkId, String endpointId) {
        JoinedNetwork joined = networks.get(networkId);
        return joined != null && joined.serving.contains(endpointId);
    }

    /**
     * Removes a stopping container from DNS and load balancing. Established connections continue.
     *
     * @return completes when all nodes have acknowledged; Docker Engines never do, and get a fixed delay. Empty if the
     *     container was not announced
     */
    public synchronized Optional<CompletableFuture<Void>> withdraw(String networkId, String endpointId) {
        JoinedNetwork joined = networks.get(networkId);
        return joined == null ? Optional.empty() : announcer.withdraw(joined, endpointId);
    }

    /** Whether a container has open inbound connections. */
    public boolean hasInboundConnections(String container) throws IOException {
        OverlayContainer tracked = tracked(container);
        return tracked != null && InboundConnections.areOpen(tracked.namespace);
    }

    /** See {@link InboundConnections#expectDelayedRequest}. */
    public boolean expectsDelayedRequest(String container) throws IOException {
        OverlayContainer tracked = tracked(container);
        return tracked != null && InboundConnections.expectDelayedRequest(tracked.namespace);
    }

    private synchronized @Nullable OverlayContainer tracked(String container) {
        return containers.get(container);
    }

    /** Resolves a lower-case name; empty if the network does not have it. */
    public synchronized List<InetAddress> addresses(String networkId, String name) {
        JoinedNetwork joined = networks.get(networkId);
        return joined == null ? List.of() : joined.names().addresses(name);
    }

    /**
     * Returns whether a container was adopted, and gossip has not had time to report the names on its networks. The
     * time is limited, because gossip does not start without a manager.
     */
    public synchronized boolean isCatchingUp(String container) {
        OverlayContainer tracked = containers.get(container);
        return tracked != null && tracked.adopted && System.nanoTime() - startNanos < CATCH_UP_MAX.toNanos();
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

    /** Returns whether this node is on an overlay network, and no container is announced with that address there. */
    public synchronized boolean isUnannounced(String networkId, InetAddress address) {
        JoinedNetwork joined = networks.get(networkId);
        return joined != null
                && !joined.network.isNodeLocal()
                && joined.names().name(address).isEmpty();
    }

    // ---- gossip events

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
                        case Gossip.PEERS -> remote.putPeer(joined, entry, PeerRecord.parseFrom(entry.value()));
                        case Gossip.ENDPOINTS -> {
                            EndpointRecord record = EndpointRecord.parseFrom(entry.value());
                            remote.putRecord(joined, entry, record);
                            announcer.acknowledge(joined, entry, record);
                        }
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

        @Override
        public void removed(Gossip.Entry entry) {
            synchronized (ClusterNetworks.this) {
                JoinedNetwork joined = networks.get(entry.networkId());
                if (joined != null) {
                    remote.remove(joined, entry);
                }
            }
        }

        @Override
        public void orphaned(Gossip.Entry entry) {
            synchronized (ClusterNetworks.this) {
                JoinedNetwork joined = networks.get(entry.networkId());
                if (joined != null && !remote.orphan(joined, entry)) {
                    remote.remove(joined, entry);
                }
            }
        }

        @Override
        public void acknowledged(String networkId, String key, Gossip.Change change, String member) {
            synchronized (ClusterNetworks.this) {
                announcer.onAcknowledged(key, change, member);
            }
        }

        @Override
        public void membersChanged(Map<String, Gossip.Member> byName) {
            synchronized (ClusterNetworks.this) {
                announcer.onMembersChanged(byName.keySet());
                bindings.members(byName, joinedIngress());
            }
        }
    }

    // ---- comparison with the kernel

    /**
     * Compares the kernel with the local and gossiped endpoints, and those with the managers' allocations.
     *
     * @param allocated the managers' allocations; empty if this node does not know them
     */
    public void compare(NftablesComparison comparison, List<AllocatedAddress> allocated) throws IOException {
        NetworkDiff differences = comparison.differences();
        synchronized (this) {
            OverlayCheck check = new OverlayCheck(differences, containers, remote);
            Set<Path> files = new HashSet<>(Set.of(ingress.namespaceFile()));
            for (JoinedNetwork joined : networks.values()) {
                if (joined.network.isNodeLocal()) {
                    continue;
                }
                files.add(file(joined.network));
                check.compareKernel(joined);
                if (!allocated.isEmpty()) {
                    check.compareAllocations(joined, allocated);
                }
            }
            encryption.compare(comparison);
            if (!differences.isRepairing()) {
                check.compareNamespaces(directory, files);
            } else {
                ingress.reconcileDeferredMesh(differences, this::startDeferredMesh);
            }
        }
        services.compare(comparison);
    }

    /** Compares and repairs an endpoint's interface and routes inside its container. */
    public synchronized void compareInside(NetworkDiff differences, String networkId, String endpointId)
            throws IOException {
        JoinedNetwork joined = networks.get(networkId);
        OverlayEndpoint endpoint = joined == null ? null : joined.endpoints.get(endpointId);
        OverlayContainer tracked = endpoint == null ? null : containers.get(endpoint.container());
        if (joined != null && joined.links != null && endpoint != null && tracked != null) {
            joined.links.compareInside(differences, endpoint, tracked.namespace);
        }
    }

    /** Restores a container's virtual IP rules, if some were deleted. */
    public void reconcileRules(NetworkDiff differences, String container) throws IOException {
        services.reconcileRules(differences, container);
    }

    // ---- virtual IP rules in containers

    private OverlayContainer trackContainer(
            OverlayNetwork network, OverlayEndpoint endpoint, NetworkNamespace container) {
        OverlayContainer tracked =
                containers.computeIfAbsent(endpoint.container(), _ -> new OverlayContainer(container));
        if (network.ingress()) {
            tracked.ingress = endpoint.addresses().getFirst().address();
        } else {
            tracked.networks.add(network.id());
        }
        return tracked;
    }

    /** Installs the virtual IP rules of a container's networks. */
    private void attach(String container) throws IOException {
        ServiceNetwork.Attachment attachment;
        synchronized (this) {
            OverlayContainer tracked = containers.get(container);
            if (tracked == null || tracked.adopted || container.equals(IngressNetwork.BALANCER)) {
                return;
            }
            attachment = tracked.attachment();
        }
        try {
            services.attach(container, attachment);
        } catch (IOException e) {
            if (detachIfGone(container)) {
                return;
            }
            throw e;
        }
        var _ = detachIfGone(container);
    }

    /** Rules are installed without the lock, so the container may have left its networks in the meantime. */
    private synchronized boolean detachIfGone(String container) {
        boolean gone = !containers.containsKey(container);
        if (gone) {
            services.detach(container);
        }
        return gone;
    }

    /** Installs the current virtual IP rules in adopted containers. */
    private void attachAdopted() throws IOException {
        List<String> adopted;
        synchronized (this) {
            adopted = containers.entrySet().stream()
                    .filter(each -> each.getValue().adopted)
                    .map(Map.Entry::getKey)
                    .toList();
            adopted.forEach(each -> Objects.requireNonNull(containers.get(each)).adopted = false);
        }
        for (String each : adopted) {
            attach(each);
        }
    }

    /** Returns the MAC address that all nodes derive from an IPv4 address. */
    public static String macAddress(InetAddress address) {
        return "02:42:" + HexFormat.ofDelimiter(":").formatHex(address.getAddress());
    }

    /** Stops this process's threads and sockets; the kernel state keeps working. */
    @Override
    public synchronized void close() throws IOException {
        timer.close();
        remote.close();
        if (gossip != null) {
            gossip.close();
            setGossip(null);
        }
        services.close();
        for (JoinedNetwork joined : networks.values()) {
            if (joined.links != null) {
                joined.links.close();
            }
        }
    }
}
