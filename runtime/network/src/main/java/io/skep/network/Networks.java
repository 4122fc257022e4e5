package io.skep.network;

import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.NodeConditions;
import io.skep.common.Subnet;
import io.skep.common.Times;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.NetworkIpam;
import io.skep.engine.record.NetworkIpamConfig;
import io.skep.engine.record.NetworkRecord;
import io.skep.linux.AtomicFiles;
import io.skep.linux.SearchPath;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Firewall;
import io.skep.network.kernel.IcmpPinger;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.kernel.PortReservations;
import io.skep.network.kernel.SubInterfaces;
import io.skep.network.kernel.Sysctl;
import io.skep.network.overlay.AllocatedAddress;
import io.skep.network.overlay.ClusterNetworks;
import io.skep.network.overlay.OverlayNetwork;
import io.skep.network.probe.DataPathMonitor;
import io.skep.network.service.KernelServiceNetwork;
import io.skep.network.service.UdpFlows;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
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
    /** Of networks that a node makes for tasks of its swarm. */
    public static final String SCOPE_SWARM = "swarm";

    private static final String DEFAULT_LINK = "skep";
    private static final String RECORD = ".pb";
    private static final int ID_BYTES = 32;
    private static final int SHORT_ID = 12;
    private static final int ULA_LENGTH = 64;
    private static final int MTU_MAX = 65535;
    private static final Set<String> OPTIONS = Set.of(
            LocalNetwork.OPTION_NAME,
            LocalNetwork.OPTION_ICC,
            LocalNetwork.OPTION_MASQUERADE,
            LocalNetwork.OPTION_BINDING,
            LocalNetwork.OPTION_DEFAULT,
            LocalNetwork.OPTION_MTU);

    /** Private subnets, beginning with those that Docker takes last, so that both find room on one host. */
    private static final List<NetworkSettings.Pool> POOLS = pools();

    private final Path directory;
    private final Path rulesMarker;
    private final NetworkSettings settings;
    private final InstantSource clock;
    private final Consumer<EngineEvent> events;
    private final NodeConditions conditions;
    private final Bridges bridges;
    private final Firewall firewall;
    private final NetworkNamespace host;
    private final String tag;
    private final SecureRandom random = new SecureRandom();
    private final ReentrantLock lock = new ReentrantLock();

    /** Networks whose bridge could not be created at the start. Guarded by {@link #lock}. */
    private final Set<LocalNetwork> unrecovered = new HashSet<>();

    private final Path clusterDirectory;
    private final DataPathMonitor dataPath;
    private volatile @Nullable ClusterNetworks cluster;
    private volatile SwarmNetworkAttacher attacher = SwarmNetworkAttacher.NONE;
    private final Map<String, LocalNetwork> byId = new ConcurrentHashMap<>();
    private final Map<String, List<Firewall.PortMapping>> published = new ConcurrentHashMap<>();

    /**
     * Loads all network records. The host is not changed before {@link #recover}.
     *
     * @param folder directory of the records
     * @param execRoot runtime directory, cleared at reboot
     * @param host the network namespace of the host
     * @param conditions receives failed repairs and the problems of the routing mesh
     */
    public Networks(
            Path folder,
            Path execRoot,
            NetworkNamespace host,
            NetworkSettings settings,
            InstantSource clock,
            Consumer<EngineEvent> events,
            NodeConditions conditions)
            throws IOException {
        this.conditions = conditions;
        this.directory = folder;
        this.rulesMarker = execRoot.resolve("network-rules");
        this.clusterDirectory = execRoot.resolve("cluster-networks");
        this.host = host;
        this.settings = settings;
        this.clock = clock;
        this.events = events;
        tag = tag(execRoot);
        bridges = new Bridges(host, "skep " + tag);
        firewall = new Firewall(host, "skep_" + tag, this::rules);
        dataPath = new DataPathMonitor(
                host, () -> Optional.ofNullable(cluster).flatMap(ClusterNetworks::probeTargets), conditions);
        Files.createDirectories(folder);
        load();
        createPredefined();
    }

    /** Creates networks whose conditions nobody reads. */
    public Networks(
            Path folder,
            Path execRoot,
            NetworkNamespace host,
            NetworkSettings settings,
            InstantSource clock,
            Consumer<EngineEvent> events)
            throws IOException {
        this(folder, execRoot, host, settings, clock, events, new NodeConditions(clock));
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

    private static List<NetworkSettings.Pool> pools() {
        List<NetworkSettings.Pool> pools = new ArrayList<>();
        for (int second = 24; second <= 31; second++) {
            pools.add(new NetworkSettings.Pool(Subnet.parse("172." + second + ".0.0/16"), 16));
        }
        for (int second = 17; second <= 23; second++) {
            pools.add(new NetworkSettings.Pool(Subnet.parse("172." + second + ".0.0/16"), 16));
        }
        pools.add(new NetworkSettings.Pool(Subnet.parse("192.168.0.0/16"), 20));
        return List.copyOf(pools);
    }

    // ---- records

    private void load() throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "*" + RECORD)) {
            for (Path file : files) {
                try {
                    NetworkRecord record = NetworkRecord.parseFrom(Files.readAllBytes(file));
                    byId.put(record.getId(), new LocalNetwork(record));
                } catch (IOException | IllegalArgumentException e) {
                    LOG.error("network: ignoring unreadable network record {}: {}", file, e.getMessage());
                }
            }
        }
    }

    private void save(NetworkRecord record) throws IOException {
        AtomicFiles.write(directory.resolve(record.getId() + RECORD), record.toByteArray());
    }

    private void createPredefined() throws IOException {
        if (byName(LocalNetwork.HOST).isEmpty()) {
            add(baseRecord(LocalNetwork.HOST, LocalNetwork.HOST).build());
        }
        if (byName(LocalNetwork.NONE).isEmpty()) {
            add(baseRecord(LocalNetwork.NONE, "null").build());
        }
        Optional<LocalNetwork> there = byName(LocalNetwork.BRIDGE);
        if (!settings.bridge().isEnabled()) {
            if (there.isPresent()) {
                byId.remove(there.get().id());
                AtomicFiles.delete(directory.resolve(there.get().id() + RECORD));
            }
            return;
        }
        NetworkRecord wanted = defaultBridge(there.map(LocalNetwork::record));
        if (there.isEmpty()
                || !there.get()
                        .record()
                        .equals(wanted.toBuilder()
                                .setId(there.get().id())
                                .setCreated(there.get().record().getCreated())
                                .build())) {
            if (there.isPresent()) {
                byId.remove(there.get().id());
                wanted = wanted.toBuilder().setId(there.get().id()).build();
            }
            add(wanted);
        }
    }

    private LocalNetwork add(NetworkRecord record) throws IOException {
        LocalNetwork network = new LocalNetwork(record);
        save(record);
        byId.put(record.getId(), network);
        return network;
    }

    private NetworkRecord.Builder baseRecord(String name, String driver) {
        byte[] bytes = new byte[ID_BYTES];
        random.nextBytes(bytes);
        return NetworkRecord.newBuilder()
                .setName(name)
                .setId(HexFormat.of().formatHex(bytes))
                .setCreated(Times.of(clock.instant()))
                .setScope("local")
                .setDriver(driver)
                .setEnableIpv4(true)
                .setIpam(NetworkIpam.newBuilder().setDriver("default"));
    }

    /** Returns the desired default bridge: the previous one, unless the configuration or the host requires a change. */
    private NetworkRecord defaultBridge(Optional<NetworkRecord> before) throws IOException {
        NetworkSettings.DefaultBridge wanted = settings.bridge();
        String link = wanted.isUserManaged() ? wanted.link() : ownLink(before);
        List<NetworkIpamConfig> configs = new ArrayList<>();
        configs.add(defaultAddresses(wanted.ipv4(), link, before, false));
        if (wanted.ipv6().isPresent()) {
            configs.add(defaultAddresses(wanted.ipv6().get(), link, before, true));
        }
        return baseRecord(LocalNetwork.BRIDGE, LocalNetwork.BRIDGE)
                .setLink(link)
                .setLinkOfOthers(wanted.isUserManaged())
                .setEnableIpv6(wanted.ipv6().isPresent())
                .setIpam(NetworkIpam.newBuilder().setDriver("default").addAllConfig(configs))
                .putOptions(LocalNetwork.OPTION_DEFAULT, "true")
                .putOptions(LocalNetwork.OPTION_NAME, link)
                .putOptions(LocalNetwork.OPTION_ICC, Boolean.toString(wanted.icc()))
                .putOptions(LocalNetwork.OPTION_MASQUERADE, Boolean.toString(wanted.masquerade()))
                .putOptions(
                        LocalNetwork.OPTION_BINDING, wanted.bindAddress().isEmpty() ? "0.0.0.0" : wanted.bindAddress())
                .putOptions(LocalNetwork.OPTION_MTU, Integer.toString(wanted.mtu() == 0 ? 1500 : wanted.mtu()))
                .build();
    }

    /** Returns the name of the engine's own default bridge: the one it had, or the first that is free. */
    private String ownLink(Optional<NetworkRecord> before) throws IOException {
        if (before.isPresent()
                && !before.get().getLinkOfOthers()
                && !before.get().getLink().isEmpty()) {
            return before.get().getLink();
        }
        List<String> names = bridges.linkNames();
        int number = 0;
        while (names.contains(DEFAULT_LINK + number)) {
            number++;
        }
        return DEFAULT_LINK + number;
    }

    private NetworkIpamConfig defaultAddresses(
            NetworkSettings.Addresses wanted, String link, Optional<NetworkRecord> before, boolean six)
            throws IOException {
        Subnet bridge;
        if (settings.bridge().isUserManaged()) {
            bridge = userBridgeAddress(wanted, link, six);
        } else if (!wanted.bridge().isEmpty()) {
            bridge = Subnet.parse(wanted.bridge());
        } else if (!wanted.range().isEmpty()) {
            bridge = first(Subnet.parse(wanted.range()).network());
        } else {
            Optional<Subnet> had = before.stream()
                    .filter(each -> !each.getLinkOfOthers())
                    .flatMap(each -> each.getIpam().getConfigList().stream())
                    .map(each -> Subnet.parse(each.getSubnet()))
                    .filter(each -> each.isIpv4() != six)
                    .findFirst();
            if (had.isPresent() && !overlapsAny(had.get(), bridges.subnetsInUse(Set.of(link)))) {
                bridge = first(had.get());
            } else {
                bridge = first(six ? freeSubnet6() : freeSubnet(Set.of(LocalNetwork.BRIDGE), Set.of(link)));
            }
        }
        NetworkIpamConfig.Builder config = NetworkIpamConfig.newBuilder()
                .setSubnet(bridge.network().toString())
                .setGateway(Subnet.text(bridge.address()));
        if (!wanted.range().isEmpty()) {
            config.setIpRange(wanted.range());
        }
        if (!wanted.gateway().isEmpty()) {
            config.putAuxiliaryAddresses(LocalNetwork.gatewayName(six), wanted.gateway());
        }
        return config.build();
    }

    private static Subnet first(Subnet subnet) {
        return new Subnet(subnet.at(1), subnet.length());
    }

    /** Returns the address of a user-managed bridge in the configured subnet. */
    private Subnet userBridgeAddress(NetworkSettings.Addresses wanted, String link, boolean six) throws IOException {
        if (!bridges.linkNames().contains(link)) {
            throw new IOException("configured bridge " + link + " not found; create it first");
        }
        return bridges.addresses(link).stream()
                .filter(each -> each.isIpv4() != six && !each.address().isLinkLocalAddress())
                .filter(each -> wanted.range().isEmpty() || each.network().contains(Subnet.parse(wanted.range())))
                .findFirst()
                .orElseThrow(() -> new IOException("bridge " + link + " has no IPv" + (six ? 6 : 4) + " address"
                        + (wanted.range().isEmpty() ? "" : " whose subnet contains " + wanted.range())
                        + "; assign one"));
    }

    private static boolean overlapsAny(Subnet subnet, List<Subnet> others) {
        return others.stream().anyMatch(subnet::overlaps);
    }

    /** Returns a subnet of the pools that neither a network nor a route of the host has. */
    private Subnet freeSubnet(Set<String> exceptNetworks, Set<String> exceptLinks) throws IOException {
        List<Subnet> taken = new ArrayList<>(bridges.subnetsInUse(exceptLinks));
        for (LocalNetwork network : byId.values()) {
            if (!exceptNetworks.contains(network.name())) {
                taken.addAll(network.subnets());
            }
        }
        List<NetworkSettings.Pool> own =
                settings.pools().stream().filter(each -> each.base().isIpv4()).toList();
        for (NetworkSettings.Pool pool : own.isEmpty() ? POOLS : own) {
            long count = 1L << Math.min(30, pool.length() - pool.base().length());
            for (long place = 0; place < count; place++) {
                Subnet subnet = new Subnet(pool.base().at(place << (32 - pool.length())), pool.length());
                if (!overlapsAny(subnet, taken)) {
                    return subnet;
                }
            }
        }
        throw new EngineException(
                EngineException.Kind.INVALID, "all predefined address pools have been fully subnetted");
    }

    /** Returns a subnet of the unique local addresses of this engine (RFC 4193). */
    private Subnet freeSubnet6() {
        byte[] prefix = new byte[16];
        prefix[0] = (byte) 0xfd;
        System.arraycopy(HexFormat.of().parseHex(tag), 0, prefix, 2, 4);
        List<Subnet> taken =
                byId.values().stream().flatMap(each -> each.subnets().stream()).toList();
        for (int number = 0; ; number++) {
            prefix[6] = (byte) (number >> 8);
            prefix[7] = (byte) number;
            try {
                Subnet subnet = new Subnet(InetAddress.getByAddress(prefix), ULA_LENGTH);
                if (!overlapsAny(subnet, taken)) {
                    return subnet;
                }
            } catch (IOException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    // ---- what users see

    private Optional<LocalNetwork> byName(String name) {
        return byId.values().stream().filter(each -> each.name().equals(name)).findFirst();
    }

    /**
     * Finds a network by id, name or id prefix.
     *
     * @throws EngineException NOT_FOUND if there is none, INVALID if the prefix is ambiguous
     */
    LocalNetwork requireNetwork(String reference) {
        LocalNetwork full = byId.get(reference);
        if (full != null) {
            return full;
        }
        Optional<LocalNetwork> named = byName(reference);
        if (named.isPresent()) {
            return named.get();
        }
        List<LocalNetwork> found = reference.isEmpty()
                ? List.of()
                : byId.values().stream()
                        .filter(each -> each.id().startsWith(reference))
                        .toList();
        if (found.size() > 1) {
            throw EngineException.invalid(
                    "network " + reference + " is ambiguous (" + found.size() + " matches found based on ID prefix)");
        }
        if (found.isEmpty()) {
            throw EngineException.notFound("network " + reference + " not found");
        }
        return found.getFirst();
    }

    /** Returns a network by its id or name, if this node has it now. A swarm network's name wins over an id prefix. */
    Optional<LocalNetwork> find(String reference) {
        if (isHiddenBySwarmName(reference)) {
            return Optional.empty();
        }
        try {
            return Optional.of(requireNetwork(reference));
        } catch (EngineException e) {
            if (e.kind() == EngineException.Kind.NOT_FOUND && attacher.isInSwarm()) {
                return Optional.empty();
            }
            throw e;
        }
    }

    private boolean isHiddenBySwarmName(String reference) {
        if (reference.isEmpty()
                || byId.containsKey(reference)
                || byName(reference).isPresent()
                || byId.keySet().stream().noneMatch(id -> id.startsWith(reference))) {
            return false;
        }
        try {
            return attacher.hasNetwork(reference);
        } catch (EngineException e) {
            // A short id is no accident, and keeps working without managers. A shorter prefix may be one.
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

    SwarmNetworkAttacher attacher() {
        return attacher;
    }

    /** Forgets a network of the swarm that no container is in. */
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

    /** Returns a network with the containers in it; fails as {@link #requireNetwork} does. */
    public NetworkRecord inspect(String reference) {
        return withMembers(requireNetwork(reference));
    }

    private static NetworkRecord withMembers(LocalNetwork network) {
        return network.record().toBuilder().putAllContainers(network.members()).build();
    }

    /** Returns all networks with the containers in them, the newest first. */
    public List<NetworkRecord> all() {
        return byId.values().stream()
                .map(Networks::withMembers)
                .sorted(Comparator.comparing((NetworkRecord each) -> Times.of(each.getCreated()))
                        .reversed()
                        .thenComparing(NetworkRecord::getName))
                .toList();
    }

    /** Whether a network is one of the predefined ones. */
    public static boolean isPredefined(NetworkRecord network) {
        return new LocalNetwork(network).isPredefined();
    }

    /** Creates a network and returns its id. */
    public String create(CreateNetwork request) {
        return create(request, "");
    }

    /** Creates the local instance of a swarm network, unless it exists. */
    public void ensure(String id, CreateNetwork request) {
        lock.lock();
        try {
            if (!byId.containsKey(id)) {
                create(request, id);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Takes note of a network that managers made and that reaches over nodes; replaces what was known of it. */
    public void ensure(NetworkRecord record) {
        lock.lock();
        try {
            LocalNetwork there = byId.get(record.getId());
            if (there == null) {
                emitEvent(add(record), "create", Map.of());
            } else if (!there.record().equals(record) && there.members().isEmpty()) {
                add(record);
            }
        } catch (IOException e) {
            throw EngineException.internal("failed to save network " + record.getName() + ": " + e.getMessage(), e);
        } finally {
            lock.unlock();
        }
    }

    /** Returns the bridge by which containers in overlay networks reach everything else. */
    LocalNetwork gatewayBridge() throws IOException {
        lock.lock();
        try {
            Optional<LocalNetwork> there = byName(LocalNetwork.GATEWAY_BRIDGE);
            if (there.isEmpty()) {
                boolean free = !bridges.linkNames().contains(LocalNetwork.GATEWAY_BRIDGE);
                CreateNetwork.Builder request = CreateNetwork.newBuilder()
                        .setName(LocalNetwork.GATEWAY_BRIDGE)
                        .putOptions(LocalNetwork.OPTION_ICC, "false")
                        .putOptions(LocalNetwork.OPTION_MASQUERADE, "true");
                if (free) {
                    request.putOptions(LocalNetwork.OPTION_NAME, LocalNetwork.GATEWAY_BRIDGE);
                }
                return requireNetwork(create(request.build()));
            }
            return there.get();
        } finally {
            lock.unlock();
        }
    }

    /** Returns the name of the bridge by which containers in overlay networks reach everything else. */
    public String gatewayBridgeLink() throws IOException {
        return gatewayBridge().link();
    }

    /** Returns the address by which this host reaches a container that is in overlay networks. */
    public Optional<InetAddress> gatewayBridgeAddress(String containerId) {
        return byName(LocalNetwork.GATEWAY_BRIDGE)
                .map(each -> each.members().get(containerId))
                .map(each -> Subnet.parse(each.getIpv4Address()).address());
    }

    @Nullable
    LocalNetwork byId(String id) {
        return byId.get(id);
    }

    boolean isOverlay(String id) {
        LocalNetwork network = byId.get(id);
        return network != null && network.isOverlay();
    }

    boolean isIngress(String id) {
        LocalNetwork network = byId.get(id);
        return network != null && network.record().getIngress();
    }

    boolean hasSwarmDns(String id) {
        LocalNetwork network = byId.get(id);
        return network != null && network.hasSwarmDns();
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

    /** Returns an overlay network as the cluster knows it. */
    public OverlayNetwork overlay(String id) {
        return requireNetwork(id).overlay();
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

    /** Returns the probes of the paths to the other nodes of the swarm. */
    public DataPathMonitor dataPath() {
        return dataPath;
    }

    /** @param idInSwarm empty for a network of this host alone */
    private String create(CreateNetwork request, String idInSwarm) {
        lock.lock();
        try {
            NetworkRecord own = newRecord(request);
            NetworkRecord record = idInSwarm.isEmpty()
                    ? own
                    : own.toBuilder().setId(idInSwarm).setScope(SCOPE_SWARM).build();
            LocalNetwork network = new LocalNetwork(record);
            if (network.isBridge() || network.usesSubInterfaces()) {
                provision(network);
            }
            try {
                byId.put(record.getId(), network);
                save(record);
                if (network.isBridge()) {
                    applyRules();
                }
            } catch (IOException | RuntimeException e) {
                byId.remove(record.getId());
                deprovision(network);
                AtomicFiles.delete(directory.resolve(record.getId() + RECORD));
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

    private NetworkRecord newRecord(CreateNetwork request) throws IOException {
        String name = request.getName().strip();
        if (name.isEmpty()) {
            throw EngineException.invalid("invalid network name: name is empty");
        }
        if (Set.of(LocalNetwork.BRIDGE, LocalNetwork.HOST, LocalNetwork.NONE, "default")
                .contains(name)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN, "operation is not permitted on predefined " + name + " network ");
        }
        if (name.startsWith("container:")) {
            throw EngineException.invalid(
                    "invalid network name \"" + name + "\": the prefix \"container:\" is reserved");
        }
        if (byName(name).isPresent()) {
            throw EngineException.conflict("network with name " + name + " already exists");
        }
        String driver = request.getDriver().isEmpty() || request.getDriver().equals("default")
                ? LocalNetwork.BRIDGE
                : request.getDriver();
        switch (driver) {
            case LocalNetwork.BRIDGE, SubInterfaces.MACVLAN, SubInterfaces.IPVLAN -> {}
            case LocalNetwork.HOST, "null" ->
                throw new EngineException(
                        EngineException.Kind.FORBIDDEN, "only one instance of \"" + driver + "\" network is allowed");
            default ->
                throw EngineException.notFound(
                        "could not find plugin " + driver
                                + " in v1 plugin registry: plugin not found: the supported network drivers are bridge, macvlan and ipvlan");
        }
        if (request.getIngress()) {
            throw EngineException.invalid("Ingress network can only be global (swarm) scoped");
        }
        if (!request.getScope().isEmpty() && !request.getScope().equals("local")) {
            throw EngineException.invalid("invalid network scope: \"" + request.getScope() + "\"");
        }
        NetworkIpam ipam = request.getIpam();
        if (!ipam.getDriver().isEmpty() && !ipam.getDriver().equals("default")) {
            throw EngineException.notFound("could not find plugin " + ipam.getDriver()
                    + " in v1 plugin registry: plugin not found: only the default IPAM driver is supported");
        }
        NetworkRecord.Builder record = baseRecord(name, driver)
                .setEnableIpv4(!request.hasEnableIpv4() || request.getEnableIpv4())
                .setEnableIpv6(request.getEnableIpv6())
                .setInternal(request.getInternal())
                .setAttachable(request.getAttachable())
                .setConfigOnly(request.getConfigOnly())
                .putAllOptions(
                        request.getConfigOnly() ? Map.of() : settings.options().getOrDefault(driver, Map.of()))
                .putAllOptions(request.getOptionsMap())
                .putAllLabels(request.getLabelsMap());
        String from = request.getConfigFrom().getNetwork();
        if (!from.isEmpty()) {
            NetworkRecord source = requireNetwork(from).record();
            if (!source.getConfigOnly()) {
                throw new EngineException(
                        EngineException.Kind.FORBIDDEN,
                        "invalid config-from network \"" + from + "\": expected a config-only network");
            }
            ipam = source.getIpam();
            record.setConfigFrom(request.getConfigFrom())
                    .setEnableIpv4(source.getEnableIpv4())
                    .setEnableIpv6(source.getEnableIpv6())
                    .setInternal(source.getInternal())
                    .putAllOptions(source.getOptionsMap())
                    .putAllLabels(source.getLabelsMap());
        }
        if (request.getConfigOnly()) {
            return record.setIpam(ipam.toBuilder().setDriver("default")).build();
        }
        if (LocalNetwork.usesSubInterfaces(driver)) {
            return subInterfaceRecord(record, ipam);
        }
        checkOptions(record.getOptionsMap());
        String link = record.getOptionsOrDefault(
                LocalNetwork.OPTION_NAME, "br-" + record.getId().substring(0, SHORT_ID));
        if (byId.values().stream().anyMatch(each -> each.link().equals(link))) {
            throw EngineException.conflict("bridge " + link + " is already used by another network");
        }
        List<NetworkIpamConfig> configs = ipam(ipam, record.getEnableIpv4(), record.getEnableIpv6());
        NetworkRecord made = record.setLink(link)
                .setIpam(NetworkIpam.newBuilder()
                        .setDriver("default")
                        .putAllOptions(ipam.getOptionsMap())
                        .addAllConfig(configs))
                .build();
        try {
            var _ = new LocalNetwork(made).firewallBridge();
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
        return made;
    }

    /** Completes a network whose containers share a link of the host. */
    private NetworkRecord subInterfaceRecord(NetworkRecord.Builder record, NetworkIpam ipam) throws IOException {
        String driver = record.getDriver();
        record.getOptionsMap().forEach((option, value) -> {
            boolean known = switch (option) {
                case LocalNetwork.OPTION_PARENT -> true;
                case LocalNetwork.OPTION_MTU -> {
                    checkOptions(Map.of(option, value));
                    yield true;
                }
                case LocalNetwork.OPTION_MACVLAN_MODE ->
                    driver.equals(SubInterfaces.MACVLAN)
                            && (value.isEmpty() || LocalNetwork.MACVLAN_MODES.containsKey(value));
                case LocalNetwork.OPTION_IPVLAN_MODE ->
                    driver.equals(SubInterfaces.IPVLAN) && LocalNetwork.IPVLAN_MODES.containsKey(value);
                case LocalNetwork.OPTION_IPVLAN_FLAG ->
                    driver.equals(SubInterfaces.IPVLAN) && LocalNetwork.IPVLAN_FLAGS.containsKey(value);
                default -> false;
            };
            if (!known) {
                throw EngineException.invalid(
                        "unsupported " + driver + " network option \"" + option + "=" + value + "\"");
            }
        });
        String parent = record.getOptionsOrDefault(LocalNetwork.OPTION_PARENT, "");
        List<String> links = bridges.linkNames();
        if (!links.contains(parent)
                && Bridges.parentOfVlan(parent).filter(links::contains).isEmpty()) {
            throw EngineException.invalid("a " + driver + " network needs a parent interface, but "
                    + (parent.isEmpty() ? "none was specified" : parent + " was not found")
                    + "; use -o parent=INTERFACE with one of " + String.join(", ", links));
        }
        return record.setIpam(NetworkIpam.newBuilder()
                        .setDriver("default")
                        .putAllOptions(ipam.getOptionsMap())
                        .addAllConfig(ipam(ipam, record.getEnableIpv4(), record.getEnableIpv6())))
                .build();
    }

    private static void checkOptions(Map<String, String> options) {
        options.forEach((option, value) -> {
            if (!OPTIONS.contains(option)) {
                throw EngineException.invalid("unsupported network option \"" + option + "\"");
            }
            switch (option) {
                case LocalNetwork.OPTION_ICC, LocalNetwork.OPTION_MASQUERADE, LocalNetwork.OPTION_DEFAULT -> {
                    if (!value.equals("true") && !value.equals("false")) {
                        throw EngineException.invalid("invalid value \"" + value + "\" for option \"" + option
                                + "\": expected true or false");
                    }
                }
                case LocalNetwork.OPTION_MTU -> {
                    int mtu = value.chars().allMatch(Character::isDigit) && value.length() < 6 && !value.isEmpty()
                            ? Integer.parseInt(value)
                            : -1;
                    if (mtu < 0 || mtu > MTU_MAX) {
                        throw EngineException.invalid("invalid value for " + option + ": \"" + value + "\"");
                    }
                }
                case LocalNetwork.OPTION_BINDING -> {
                    if (!value.isEmpty()) {
                        checkedAddress(value, option);
                    }
                }
                default -> {}
            }
        });
    }

    private static InetAddress checkedAddress(String text, String what) {
        try {
            return Subnet.address(text);
        } catch (IllegalArgumentException e) {
            throw new EngineException(
                    EngineException.Kind.INVALID, "invalid address for " + what + ": \"" + text + "\"", e);
        }
    }

    private static Subnet checkedSubnet(String text, String what) {
        try {
            return Subnet.parse(text);
        } catch (IllegalArgumentException e) {
            throw new EngineException(EngineException.Kind.INVALID, "invalid " + what + ": " + e.getMessage(), e);
        }
    }

    /** Completes the subnets of a new network. */
    private List<NetworkIpamConfig> ipam(NetworkIpam request, boolean four, boolean six) throws IOException {
        List<NetworkIpamConfig> configs = new ArrayList<>();
        boolean hasFour = false;
        boolean hasSix = false;
        for (NetworkIpamConfig config : request.getConfigList()) {
            if (config.getSubnet().isEmpty()) {
                if (!config.getIpRange().isEmpty() || !config.getGateway().isEmpty()) {
                    throw EngineException.invalid("invalid network config: an ip-range or gateway requires a subnet");
                }
                continue;
            }
            Subnet subnet = checkedSubnet(config.getSubnet(), "subnet");
            if (!subnet.network().equals(subnet)) {
                throw EngineException.invalid("invalid network config:\ninvalid subnet " + config.getSubnet()
                        + ": it should be " + subnet.network());
            }
            for (LocalNetwork other : byId.values()) {
                if (overlapsAny(subnet, other.subnets())) {
                    throw new EngineException(
                            EngineException.Kind.FORBIDDEN,
                            "invalid pool request: Pool overlaps with other one on this address space");
                }
            }
            if (!config.getIpRange().isEmpty() && !subnet.contains(checkedSubnet(config.getIpRange(), "ip-range"))) {
                throw EngineException.invalid("invalid network config:\ninvalid ip-range " + config.getIpRange()
                        + ": parent subnet is " + subnet);
            }
            NetworkIpamConfig.Builder made = config.toBuilder();
            if (config.getGateway().isEmpty()) {
                made.setGateway(Subnet.text(subnet.at(1)));
            } else if (!subnet.contains(checkedAddress(config.getGateway(), "gateway"))) {
                throw EngineException.invalid("invalid network config:\ninvalid gateway " + config.getGateway()
                        + ": parent subnet is " + subnet);
            }
            config.getAuxiliaryAddressesMap().forEach((name, address) -> {
                if (!subnet.contains(checkedAddress(address, name))) {
                    throw EngineException.invalid("invalid network config:\ninvalid auxiliary address " + address
                            + ": parent subnet is " + subnet);
                }
            });
            if (subnet.isIpv4() ? four : six) {
                configs.add(made.build());
                hasFour |= subnet.isIpv4();
                hasSix |= !subnet.isIpv4();
            }
        }
        if (four && !hasFour) {
            Subnet subnet = freeSubnet(Set.of(), Set.of());
            configs.addFirst(configOf(subnet));
        }
        if (six && !hasSix) {
            configs.add(configOf(freeSubnet6()));
        }
        return configs;
    }

    private static NetworkIpamConfig configOf(Subnet subnet) {
        return NetworkIpamConfig.newBuilder()
                .setSubnet(subnet.toString())
                .setGateway(Subnet.text(subnet.at(1)))
                .build();
    }

    /** Removes a network that no running container is in. */
    public void remove(String reference) {
        lock.lock();
        try {
            LocalNetwork network = requireNetwork(reference);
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
            byId.remove(network.id());
            AtomicFiles.delete(directory.resolve(network.id() + RECORD));
            if (network.usesSubInterfaces()) {
                deprovision(network);
            } else if (network.isBridge()) {
                deprovision(network);
                applyRules();
            }
            emitEvent(network, "destroy", Map.of());
        } catch (IOException e) {
            throw EngineException.internal("failed to remove network: " + e.getMessage(), e);
        } finally {
            lock.unlock();
        }
    }

    /** Removes the networks that no container is in, and returns their names. */
    public List<String> prune(Predicate<NetworkRecord> wanted) {
        List<String> removed = new ArrayList<>();
        for (NetworkRecord each : all()) {
            if (isPredefined(each)
                    || each.getScope().equals(SCOPE_SWARM)
                    || each.getContainersCount() > 0
                    || !wanted.test(each)) {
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

    void emitEvent(LocalNetwork network, String action, Map<String, String> more) {
        Map<String, String> attributes = new HashMap<>(more);
        attributes.put("name", network.name());
        attributes.put("type", network.record().getDriver());
        events.accept(new EngineEvent("network", action, network.id(), attributes, clock.instant()));
    }

    // ---- the host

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

    /** Creates a network's bridge or VLAN parent interface, unless it exists. */
    void provision(LocalNetwork network) throws IOException {
        lock.lock();
        try {
            if (network.usesSubInterfaces()) {
                bridges.ensureVlan(network.parent());
                return;
            }
            if (network.provisioned()) {
                return;
            }
            Files.createDirectories(rulesMarker.toAbsolutePath().getParent());
            if (!Files.exists(rulesMarker)) {
                Files.createFile(rulesMarker);
            }
            bridges.ensure(
                    network.link(),
                    network.bridgeAddresses(),
                    network.mtu(),
                    !network.record().getLinkOfOthers());
            if (settings.forward()
                    && bridges.enableForwarding(network.subnets().stream().anyMatch(each -> !each.isIpv4()))) {
                LOG.info("network: enabled IP forwarding, which containers need");
            }
            network.provisioned(true);
            if (network.isDefault()) {
                applyRules();
            }
        } finally {
            lock.unlock();
        }
    }

    private void deprovision(LocalNetwork network) throws IOException {
        network.provisioned(false);
        if (network.usesSubInterfaces()) {
            boolean shared = byId.values().stream()
                    .anyMatch(each -> each != network
                            && each.usesSubInterfaces()
                            && each.parent().equals(network.parent()));
            if (!shared) {
                bridges.deleteVlan(network.parent());
            }
        } else if (!network.link().isEmpty()) {
            bridges.delete(network.link());
        }
    }

    private Firewall.Rules rules() {
        List<Firewall.Bridge> filtered = byId.values().stream()
                .filter(each -> each.isBridge() && each.provisioned())
                .map(LocalNetwork::firewallBridge)
                .sorted(Comparator.comparing(Firewall.Bridge::name))
                .toList();
        // Tasks of a swarm are at this bridge, those with published ports too.
        boolean meshed = byName(LocalNetwork.GATEWAY_BRIDGE)
                .filter(LocalNetwork::provisioned)
                .isPresent();
        return new Firewall.Rules(
                filtered,
                published.values().stream().flatMap(List::stream).toList(),
                meshed ? KernelServiceNetwork.LINKS : List.of());
    }

    /** Publishes a container's ports; an empty list unpublishes them. */
    void publish(String containerId, List<Firewall.PortMapping> ports) throws IOException {
        List<Firewall.PortMapping> before =
                ports.isEmpty() ? published.remove(containerId) : published.put(containerId, ports);
        if (!ports.equals(before == null ? List.of() : before)) {
            applyRules();
            UdpFlows.deleteForChangedPorts(host, before == null ? List.of() : before, ports);
        }
    }

    private void applyRules() throws IOException {
        if (byId.values().stream().noneMatch(each -> each.isBridge() && each.provisioned())) {
            clear();
            return;
        }
        try {
            firewall.apply();
        } catch (IOException e) {
            throw SearchPath.find("nft").isPresent()
                    ? e
                    : new IOException("bridge networks require the nft command; install nftables", e);
        }
    }

    /**
     * Reconciles the host with the records, regardless of what a previous engine left.
     *
     * @param keptLinks host-side veth interfaces of running containers
     * @param ports published ports of those containers, by container id
     */
    void recover(Set<String> keptLinks, Map<String, List<Firewall.PortMapping>> ports, Set<String> networksInUse)
            throws IOException {
        lock.lock();
        try {
            boolean some = Files.exists(rulesMarker);
            Set<String> kept = new HashSet<>(keptLinks);
            for (LocalNetwork network : byId.values()) {
                if (network.usesSubInterfaces()) {
                    kept.add(network.parent());
                }
                if (network.isBridge() && (!network.isDefault() || networksInUse.contains(network.id()))) {
                    try {
                        provision(network);
                        kept.add(network.link());
                    } catch (IOException e) {
                        LOG.error("network: failed to create network {}: {}", network.name(), e.getMessage());
                        unrecovered.add(network);
                    }
                }
            }
            if (some) {
                bridges.deleteOthers(kept);
            }
            published.putAll(ports);
            applyRules();
            if (cluster != null || Files.exists(clusterDirectory)) {
                cluster().deleteOthers();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Compares bridges and sysctls, and returns the names of all bridges that there should be. */
    List<String> compareBridges(NetworkDiff differences) throws IOException {
        if (byId.values().stream().anyMatch(LocalNetwork::provisioned)) {
            // Read before the lock is taken, which starting containers need.
            var _ = differences.inventory(host);
        }
        lock.lock();
        try {
            List<String> names = new ArrayList<>();
            boolean six = false;
            unrecovered.removeIf(each -> each.provisioned() || !byId.containsKey(each.id()));
            for (LocalNetwork network : unrecovered) {
                retry(differences, network);
            }
            for (LocalNetwork network : byId.values()) {
                if (network.isBridge() && network.provisioned()) {
                    names.add(network.link());
                    six |= network.subnets().stream().anyMatch(each -> !each.isIpv4());
                    compareBridge(differences, network);
                }
            }
            if (settings.forward() && !names.isEmpty()) {
                for (Sysctl sysctl : Bridges.forwarding(six)) {
                    differences.reconcileSysctl(host, "this host", sysctl);
                }
            }
            return names;
        } finally {
            lock.unlock();
        }
    }

    private void retry(NetworkDiff differences, LocalNetwork network) throws IOException {
        String where = "network " + network.name();
        differences.reconcile(
                "bridge " + network.link() + " of " + where,
                () -> {
                    if (!network.provisioned()) {
                        differences.add(where, "bridge " + network.link() + " was not created", "see the skepd log");
                    }
                },
                () -> {
                    provision(network);
                    applyRules();
                });
    }

    private void compareBridge(NetworkDiff differences, LocalNetwork network) throws IOException {
        String where = "network " + network.name();
        List<Subnet> addresses = List.of();
        if (network.record().getLinkOfOthers()) {
            differences
                    .inventory(host)
                    .compareLink(
                            differences,
                            where,
                            network.link(),
                            addresses,
                            "restore the bridge manually: Skep does not manage it");
        } else {
            addresses = network.bridgeAddresses();
            bridges.reconcile(differences, where, network.link(), addresses, network.mtu());
            if (differences
                    .inventory(host)
                    .link(network.link())
                    .filter(bridges::isOwned)
                    .isEmpty()) {
                return;
            }
        }
        for (Sysctl sysctl : Bridges.sysctls(network.link(), addresses)) {
            differences.reconcileSysctl(host, where, sysctl);
        }
    }

    /** Reports the differences in the firewall and in the swarm networks. */
    void compare(NftablesComparison comparison, List<AllocatedAddress> given) throws IOException {
        firewall.compare(comparison);
        if (!warning().isEmpty()) {
            comparison.differences().add("host firewall", warning(), "change the firewall as described");
        }
        ClusterNetworks current = cluster;
        if (current != null) {
            current.compare(comparison, given);
        }
    }

    /** Returns a warning with a fix if the host firewall blocks containers, or the empty string. */
    public String warning() {
        return firewall.warning();
    }

    private void clear() throws IOException {
        if (Files.exists(rulesMarker)) {
            firewall.remove();
            Files.delete(rulesMarker);
        }
    }

    /** Leaves the host as it was, unless containers run on. */
    @Override
    public void close() throws IOException {
        dataPath.close();
        lock.lock();
        try {
            if (cluster != null) {
                cluster.close();
            }
            boolean used = byId.values().stream()
                    .anyMatch(each -> each.isBridge() && !each.members().isEmpty());
            if (used) {
                return;
            }
            for (LocalNetwork network : byId.values()) {
                if (network.provisioned()) {
                    deprovision(network);
                }
            }
            clear();
        } finally {
            lock.unlock();
        }
    }

    static String shortId(String id) {
        return id.substring(0, Math.min(SHORT_ID, id.length()));
    }

    static List<String> splitWords(String line) {
        return Arrays.stream(line.strip().split("\\s+", -1))
                .filter(each -> !each.isEmpty())
                .toList();
    }
}
