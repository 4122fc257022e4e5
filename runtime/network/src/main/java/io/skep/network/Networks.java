package io.skep.network;

import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.NodeConditions;
import io.skep.common.Times;
import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.NetworkRecord;
import io.skep.network.dns.HostDnsMonitor;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Firewall;
import io.skep.network.kernel.IcmpPinger;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.kernel.PortReservations;
import io.skep.network.overlay.AllocatedAddress;
import io.skep.network.overlay.ClusterNetworks;
import io.skep.network.overlay.OverlayNetwork;
import io.skep.network.probe.DataPathMonitor;
import io.skep.network.service.KernelServiceNetwork;
import io.skep.network.service.ServiceNetwork;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the networks of this host: {@code bridge}, {@code host}, {@code none} and user-defined networks.
 *
 * <p>A network's record is persisted before its creation is reported. Its bridge is created with it, and again at each
 * engine start. The default bridge is created only when the first container needs it, so an unused engine does not
 * change the host. Everything visible on the host carries a mark derived from the engine's exec root, so engines that
 * share a host do not touch each other's resources.
 *
 * <p>Thread-safe. Creating or removing a network holds {@link #lock}.
 */
public final class Networks implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Networks.class);

    /** The scope of networks that a node creates for swarm tasks. */
    public static final String SCOPE_SWARM = "swarm";

    private static final int SHORT_ID = 12;

    private final NetworkSettings settings;
    private final InstantSource clock;
    private final Consumer<EngineEvent> events;
    private final NodeConditions conditions;
    private final Bridges bridges;
    private final NetworkStore store;
    private final SandboxIsolation isolation;
    private final NetworkValidator validator;
    private final HostNetworkReconciler hostNetwork;
    private final NetworkNamespace host;
    private final String tag;
    private final ReentrantLock lock = new ReentrantLock();
    private final Path clusterDirectory;
    private final DataPathMonitor dataPath;
    private final HostDnsMonitor hostDns;
    private volatile @Nullable ClusterNetworks cluster;
    private final Map<String, TaskDnsNames> taskNames = new ConcurrentHashMap<>();
    private volatile SwarmNetworkAttacher attacher = SwarmNetworkAttacher.NONE;
    private volatile Function<String, Optional<InetAddress>> proxyNames = _ -> Optional.empty();

    /**
     * Loads all network records. The host is not changed before {@link #recover}.
     *
     * @param directory directory of the records
     * @param execRoot runtime directory, cleared at reboot
     * @param host the network namespace of the host
     * @param conditions receives failed repairs and the problems of the routing mesh
     */
    public Networks(
            Path directory,
            Path execRoot,
            NetworkNamespace host,
            NetworkSettings settings,
            InstantSource clock,
            Consumer<EngineEvent> events,
            NodeConditions conditions)
            throws IOException {
        this.conditions = conditions;
        this.clusterDirectory = execRoot.resolve("cluster-networks");
        this.host = host;
        this.settings = settings;
        this.clock = clock;
        this.events = events;
        tag = tag(execRoot);
        bridges = new Bridges(host, "skep " + tag);
        store = new NetworkStore(directory, clock);
        isolation = new SandboxIsolation(store);
        SubnetAllocator subnets = new SubnetAllocator(store, bridges, settings.pools(), tag);
        validator = new NetworkValidator(store, subnets, bridges, settings.options());
        hostNetwork = new HostNetworkReconciler(
                host, store, bridges, "skep_" + tag, execRoot.resolve("network-rules"), settings.forwarding(), lock);
        dataPath = new DataPathMonitor(
                host, () -> Optional.ofNullable(cluster).flatMap(ClusterNetworks::probeTargets), conditions);
        hostDns = new HostDnsMonitor(host, directory.resolve("host-dns"), conditions);
        createPredefined(LocalNetwork.HOST, LocalNetwork.HOST);
        createPredefined(LocalNetwork.NONE, "null");
        new DefaultBridgeNetwork(settings.bridge(), store, subnets, bridges).sync();
    }

    /** Loads all network records, and discards node conditions. */
    public Networks(
            Path directory,
            Path execRoot,
            NetworkNamespace host,
            NetworkSettings settings,
            InstantSource clock,
            Consumer<EngineEvent> events)
            throws IOException {
        this(directory, execRoot, host, settings, clock, events, new NodeConditions(clock));
    }

    private static String tag(Path execRoot) {
        try {
            byte[] digest = MessageDigest.getInstance("SHA-256")
                    .digest(execRoot.toAbsolutePath().normalize().toString().getBytes(StandardCharsets.UTF_8));
            return HexFormat.of().formatHex(digest, 0, 4);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    private void createPredefined(String name, String driver) throws IOException {
        if (store.byName(name).isEmpty()) {
            store.put(new LocalNetwork(store.newRecord(name, driver).build()));
        }
    }

    /** Returns a network by its id or name, if this node has it now. A swarm network's name wins over an id prefix. */
    Optional<LocalNetwork> find(String reference) {
        if (isHiddenBySwarmName(reference)) {
            return Optional.empty();
        }
        try {
            return Optional.of(store.require(reference));
        } catch (EngineException e) {
            if (e.kind() == EngineException.Kind.NOT_FOUND && attacher.isInSwarm()) {
                return Optional.empty();
            }
            throw e;
        }
    }

    private boolean isHiddenBySwarmName(String reference) {
        if (reference.isEmpty()
                || store.byId(reference) != null
                || store.byName(reference).isPresent()
                || store.all().stream().noneMatch(each -> each.id().startsWith(reference))) {
            return false;
        }
        try {
            return attacher.hasNetwork(reference);
        } catch (EngineException e) {
            // A short id cannot match by chance, so it works without managers. A shorter prefix can.
            if (reference.length() >= SHORT_ID) {
                return false;
            }
            throw e;
        }
    }

    /** Returns the name of a network. An unknown reference is returned unchanged, as it may name a swarm network. */
    String nameOf(String reference) {
        return find(reference).map(LocalNetwork::name).orElse(reference);
    }

    /** Sets the source of swarm network attachments for standalone containers. */
    public void attacher(SwarmNetworkAttacher next) {
        attacher = next;
    }

    /** Sets the names that a task's container has from its service; null when the task is gone. */
    public void setTaskNames(String containerName, @Nullable TaskDnsNames names) {
        taskNames.compute(containerName, (_, _) -> names);
    }

    Optional<TaskDnsNames> taskNames(String containerName) {
        return Optional.ofNullable(taskNames.get(containerName));
    }

    /** Sets the lookup of the names that this node's HTTPS proxy serves. */
    public void setProxyNames(Function<String, Optional<InetAddress>> lookup) {
        proxyNames = lookup;
    }

    Optional<InetAddress> proxyAddress(String name) {
        return proxyNames.apply(name);
    }

    public SandboxIsolation isolation() {
        return isolation;
    }

    SwarmNetworkAttacher attacher() {
        return attacher;
    }

    /** Removes an overlay network once it has no local containers. */
    void removeIfUnused(LocalNetwork network) {
        if (network.isOverlay()
                && !network.record().getIngress()
                && network.members().isEmpty()) {
            try {
                remove(network.id());
            } catch (EngineException e) {
                LOG.debug("network: not removing network {}: {}", network.name(), e.text());
            }
        }
    }

    /** Returns a network with its attached containers; fails as {@link NetworkStore#require} does. */
    public NetworkRecord inspect(String reference) {
        return withMembers(store.require(reference));
    }

    private static NetworkRecord withMembers(LocalNetwork network) {
        return network.record().toBuilder().putAllContainers(network.members()).build();
    }

    /** Returns all networks with their attached containers, the newest first. */
    public List<NetworkRecord> all() {
        return store.all().stream()
                .map(Networks::withMembers)
                .sorted(Comparator.comparing((NetworkRecord each) -> Times.of(each.getCreated()))
                        .reversed()
                        .thenComparing(NetworkRecord::getName))
                .toList();
    }

    /** Returns the networks with these names. Unlike {@link #all}, it does not list their containers. */
    public List<NetworkRecord> named(Set<String> names) {
        return store.all().stream()
                .filter(each -> names.contains(each.name()))
                .map(LocalNetwork::record)
                .toList();
    }

    /** Whether a network is one of the predefined ones. */
    public static boolean isPredefined(NetworkRecord network) {
        return new LocalNetwork(network).isPredefined();
    }

    /** Creates a network and returns its id. */
    public String create(CreateNetwork request) {
        return create(request, "", "");
    }

    /** Creates the local instance of a swarm network, unless it exists. */
    public void ensure(String id, CreateNetwork request) {
        lock.lock();
        try {
            if (store.byId(id) == null) {
                create(request, "", id);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Creates a local network with the ID that it had under another engine, unless it exists. */
    public void createAs(String id, CreateNetwork request) {
        lock.lock();
        try {
            if (store.byId(id) == null) {
                create(request, id, "");
            }
        } finally {
            lock.unlock();
        }
    }

    /** Gives the default bridge another interface from the next start on, and returns the one that is then unused. */
    public Optional<String> renameDefaultBridge(String link) throws IOException {
        lock.lock();
        try {
            NetworkRecord bridge = all().stream()
                    .filter(each -> each.getName().equals(LocalNetwork.BRIDGE))
                    .findFirst()
                    .orElse(null);
            if (bridge == null || bridge.getLinkOfOthers() || bridge.getLink().equals(link)) {
                return Optional.empty();
            }
            store.put(new LocalNetwork(bridge.toBuilder().setLink(link).build()));
            return Optional.of(bridge.getLink());
        } finally {
            lock.unlock();
        }
    }

    /** Stores an overlay network that the managers created. It replaces an older record that no container uses. */
    public void ensure(NetworkRecord record) {
        lock.lock();
        try {
            LocalNetwork existing = store.byId(record.getId());
            if (existing == null
                    || (!existing.record().equals(record) && existing.members().isEmpty())) {
                LocalNetwork network = new LocalNetwork(record);
                store.put(network);
                if (existing == null) {
                    emitEvent(network, "create", Map.of());
                }
            }
        } catch (IOException e) {
            throw EngineException.internal("failed to save network " + record.getName() + ": " + e.getMessage(), e);
        } finally {
            lock.unlock();
        }
    }

    /** Returns the gateway bridge, which gives overlay containers external connectivity; creates it on first use. */
    LocalNetwork gatewayBridge() throws IOException {
        lock.lock();
        try {
            Optional<LocalNetwork> existing = store.byName(LocalNetwork.GATEWAY_BRIDGE);
            if (existing.isEmpty()) {
                boolean nameIsFree = !bridges.linkNames().contains(LocalNetwork.GATEWAY_BRIDGE);
                CreateNetwork.Builder request = CreateNetwork.newBuilder()
                        .setName(LocalNetwork.GATEWAY_BRIDGE)
                        .putOptions(LocalNetwork.OPTION_ICC, "false")
                        .putOptions(LocalNetwork.OPTION_MASQUERADE, "true");
                if (nameIsFree) {
                    request.putOptions(LocalNetwork.OPTION_NAME, LocalNetwork.GATEWAY_BRIDGE);
                }
                return store.require(create(request.build()));
            }
            return existing.get();
        } finally {
            lock.unlock();
        }
    }

    /** Creates the default bridge if its address is configured: containers of any network may reach the host there. */
    void provisionAddressedBridge() throws IOException {
        LocalNetwork bridge = addressedBridge().orElse(null);
        if (bridge != null && !bridge.provisioned()) {
            hostNetwork.provision(bridge);
        }
    }

    private Optional<LocalNetwork> addressedBridge() {
        return settings.bridge().ipv4().bridge().isEmpty() ? Optional.empty() : store.byName(LocalNetwork.BRIDGE);
    }

    /** Returns the interface name of the gateway bridge, creating it on first use. */
    public String gatewayBridgeLink() throws IOException {
        return gatewayBridge().link();
    }

    /** Returns a container's address on the gateway bridge, where this host can reach it. */
    public Optional<InetAddress> gatewayBridgeAddress(String containerId) {
        return store.byName(LocalNetwork.GATEWAY_BRIDGE)
                .map(each -> each.members().get(containerId))
                .map(each -> Subnet.parse(each.getIpv4Address()).address());
    }

    /** Returns the addresses to which the routing mesh leads a task's published ports. */
    public Optional<ServiceNetwork.Location.Local> location(String containerId) {
        // Replies follow the default route, which leads through the first of these networks.
        InetAddress ipv6 = store.all().stream()
                .filter(each -> (each.isBridge() || each.usesSubInterfaces()) && !each.isGatewayBridge())
                .filter(each -> !each.record().getInternal() && each.members().containsKey(containerId))
                .min(Comparator.comparing(LocalNetwork::name))
                .filter(LocalNetwork::hasIpv6Nat)
                .map(each -> each.members().get(containerId))
                .filter(member -> !member.getIpv6Address().isEmpty())
                .map(member -> Subnet.parse(member.getIpv6Address()).address())
                .orElse(null);
        return gatewayBridgeAddress(containerId).map(address -> new ServiceNetwork.Location.Local(address, ipv6));
    }

    /**
     * Rejects a container port whose protocol the kernel does not support.
     *
     * @param protocol such as tcp
     */
    public static void requireProtocol(String protocol, int port) {
        try {
            if (protocol.equals("sctp") && !PortReservations.hasSctp()) {
                throw EngineException.invalid("failed to publish port " + port
                        + "/sctp: the kernel has no SCTP support; run modprobe sctp, or"
                        + " run the container on another host");
            }
        } catch (IOException e) {
            throw EngineException.internal("failed to check for SCTP support: " + e.getMessage(), e);
        }
    }

    /** Returns the cluster-wide definition of an overlay network. */
    public OverlayNetwork overlay(String id) {
        return store.require(id).overlay();
    }

    /** Returns the swarm networking of this node, creating it on first use. */
    public ClusterNetworks cluster() {
        lock.lock();
        try {
            if (cluster == null) {
                cluster = new ClusterNetworks(
                        host,
                        clusterDirectory,
                        "skep " + tag,
                        new KernelServiceNetwork(host, new PortReservations(host), conditions),
                        new NodeGossipFactory(clusterDirectory),
                        new IcmpPinger(host));
                dataPath.start();
            }
            return cluster;
        } catch (IOException e) {
            throw EngineException.internal("failed to initialize swarm networking: " + e.getMessage(), e);
        } finally {
            lock.unlock();
        }
    }

    HostDnsMonitor hostDns() {
        return hostDns;
    }

    boolean isInSwarm() {
        return attacher.isInSwarm();
    }

    /** Returns the probes of the paths to the other nodes of the swarm. */
    public DataPathMonitor dataPath() {
        return dataPath;
    }

    /**
     * @param formerId empty for a new ID
     * @param swarmId empty for a local network
     */
    private String create(CreateNetwork request, String formerId, String swarmId) {
        lock.lock();
        try {
            NetworkRecord local = validator.toRecord(request, formerId);
            NetworkRecord record = swarmId.isEmpty()
                    ? local
                    : local.toBuilder().setId(swarmId).setScope(SCOPE_SWARM).build();
            LocalNetwork network = new LocalNetwork(record);
            if (network.isBridge() || network.usesSubInterfaces()) {
                hostNetwork.provision(network);
            }
            try {
                store.put(network);
                if (network.isBridge()) {
                    hostNetwork.applyRules();
                }
            } catch (IOException | RuntimeException e) {
                try {
                    store.remove(network);
                } finally {
                    hostNetwork.deprovision(network);
                }
                throw e;
            }
            emitEvent(network, "create", Map.of());
            return record.getId();
        } catch (IOException e) {
            throw EngineException.internal("failed to create network: " + e.getMessage(), e);
        } finally {
            lock.unlock();
        }
    }

    /** Removes a network; fails if it has active endpoints. */
    public void remove(String reference) {
        lock.lock();
        try {
            LocalNetwork network = store.require(reference);
            if (network.isPredefined()) {
                throw new EngineException(
                        EngineException.Kind.FORBIDDEN,
                        network.name() + " is a pre-defined network and cannot be removed");
            }
            if (!network.close()) {
                List<String> names = network.members().entrySet().stream()
                        .map(each -> "name:\"" + each.getValue().getName() + "\" id:\""
                                + each.getKey().substring(0, SHORT_ID) + "\"")
                        .toList();
                throw new EngineException(
                        EngineException.Kind.FORBIDDEN,
                        "error while removing network: network " + network.name() + " has active endpoints ("
                                + String.join(", ", names) + ")");
            }
            store.remove(network);
            if (network.usesSubInterfaces()) {
                hostNetwork.deprovision(network);
            } else if (network.isBridge()) {
                hostNetwork.deprovision(network);
                hostNetwork.applyRules();
            }
            emitEvent(network, "destroy", Map.of());
        } catch (IOException e) {
            throw EngineException.internal("failed to remove network: " + e.getMessage(), e);
        } finally {
            lock.unlock();
        }
    }

    /** Removes the selected networks that have no endpoints, and returns their names. */
    public List<String> prune(Predicate<NetworkRecord> selected) {
        List<String> removed = new ArrayList<>();
        for (NetworkRecord each : all()) {
            if (isPredefined(each)
                    || each.getScope().equals(SCOPE_SWARM)
                    || each.getContainersCount() > 0
                    || !selected.test(each)) {
                continue;
            }
            try {
                remove(each.getId());
                removed.add(each.getName());
            } catch (EngineException e) {
                LOG.debug("network: not pruning network {}: {}", each.getName(), e.text());
            }
        }
        events.accept(new EngineEvent("network", "prune", "", Map.of("reclaimed", "0"), clock.instant()));
        return removed;
    }

    void emitEvent(LocalNetwork network, String action, Map<String, String> extra) {
        Map<String, String> attributes = new HashMap<>(extra);
        attributes.put("name", network.name());
        attributes.put("type", network.record().getDriver());
        events.accept(new EngineEvent("network", action, network.id(), attributes, clock.instant()));
    }

    NetworkStore store() {
        return store;
    }

    HostNetworkReconciler hostNetwork() {
        return hostNetwork;
    }

    NetworkNamespace host() {
        return host;
    }

    Bridges bridges() {
        return bridges;
    }

    NodeConditions conditions() {
        return conditions;
    }

    NetworkSettings settings() {
        return settings;
    }

    /** Runs {@link HostNetworkReconciler#recover}, and deletes the overlay networks that no container uses. */
    void recover(Set<String> keptLinks, Map<String, List<Firewall.PortMapping>> ports, Set<String> networksInUse)
            throws IOException {
        lock.lock();
        try {
            Set<String> inUse = new HashSet<>(networksInUse);
            if (!inUse.isEmpty()) {
                addressedBridge().ifPresent(bridge -> inUse.add(bridge.id()));
            }
            hostNetwork.recover(keptLinks, ports, inUse);
            if (cluster != null || Files.exists(clusterDirectory)) {
                cluster().deleteOthers();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Reports the differences in the firewall and in the swarm networks. */
    void compare(NftablesComparison comparison, List<AllocatedAddress> allocated) throws IOException {
        hostNetwork.compareFirewall(comparison);
        ClusterNetworks current = cluster;
        if (current != null) {
            current.compare(comparison, allocated);
        }
    }

    /** Returns a warning with a fix if the host firewall blocks containers, or the empty string. */
    public String warning() {
        return hostNetwork.warning();
    }

    /** Removes the bridges and firewall rules, unless containers keep running. */
    @Override
    public void close() throws IOException {
        dataPath.close();
        lock.lock();
        try {
            if (cluster != null) {
                cluster.close();
            }
            hostNetwork.cleanUpIfUnused();
        } finally {
            lock.unlock();
        }
    }

    static String shortId(String id) {
        return id.substring(0, Math.min(SHORT_ID, id.length()));
    }
}
