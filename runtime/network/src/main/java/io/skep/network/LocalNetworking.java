package io.skep.network;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.common.EngineException;
import io.skep.common.OciMount;
import io.skep.common.Subnet;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.EndpointIpamConfig;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.NetworkMember;
import io.skep.engine.record.PortBinding;
import io.skep.engine.record.PortBindings;
import io.skep.engine.record.Sandbox;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.engine.record.SandboxPort;
import io.skep.linux.LinuxException;
import io.skep.network.dns.EmbeddedDnsServer;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Firewall;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortReservations;
import io.skep.network.kernel.SubInterfaces;
import io.skep.network.overlay.AllocatedAddress;
import io.skep.network.overlay.EndpointAnnouncement;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the network sandboxes of running containers: the network namespace, veth pairs, addresses, published ports
 * and, on user-defined networks, the embedded DNS server.
 *
 * <p>Each sandbox is saved after it is created, in a file that does not survive a reboot. On startup the engine
 * restores the sandboxes of containers that should be running and removes everything else that carries its mark. A
 * killed engine therefore leaks nothing, and a running container never loses its networking.
 *
 * <p>Thread-safe. The container's lock serializes the calls for one container; calls for different containers run
 * concurrently.
 */
public final class LocalNetworking implements Networking, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LocalNetworking.class);
    private static final String SUFFIX = ".pb";
    private static final String CONTAINER = "container:";
    private static final String OWN_NAMESPACE = "/proc/1/ns/net";
    /** Of containers that are tasks of a swarm. */
    private static final String LABEL_TASK = "com.docker.swarm.task.id";

    private static final int HOST_LINK_BYTES = 4;
    private static final int ENDPOINT_ID_BYTES = 32;
    private static final int PORT_MAX = 65535;

    /** The sandbox of a running container, with its open sockets. */
    private final class LiveSandbox implements NetworkCheck.CheckedSandbox {
        /** Held while endpoints are removed, so that the reconciler does not restore them. */
        final ReentrantLock removal = new ReentrantLock();

        volatile Sandbox sandbox;
        final @Nullable NetworkNamespace namespace;
        final List<PortReservations.Reservation> reservations = new ArrayList<>();
        final RelayedPorts relayed = new RelayedPorts();

        @Nullable
        EmbeddedDnsServer server;

        /** Whether the container has stopped. Guarded by {@link #removal}. */
        boolean released;

        LiveSandbox(Sandbox sandbox, @Nullable NetworkNamespace namespace) {
            this.sandbox = sandbox;
            this.namespace = namespace;
        }

        @Override
        public Sandbox sandbox() {
            return sandbox;
        }

        @Override
        public @Nullable NetworkNamespace namespace() {
            return namespace;
        }

        @Override
        public EmbeddedDnsServer.@Nullable Resolver resolver() {
            return server == null ? null : new ContainerResolver(this);
        }

        @Override
        public boolean whileStable(NetworkDiff.Step step) throws IOException {
            if (!removal.tryLock()) {
                return false;
            }
            try {
                if (!released) {
                    step.run();
                }
                return true;
            } finally {
                removal.unlock();
            }
        }

        @Override
        public void restoreGateways(SandboxEndpoint endpoint) throws IOException {
            if (gatewayEndpoint(sandbox.getEndpointsList()).equals(Optional.of(endpoint))) {
                setGateways(this);
            }
        }
    }

    private final Networks networks;
    private final NetworkDriver bridge;
    private final NetworkDriver subInterface;
    private final NetworkDriver overlay;
    private final Path directory;
    private final NetworkFiles files;
    private final PortReservations ports;
    private final ExecutorService executor;
    private final SecureRandom random = new SecureRandom();
    private final Map<String, LiveSandbox> byContainer = new ConcurrentHashMap<>();
    private volatile @Nullable HostReconciler reconciler;

    /**
     * @param folder runtime directory for namespaces, cleared at reboot
     * @param executor virtual threads
     */
    public LocalNetworking(Networks networks, Path folder, NetworkFiles files, ExecutorService executor)
            throws IOException {
        this.networks = networks;
        bridge = new BridgeDriver(networks);
        subInterface = new SubInterfaceDriver(networks);
        overlay = new OverlayDriver(networks);
        this.directory = folder;
        this.files = files;
        this.executor = executor;
        ports = new PortReservations(networks.host());
        Files.createDirectories(folder);
    }

    // ---- when a container is created

    @Override
    public void validate(ContainerRecord container) {
        HostConfig host = container.getHostConfig();
        for (String extra : host.getExtraHostsList()) {
            if (NetworkFiles.separator(extra) < 1) {
                throw EngineException.invalid("bad format for add-host: \"" + extra + "\"");
            }
        }
        for (String server : host.getDnsList()) {
            literal(server, "DNS server");
        }
        host.getPortBindingsMap().forEach((port, bindings) -> {
            ContainerPort wanted = containerPort(port);
            Networks.requireProtocol(wanted.protocol(), wanted.first());
            for (PortBinding binding : bindings.getBindingsList()) {
                hostPorts(binding.getHostPort());
                if (!binding.getHostIp().isEmpty()) {
                    literal(binding.getHostIp(), "IP address");
                }
            }
        });
        container.getConfig().getExposedPortsList().forEach(LocalNetworking::containerPort);
        String mode = mode(container);
        checkLinks(host, mode);
        if (mode.startsWith(CONTAINER)) {
            if (!host.getPortBindingsMap().isEmpty() || host.getPublishAllPorts()) {
                throw EngineException.invalid(
                        "conflicting options: port publishing and the container type network mode");
            }
            return;
        }
        Map<String, EndpointSettings> planned = plannedEndpoints(container);
        planned.forEach((name, settings) ->
                find(container, name, settings).ifPresent(network -> checkEndpoint(network, settings)));
        if (planned.size() > 1 && planned.keySet().stream().anyMatch(LocalNetworking::isExclusive)) {
            throw EngineException.invalid(
                    "container cannot be connected to multiple networks with one of the networks in private (none) or"
                            + " host mode");
        }
    }

    private void checkLinks(HostConfig host, String mode) {
        if (host.getLinksList().isEmpty()) {
            return;
        }
        if (mode.equals(LocalNetwork.HOST) || mode.startsWith(CONTAINER)) {
            throw EngineException.invalid("conflicting options: "
                    + (mode.equals(LocalNetwork.HOST) ? "host type networking" : "container type network")
                    + " can't be used with links. This would result in undefined behavior");
        }
        if (mode.equals(LocalNetwork.BRIDGE) && !networks.requireNetwork(mode).isIccEnabled()) {
            throw EngineException.invalid(
                    "links are not supported on the default bridge when icc is false; use a user-defined network, where"
                            + " containers resolve each other by name");
        }
    }

    private static boolean isExclusive(String network) {
        return network.equals(LocalNetwork.HOST) || network.equals(LocalNetwork.NONE);
    }

    private void checkEndpoint(LocalNetwork network, EndpointSettings settings) {
        EndpointIpamConfig ipam = settings.getIpamConfig();
        boolean wantsAddress =
                !ipam.getIpv4Address().isEmpty() || !ipam.getIpv6Address().isEmpty();
        if (network.isPredefined()) {
            if (wantsAddress) {
                throw EngineException.invalid("user specified IP address is supported on user defined networks only");
            }
            if (!settings.getAliasesList().isEmpty()) {
                throw EngineException.invalid(
                        "network-scoped alias is supported only for containers in user defined networks");
            }
        }
        if (!ipam.getIpv4Address().isEmpty()) {
            literal(ipam.getIpv4Address(), "IPv4 address");
        }
        if (!ipam.getIpv6Address().isEmpty()) {
            literal(ipam.getIpv6Address(), "IPv6 address");
        }
        if (!settings.getMacAddress().isEmpty()) {
            normalizeMac(settings.getMacAddress());
        }
        if (network.record().getConfigOnly()) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "cannot connect a container to config-only network \"" + network.name() + "\"");
        }
    }

    private static InetAddress literal(String text, String what) {
        try {
            return Subnet.address(text);
        } catch (IllegalArgumentException e) {
            throw new EngineException(EngineException.Kind.INVALID, "invalid " + what + ": " + text, e);
        }
    }

    private static String normalizeMac(String text) {
        String plain = text.replace('-', ':').toLowerCase(Locale.ROOT);
        if (!plain.matches("([0-9a-f]{2}:){5}[0-9a-f]{2}")) {
            throw EngineException.invalid("invalid MAC address: address " + text + ": invalid MAC address");
        }
        return plain;
    }

    private String mode(ContainerRecord container) {
        if (container.getConfig().getNetworkDisabled()) {
            return LocalNetwork.NONE;
        }
        String mode = container.getHostConfig().getNetworkMode();
        if (mode.isEmpty() || mode.equals("default") || mode.equals(LocalNetwork.BRIDGE)) {
            return networks.settings().bridge().isEnabled() ? LocalNetwork.BRIDGE : LocalNetwork.NONE;
        }
        return mode;
    }

    @Override
    public Map<String, EndpointSettings> plannedEndpoints(ContainerRecord container) {
        String mode = mode(container);
        if (mode.startsWith(CONTAINER)) {
            return Map.of();
        }
        Map<String, EndpointSettings> planned = new LinkedHashMap<>();
        String first = networks.nameOf(mode);
        planned.put(first, EndpointSettings.getDefaultInstance());
        container.getEndpointsMap().entrySet().stream()
                .sorted(Map.Entry.comparingByKey())
                .forEach(each -> planned.put(
                        each.getKey().equals("default")
                                        || (first.equals(LocalNetwork.NONE)
                                                && each.getKey().equals(LocalNetwork.BRIDGE))
                                ? first
                                : networks.nameOf(each.getKey()),
                        each.getValue()));
        return planned;
    }

    // ---- ports

    private record ContainerPort(String protocol, int first, int last) {}

    /** Reads such as 80/tcp or 8000-8010/udp. */
    private static ContainerPort containerPort(String text) {
        int slash = text.indexOf('/');
        String protocol = slash < 0 ? "tcp" : text.substring(slash + 1).toLowerCase(Locale.ROOT);
        if (!Set.of("tcp", "udp", "sctp").contains(protocol)) {
            throw EngineException.invalid("invalid port specification: \"" + text + "\": unknown protocol");
        }
        int[] range = range(slash < 0 ? text : text.substring(0, slash), text);
        if (range[0] == 0) {
            throw EngineException.invalid("invalid port specification: \"" + text + "\"");
        }
        return new ContainerPort(protocol, range[0], range[1]);
    }

    /** Reads the ports of the host to try: 0 for any. */
    private static int[] hostPorts(String text) {
        return text.isEmpty() ? new int[] {0, 0} : range(text, text);
    }

    private static int[] range(String text, String whole) {
        int dash = text.indexOf('-');
        try {
            int first = Integer.parseInt(dash < 0 ? text : text.substring(0, dash));
            int last = dash < 0 ? first : Integer.parseInt(text.substring(dash + 1));
            if (first < 0 || last < first || last > PORT_MAX) {
                throw EngineException.invalid("invalid port specification: \"" + whole + "\"");
            }
            return new int[] {first, last};
        } catch (NumberFormatException e) {
            throw new EngineException(EngineException.Kind.INVALID, "invalid port specification: \"" + whole + "\"", e);
        }
    }

    /** Reserves the host ports that a container publishes. */
    private void publish(LiveSandbox live, ContainerRecord container, SandboxEndpoint viaEndpoint) throws IOException {
        HostConfig host = container.getHostConfig();
        Map<String, List<PortBinding>> wanted = new LinkedHashMap<>();
        host.getPortBindingsMap().entrySet().stream()
                .sorted(Comparator.comparingInt(
                        each -> containerPort(each.getKey()).first()))
                .forEach(each -> wanted.put(
                        each.getKey(),
                        each.getValue().getBindingsList().isEmpty()
                                ? List.of(PortBinding.getDefaultInstance())
                                : each.getValue().getBindingsList()));
        if (host.getPublishAllPorts()) {
            for (String exposed : container.getConfig().getExposedPortsList()) {
                wanted.putIfAbsent(exposed, List.of(PortBinding.getDefaultInstance()));
            }
        }
        Sandbox.Builder sandbox = live.sandbox.toBuilder();
        LocalNetwork network = networks.requireNetwork(viaEndpoint.getNetworkId());
        for (Map.Entry<String, List<PortBinding>> each : wanted.entrySet()) {
            ContainerPort port = containerPort(each.getKey());
            for (PortBinding binding : each.getValue()) {
                int[] range = hostPorts(binding.getHostPort());
                for (int number = port.first(); number <= port.last(); number++) {
                    boolean several = port.last() > port.first();
                    int first = range[0] == 0 || !several ? range[0] : range[0] + number - port.first();
                    int last = several ? first : range[1];
                    reservePorts(
                            live,
                            sandbox,
                            port.protocol(),
                            number,
                            addresses(binding.getHostIp(), network, viaEndpoint),
                            first,
                            last,
                            viaEndpoint);
                }
            }
        }
        live.sandbox = sandbox.build();
    }

    private List<InetAddress> addresses(String requested, LocalNetwork network, SandboxEndpoint viaEndpoint) {
        if (!requested.isEmpty()) {
            return List.of(Subnet.address(requested));
        }
        String usual = network.record().getOptionsOrDefault(LocalNetwork.OPTION_BINDING, "");
        if (!usual.isEmpty() && !usual.equals("0.0.0.0")) {
            return List.of(Subnet.address(usual));
        }
        List<InetAddress> all = new ArrayList<>();
        if (!viaEndpoint.getSettings().getIpAddress().isEmpty()) {
            all.add(Subnet.address("0.0.0.0"));
        }
        if (!viaEndpoint.getSettings().getGlobalIpv6Address().isEmpty()) {
            all.add(Subnet.address("::"));
        }
        return all;
    }

    private void reservePorts(
            LiveSandbox live,
            Sandbox.Builder sandbox,
            String protocol,
            int port,
            List<InetAddress> addresses,
            int first,
            int last,
            SandboxEndpoint viaEndpoint)
            throws IOException {
        for (InetAddress address : addresses) {
            boolean four = address.getAddress().length == 4;
            if ((four
                            ? viaEndpoint.getSettings().getIpAddress()
                            : viaEndpoint.getSettings().getGlobalIpv6Address())
                    .isEmpty()) {
                throw EngineException.invalid("failed to publish port " + port + "/" + protocol + " on "
                        + Subnet.text(address) + ": the container has no IPv" + (four ? 4 : 6) + " address on network "
                        + viaEndpoint.getNetworkName());
            }
        }
        try {
            for (PortReservations.Reservation each : ports.reserve(protocol, addresses, first, last)) {
                live.reservations.add(each);
                sandbox.addPorts(SandboxPort.newBuilder()
                        .setProtocol(protocol)
                        .setContainerPort(port)
                        .setHostIp(Subnet.text(each.address().getAddress()))
                        .setHostPort(each.address().getPort()));
            }
        } catch (PortReservations.PortInUseException e) {
            throw EngineException.internal(
                    "driver failed programming external connectivity on endpoint " + sandbox.getContainerName() + " ("
                            + viaEndpoint.getSettings().getEndpointId() + "): " + e.getMessage(),
                    e);
        }
    }

    private static List<Firewall.PortMapping> rules(Sandbox sandbox) {
        Optional<SandboxEndpoint> viaEndpoint = publishedEndpoint(sandbox.getEndpointsList());
        List<Firewall.PortMapping> rules = new ArrayList<>();
        for (SandboxPort port : sandbox.getPortsList()) {
            InetAddress address = Subnet.address(port.getHostIp());
            String target = viaEndpoint
                    .map(SandboxEndpoint::getSettings)
                    .map(each -> address.getAddress().length == 4 ? each.getIpAddress() : each.getGlobalIpv6Address())
                    .orElse("");
            if (!target.isEmpty()) {
                rules.add(new Firewall.PortMapping(
                        port.getProtocol(),
                        address,
                        port.getHostPort(),
                        Subnet.address(target),
                        port.getContainerPort()));
            }
        }
        return rules;
    }

    private static Map<String, PortBindings> portBindings(Sandbox sandbox) {
        Map<String, PortBindings.Builder> shown = new LinkedHashMap<>();
        for (SandboxPort port : sandbox.getPortsList()) {
            shown.computeIfAbsent(port.getContainerPort() + "/" + port.getProtocol(), _ -> PortBindings.newBuilder())
                    .addBindings(PortBinding.newBuilder()
                            .setHostIp(port.getHostIp())
                            .setHostPort(Integer.toString(port.getHostPort())));
        }
        Map<String, PortBindings> built = new HashMap<>();
        shown.forEach((port, bindings) -> built.put(port, bindings.build()));
        return built;
    }

    // ---- attach and detach

    @Override
    public AttachResult attach(ContainerRecord container) {
        try {
            if (byContainer.containsKey(container.getId())) {
                detach(container);
            }
            String mode = mode(container);
            if (mode.startsWith(CONTAINER)) {
                return shareNamespace(container, mode.substring(CONTAINER.length()));
            }
            Map<String, EndpointSettings> planned = plannedEndpoints(container);
            Sandbox sandbox = Sandbox.newBuilder()
                    .setContainerId(container.getId())
                    .setContainerName(container.getName())
                    .setMode(mode)
                    .addAllLinks(
                            mode.equals(LocalNetwork.BRIDGE)
                                    ? container.getHostConfig().getLinksList()
                                    : List.of())
                    .build();
            if (planned.containsKey(LocalNetwork.HOST)) {
                return attachToHost(container, sandbox);
            }
            NetworkNamespace namespace = NetworkNamespace.create(namespacePath(container.getId()));
            LiveSandbox live = new LiveSandbox(sandbox, namespace);
            byContainer.put(container.getId(), live);
            for (Map.Entry<String, EndpointSettings> each : planned.entrySet()) {
                joinNamedNetwork(live, container, each.getKey(), each.getValue());
            }
            syncGatewayBridge(live, container);
            setGateways(live);
            Optional<SandboxEndpoint> viaEndpoint = publishedEndpoint(live.sandbox.getEndpointsList());
            if (viaEndpoint.isPresent()) {
                publish(live, container, viaEndpoint.get());
                forwardPorts(live);
            }
            startDnsServer(live, container);
            List<LegacyLink> links = links(live, true);
            List<OciMount> mounted = files.write(
                    container, inHostsFile(live.sandbox), live.server != null, hostGateway(live.sandbox), links);
            save(live);
            updateLinkedHostsFiles(container.getName());
            return new AttachResult(
                    namespacePath(container.getId()).toString(),
                    settings(live.sandbox),
                    portBindings(live.sandbox),
                    mounted,
                    links.stream().flatMap(each -> each.environment().stream()).toList());
        } catch (IOException e) {
            throw EngineException.internal("failed to set up container networking: " + e.getMessage(), e);
        }
    }

    private AttachResult attachToHost(ContainerRecord container, Sandbox sandbox) throws IOException {
        LocalNetwork network = networks.requireNetwork(LocalNetwork.HOST);
        EndpointSettings settings = EndpointSettings.newBuilder()
                .setNetworkId(network.id())
                .setEndpointId(randomId())
                .build();
        Sandbox made = sandbox.toBuilder()
                .addEndpoints(SandboxEndpoint.newBuilder()
                        .setNetworkId(network.id())
                        .setNetworkName(network.name())
                        .setSettings(settings))
                .build();
        LiveSandbox live = new LiveSandbox(made, null);
        network.join(container.getId(), member(container.getName(), settings));
        byContainer.put(container.getId(), live);
        List<OciMount> mounted = files.write(container, List.of(), false, "127.0.0.1", List.of());
        save(live);
        return new AttachResult("", Map.of(network.name(), settings), mounted);
    }

    // ---- links at the default bridge

    /**
     * Resolves a container's legacy links.
     *
     * @param all whether a stopped target is an error, rather than skipped
     */
    private List<LegacyLink> links(LiveSandbox live, boolean all) throws IOException {
        List<LegacyLink> links = new ArrayList<>();
        for (String link : live.sandbox.getLinksList()) {
            String name = link.substring(link.indexOf(':') + 1);
            Optional<Sandbox> other = byContainer.values().stream()
                    .map(each -> each.sandbox)
                    .filter(each -> each.getContainerName().equals(LegacyLink.target(link)))
                    .findFirst();
            Optional<String> address = other.stream()
                    .flatMap(each -> each.getEndpointsList().stream())
                    .filter(each -> each.getNetworkName().equals(LocalNetwork.BRIDGE))
                    .map(each -> each.getSettings().getIpAddress())
                    .findFirst();
            if (address.isPresent()) {
                links.add(new LegacyLink(name, files.record(other.orElseThrow().getContainerId()), address.get()));
            } else if (all) {
                throw EngineException.conflict(
                        "Cannot link to a non running container: /" + LegacyLink.target(link) + " AS " + name);
            }
        }
        return links;
    }

    /** Updates the hosts files of the containers that link to this one. */
    private void updateLinkedHostsFiles(String name) throws IOException {
        for (LiveSandbox each : byContainer.values()) {
            if (each.sandbox.getLinksList().stream()
                    .anyMatch(link -> LegacyLink.target(link).equals(name))) {
                files.writeHosts(
                        files.record(each.sandbox.getContainerId()),
                        inHostsFile(each.sandbox),
                        hostGateway(each.sandbox),
                        links(each, false));
            }
        }
    }

    @Override
    public void unlinked(ContainerRecord container) {
        LiveSandbox live = byContainer.get(container.getId());
        if (live == null) {
            return;
        }
        live.sandbox = live.sandbox.toBuilder()
                .clearLinks()
                .addAllLinks(container.getHostConfig().getLinksList())
                .build();
        try {
            files.writeHosts(container, inHostsFile(live.sandbox), hostGateway(live.sandbox), links(live, false));
            save(live);
        } catch (IOException e) {
            throw EngineException.internal(
                    "failed to remove the link from container " + container.getName() + ": " + e.getMessage(), e);
        }
    }

    /** Shares the network namespace of another container, which must be running. */
    private AttachResult shareNamespace(ContainerRecord container, String reference) {
        List<LiveSandbox> found = byContainer.values().stream()
                .filter(each -> each.sandbox.getContainerId().equals(reference)
                        || each.sandbox.getContainerName().equals(reference))
                .toList();
        if (found.isEmpty()) {
            found = byContainer.values().stream()
                    .filter(each -> each.sandbox.getContainerId().startsWith(reference))
                    .toList();
        }
        if (found.size() != 1 || reference.isEmpty()) {
            throw EngineException.conflict("cannot join network of a non running container: " + reference);
        }
        Sandbox other = found.getFirst().sandbox;
        NetworkNamespace namespace = found.getFirst().namespace;
        Path path = namespace == null ? null : namespace.path();
        return new AttachResult(
                path == null ? OWN_NAMESPACE : path.toString(),
                Map.of(),
                files.mounts(other.getContainerId(), container.getHostConfig().getReadonlyRootfs()));
    }

    private Path namespacePath(String containerId) {
        return directory.resolve(Networks.shortId(containerId));
    }

    private void save(LiveSandbox live) throws IOException {
        Path file = directory.resolve(Networks.shortId(live.sandbox.getContainerId()) + SUFFIX);
        Path made = directory.resolve(file.getFileName() + ".new");
        // The folder ends with the machine, so nothing is synced to a disk.
        Files.write(made, live.sandbox.toByteArray());
        Files.move(made, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    }

    private String randomId() {
        byte[] bytes = new byte[ENDPOINT_ID_BYTES];
        random.nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    /**
     * Attaches a container to a named network. Tasks already have their addresses on swarm networks; for other
     * containers they are requested from the managers now.
     */
    private SandboxEndpoint joinNamedNetwork(
            LiveSandbox live, ContainerRecord container, String name, EndpointSettings requested) throws IOException {
        Optional<LocalNetwork> there = find(container, name, requested);
        if (there.isPresent() && (!there.get().isOverlay() || isTask(container))) {
            checkEndpoint(there.get(), requested);
            return join(live, container, there.get(), requested, requested.getIpamConfig());
        }
        SwarmNetworkAttacher.SwarmAttachment place = networks.attacher().attach(name, container.getId(), requested);
        boolean done = false;
        try {
            networks.ensure(place.network());
            LocalNetwork network = networks.requireNetwork(place.network().getId());
            SandboxEndpoint made =
                    join(live, container, network, requested, place.settings().getIpamConfig());
            announce(container.getName(), made);
            done = true;
            return made;
        } finally {
            if (!done) {
                var _ = networks.attacher()
                        .detach(container.getId(), place.network().getId());
            }
        }
    }

    /** Gossips the names of a standalone container. Tasks are announced with their service. */
    private void announce(String name, SandboxEndpoint endpoint) throws IOException {
        Set<String> names = new LinkedHashSet<>(endpoint.getSettings().getDnsNamesList());
        names.remove(name);
        networks.cluster()
                .announce(
                        endpoint.getNetworkId(),
                        endpoint.getSettings().getEndpointId(),
                        EndpointAnnouncement.ofContainer(name, names));
    }

    /**
     * Finds a network. Tasks use its id: if a stack is removed and immediately redeployed, two networks share a name
     * until the old containers have stopped.
     */
    private Optional<LocalNetwork> find(ContainerRecord container, String name, EndpointSettings requested) {
        boolean hasId = isTask(container) && !requested.getNetworkId().isEmpty();
        return networks.find(hasId ? requested.getNetworkId() : name);
    }

    private static boolean isTask(ContainerRecord container) {
        return container.getConfig().containsLabels(LABEL_TASK);
    }

    /**
     * Attaches a container to one network. After a failure, {@link #detach} removes whatever is left.
     *
     * @param ipam the requested addresses
     */
    private SandboxEndpoint join(
            LiveSandbox live,
            ContainerRecord container,
            LocalNetwork network,
            EndpointSettings requested,
            EndpointIpamConfig ipam)
            throws IOException {
        EndpointSettings.Builder settings =
                requested.toBuilder().setNetworkId(network.id()).setEndpointId(randomId());
        SandboxEndpoint.Builder endpoint =
                SandboxEndpoint.newBuilder().setNetworkId(network.id()).setNetworkName(network.name());
        network.join(container.getId(), member(container.getName(), settings.build()));
        if (!network.hasAddresses()) {
            endpoint.setSettings(settings);
            live.sandbox = live.sandbox.toBuilder().addEndpoints(endpoint).build();
            return endpoint.build();
        }
        List<Subnet> addresses = new ArrayList<>();
        boolean done = false;
        try {
            network.allocate(false, ipam.getIpv4Address()).ifPresent(addresses::add);
            network.allocate(true, ipam.getIpv6Address()).ifPresent(addresses::add);
            for (Subnet address : addresses) {
                String text = Subnet.text(address.address());
                List<InetAddress> gateways = network.gateways(!address.isIpv4());
                String gateway =
                        gateways.isEmpty() || network.record().getInternal() ? "" : Subnet.text(gateways.getFirst());
                if (address.isIpv4()) {
                    settings.setIpAddress(text).setIpPrefixLen(address.length()).setGateway(gateway);
                } else {
                    settings.setGlobalIpv6Address(text)
                            .setGlobalIpv6PrefixLen(address.length())
                            .setIpv6Gateway(gateway);
                }
            }
            String wanted = requested.getMacAddress().isEmpty()
                    ? container.getConfig().getMacAddress()
                    : requested.getMacAddress();
            settings.setMacAddress(wanted.isEmpty() ? generateMac(addresses) : normalizeMac(wanted));
            settings.clearDnsNames();
            if (network.hasDns()) {
                settings.addAllDnsNames(dnsNames(container, requested));
            }
            endpoint.setLink("eth" + nextLink(live.sandbox));
            if (network.usesSubInterfaces()) {
                settings.setMacAddress(network.subInterface(endpoint.getLink(), settings.getMacAddress(), addresses)
                        .macAddress());
            } else {
                byte[] name = new byte[HOST_LINK_BYTES];
                random.nextBytes(name);
                endpoint.setHostLink("veth" + HexFormat.of().formatHex(name).substring(1));
            }
            endpoint.setSettings(settings);
            if (addresses.isEmpty() && network.isOverlay()) {
                throw EngineException.invalid(
                        "the swarm managers allocated no address for the container on network " + network.name());
            }
            driver(network).join(network, endpoint.build(), container.getId(), requireNamespace(live));
            live.sandbox = live.sandbox.toBuilder().addEndpoints(endpoint).build();
            network.join(container.getId(), member(container.getName(), settings.build()));
            networks.emitEvent(network, "connect", Map.of("container", container.getId()));
            done = true;
            return endpoint.build();
        } finally {
            if (!done) {
                addresses.forEach(each -> network.release(Subnet.text(each.address())));
                network.leave(container.getId());
            }
        }
    }

    private NetworkDriver driver(LocalNetwork network) {
        return network.isOverlay() ? overlay : network.usesSubInterfaces() ? subInterface : bridge;
    }

    /**
     * Attaches a container to the gateway bridge if it needs external connectivity that its networks lack, and detaches
     * it otherwise.
     */
    private void syncGatewayBridge(LiveSandbox live, ContainerRecord container) throws IOException {
        boolean wanted = false;
        SandboxEndpoint there = null;
        for (SandboxEndpoint endpoint : live.sandbox.getEndpointsList()) {
            LocalNetwork network = networks.requireNetwork(endpoint.getNetworkId());
            if (network.isGatewayBridge()) {
                there = endpoint;
            } else if (network.isOverlay()) {
                wanted |= !network.record().getInternal();
            } else if (hasGateway(endpoint)) {
                wanted = false;
                break;
            }
        }
        if (wanted && there == null) {
            join(
                    live,
                    container,
                    networks.gatewayBridge(),
                    EndpointSettings.getDefaultInstance(),
                    EndpointIpamConfig.getDefaultInstance());
        } else if (!wanted && there != null) {
            remove(live, there);
        }
    }

    /** Detaches a running container from one network. */
    private void remove(LiveSandbox live, SandboxEndpoint endpoint) throws IOException {
        live.removal.lock();
        try {
            leave(live.sandbox.getContainerId(), endpoint);
            live.sandbox = live.sandbox.toBuilder()
                    .clearEndpoints()
                    .addAllEndpoints(live.sandbox.getEndpointsList().stream()
                            .filter(each -> !each.equals(endpoint))
                            .toList())
                    .build();
        } finally {
            live.removal.unlock();
        }
    }

    private static NetworkNamespace requireNamespace(LiveSandbox live) {
        NetworkNamespace namespace = live.namespace;
        if (namespace == null) {
            throw EngineException.invalid("the container uses the host network");
        }
        return namespace;
    }

    private static int nextLink(Sandbox sandbox) {
        Set<String> used = new HashSet<>();
        sandbox.getEndpointsList().forEach(each -> used.add(each.getLink()));
        int number = 0;
        while (used.contains("eth" + number)) {
            number++;
        }
        return number;
    }

    /** Returns a MAC address derived from the container's IPv4 address, so that it is stable across restarts. */
    private String generateMac(List<Subnet> addresses) {
        byte[] bytes = new byte[4];
        Optional<Subnet> four = addresses.stream().filter(Subnet::isIpv4).findFirst();
        if (four.isPresent()) {
            bytes = four.get().address().getAddress();
        } else {
            random.nextBytes(bytes);
        }
        return generateMac(bytes);
    }

    private static String generateMac(byte[] bytes) {
        return "02:42:" + HexFormat.ofDelimiter(":").formatHex(bytes);
    }

    private static Set<String> dnsNames(ContainerRecord container, EndpointSettings requested) {
        Set<String> names = new LinkedHashSet<>();
        names.add(container.getName());
        names.addAll(requested.getAliasesList());
        names.add(Networks.shortId(container.getId()));
        if (!container.getConfig().getHostname().isEmpty()) {
            names.add(container.getConfig().getHostname());
        }
        return names;
    }

    private static NetworkMember member(String name, EndpointSettings settings) {
        return NetworkMember.newBuilder()
                .setName(name)
                .setEndpointId(settings.getEndpointId())
                .setMacAddress(settings.getMacAddress())
                .setIpv4Address(
                        settings.getIpAddress().isEmpty()
                                ? ""
                                : settings.getIpAddress() + "/" + settings.getIpPrefixLen())
                .setIpv6Address(
                        settings.getGlobalIpv6Address().isEmpty()
                                ? ""
                                : settings.getGlobalIpv6Address() + "/" + settings.getGlobalIpv6PrefixLen())
                .build();
    }

    private static Map<String, EndpointSettings> settings(Sandbox sandbox) {
        Map<String, EndpointSettings> settings = new HashMap<>();
        userEndpoints(sandbox).forEach(each -> settings.put(each.getNetworkName(), each.getSettings()));
        return settings;
    }

    /** Returns the endpoints without that on the gateway bridge. */
    private static List<SandboxEndpoint> userEndpoints(Sandbox sandbox) {
        return sandbox.getEndpointsList().stream()
                .filter(each -> !each.getNetworkName().equals(LocalNetwork.GATEWAY_BRIDGE))
                .toList();
    }

    /** Returns the endpoints that a container's host name resolves to. Others cannot use its ingress address. */
    private List<SandboxEndpoint> inHostsFile(Sandbox sandbox) {
        List<SandboxEndpoint> usable = userEndpoints(sandbox).stream()
                .filter(each -> !networks.isIngress(each.getNetworkId()))
                .toList();
        return usable.isEmpty() ? userEndpoints(sandbox) : usable;
    }

    private static boolean hasGateway(SandboxEndpoint endpoint) {
        return !endpoint.getSettings().getGateway().isEmpty()
                || !endpoint.getSettings().getIpv6Gateway().isEmpty();
    }

    /** Returns the endpoint by whose gateway a container reaches everything else. */
    private static Optional<SandboxEndpoint> gatewayEndpoint(List<SandboxEndpoint> endpoints) {
        return endpoints.stream()
                .filter(LocalNetworking::hasGateway)
                .min(Comparator.comparingInt(
                                (SandboxEndpoint each) -> -each.getSettings().getGwPriority())
                        .thenComparing(SandboxEndpoint::getNetworkName));
    }

    /**
     * Returns the endpoint that published ports are forwarded to. On other networks a container is reached directly.
     */
    private static Optional<SandboxEndpoint> publishedEndpoint(List<SandboxEndpoint> endpoints) {
        return gatewayEndpoint(
                endpoints.stream().filter(each -> !each.getHostLink().isEmpty()).toList());
    }

    private static void setGateways(LiveSandbox live) throws IOException {
        if (live.namespace == null) {
            return;
        }
        Bridges.setGateways(
                live.namespace,
                gateways(live.sandbox),
                gatewayEndpoint(live.sandbox.getEndpointsList())
                        .map(SandboxEndpoint::getLink)
                        .orElse(""));
    }

    /** Returns by whom a container reaches everything else, one of each family at most. */
    static List<InetAddress> gateways(Sandbox sandbox) {
        return gatewayEndpoint(sandbox.getEndpointsList()).map(SandboxEndpoint::getSettings).stream()
                .flatMap(each -> Stream.of(each.getGateway(), each.getIpv6Gateway()))
                .filter(each -> !each.isEmpty())
                .map(Subnet::address)
                .toList();
    }

    private static String hostGateway(Sandbox sandbox) {
        return gatewayEndpoint(sandbox.getEndpointsList())
                .map(SandboxEndpoint::getSettings)
                .map(each -> each.getGateway().isEmpty() ? each.getIpv6Gateway() : each.getGateway())
                .orElse("");
    }

    @Override
    public void detach(ContainerRecord container) {
        LiveSandbox live = byContainer.get(container.getId());
        if (live != null) {
            try {
                release(live);
                byContainer.remove(container.getId(), live);
            } catch (IOException e) {
                throw EngineException.internal(
                        "failed to release the networks of container " + container.getName() + ": " + e.getMessage(),
                        e);
            }
        }
    }

    /** Can be retried after a failure. Nothing is released twice, because it may have been reallocated. */
    private void release(LiveSandbox live) throws IOException {
        live.removal.lock();
        try {
            live.released = true;
        } finally {
            live.removal.unlock();
        }
        String id = live.sandbox.getContainerId();
        if (live.server != null) {
            live.server.close();
        }
        networks.publish(id, List.of());
        live.relayed.close();
        for (PortReservations.Reservation each : live.reservations) {
            each.close();
        }
        while (live.sandbox.getEndpointsCount() > 0) {
            leave(id, live.sandbox.getEndpoints(0));
            live.sandbox = live.sandbox.toBuilder().removeEndpoints(0).build();
        }
        if (live.namespace != null) {
            NetworkNamespace.delete(namespacePath(id));
        }
        Files.deleteIfExists(directory.resolve(Networks.shortId(id) + SUFFIX));
    }

    private void leave(String containerId, SandboxEndpoint endpoint) throws IOException {
        LocalNetwork network;
        try {
            network = networks.requireNetwork(endpoint.getNetworkId());
        } catch (EngineException e) {
            bridge.leave(endpoint);
            overlay.leave(endpoint);
            return;
        }
        driver(network).leave(endpoint);
        network.release(endpoint.getSettings().getIpAddress());
        network.release(endpoint.getSettings().getGlobalIpv6Address());
        network.leave(containerId);
        if (network.hasAddresses()) {
            networks.emitEvent(network, "disconnect", Map.of("container", containerId));
        }
        if (network.isOverlay() && networks.attacher().detach(containerId, network.id())) {
            networks.removeIfUnused(network);
        }
    }

    // ---- names

    /** Starts the embedded DNS server, if the container is on a user-defined network. */
    private void startDnsServer(LiveSandbox live, ContainerRecord container) throws IOException {
        NetworkFiles.ResolvConf resolver = files.resolver(container.getHostConfig());
        live.sandbox = live.sandbox.toBuilder()
                .clearDns()
                .addAllDns(container.getHostConfig().getDnsList())
                .setNdotsGiven(resolver.options().stream().anyMatch(each -> each.startsWith("ndots:")))
                .build();
        startDnsServer(live);
    }

    private void startDnsServer(LiveSandbox live) throws IOException {
        boolean named = live.sandbox.getEndpointsList().stream()
                .anyMatch(each ->
                        !each.getLink().isEmpty() && !each.getNetworkName().equals(LocalNetwork.BRIDGE));
        NetworkNamespace namespace = live.namespace;
        if (!named || live.server != null || namespace == null) {
            return;
        }
        live.server = new EmbeddedDnsServer(
                namespace,
                new ContainerResolver(live),
                files.upstreams(live.sandbox.getDnsList(), namespace, networks.host()),
                live.sandbox.getNdotsGiven(),
                executor);
    }

    /** Resolves DNS names for one container, within the networks that it is attached to. */
    private final class ContainerResolver implements EmbeddedDnsServer.Resolver {
        private final LiveSandbox client;

        ContainerResolver(LiveSandbox asking) {
            this.client = asking;
        }

        @Override
        public Optional<List<InetAddress>> addresses(String name) {
            for (SandboxEndpoint own : client.sandbox.getEndpointsList()) {
                Optional<List<InetAddress>> linked = linked(own, name);
                List<InetAddress> found = linked.orElseGet(() -> inNetwork(own, name));
                String suffix = "." + own.getNetworkName().toLowerCase(Locale.ROOT);
                if (found.isEmpty() && name.endsWith(suffix)) {
                    found = inNetwork(own, name.substring(0, name.length() - suffix.length()));
                }
                if (!found.isEmpty()) {
                    return Optional.of(found);
                }
            }
            return Optional.empty();
        }

        /** Looks for a name that only this container gave to another one, as with {@code --link} in such a network. */
        private Optional<List<InetAddress>> linked(SandboxEndpoint own, String name) {
            for (String link : own.getSettings().getLinksList()) {
                int colon = link.indexOf(':');
                if (colon > 0 && link.substring(colon + 1).equalsIgnoreCase(name)) {
                    return Optional.of(inNetwork(own, link.substring(0, colon).toLowerCase(Locale.ROOT)));
                }
            }
            return Optional.empty();
        }

        private List<InetAddress> inNetwork(SandboxEndpoint own, String name) {
            if (!hasDns(own)) {
                return List.of();
            }
            List<InetAddress> found = new ArrayList<>();
            if (networks.hasSwarmDns(own.getNetworkId())) {
                found.addAll(networks.cluster().addresses(own.getNetworkId(), name));
                if (!found.isEmpty() || isOverlay(own)) {
                    return found;
                }
            }
            for (LiveSandbox live : byContainer.values()) {
                for (SandboxEndpoint endpoint : live.sandbox.getEndpointsList()) {
                    if (endpoint.getNetworkId().equals(own.getNetworkId())
                            && endpoint.getSettings().getDnsNamesList().stream()
                                    .anyMatch(each -> each.equalsIgnoreCase(name))) {
                        for (String address : addressesOf(endpoint)) {
                            found.add(Subnet.address(address));
                        }
                    }
                }
            }
            return found;
        }

        @Override
        public Optional<String> name(InetAddress address) {
            String text = Subnet.text(address);
            for (SandboxEndpoint own : client.sandbox.getEndpointsList()) {
                if (networks.isIngress(own.getNetworkId())) {
                    // Tasks of all stacks share it, and must not learn each other's names.
                    continue;
                }
                Optional<String> name = networks.hasSwarmDns(own.getNetworkId())
                        ? networks.cluster().name(own.getNetworkId(), address)
                        : Optional.empty();
                if (name.isPresent()) {
                    return Optional.of(name.get() + "." + own.getNetworkName());
                }
                for (LiveSandbox live : byContainer.values()) {
                    for (SandboxEndpoint endpoint : live.sandbox.getEndpointsList()) {
                        if (endpoint.getNetworkId().equals(own.getNetworkId())
                                && addressesOf(endpoint).contains(text)
                                && hasDns(own)) {
                            return Optional.of(live.sandbox.getContainerName() + "." + own.getNetworkName());
                        }
                    }
                }
            }
            return Optional.empty();
        }
    }

    private static boolean hasDns(SandboxEndpoint endpoint) {
        return !endpoint.getNetworkName().equals(LocalNetwork.BRIDGE)
                && !endpoint.getNetworkName().equals(LocalNetwork.GATEWAY_BRIDGE);
    }

    private boolean isOverlay(SandboxEndpoint endpoint) {
        return networks.isOverlay(endpoint.getNetworkId());
    }

    private static List<String> addressesOf(SandboxEndpoint endpoint) {
        EndpointSettings settings = endpoint.getSettings();
        return Arrays.asList(settings.getIpAddress(), settings.getGlobalIpv6Address()).stream()
                .filter(each -> !each.isEmpty())
                .toList();
    }

    @Override
    public void renamed(ContainerRecord container) {
        LiveSandbox live = byContainer.get(container.getId());
        if (live == null) {
            return;
        }
        Sandbox.Builder sandbox = live.sandbox.toBuilder();
        String before = sandbox.getContainerName();
        sandbox.setContainerName(container.getName());
        for (SandboxEndpoint.Builder endpoint : sandbox.getEndpointsBuilderList()) {
            List<String> names = endpoint.getSettings().getDnsNamesList().stream()
                    .map(each -> each.equals(before) ? container.getName() : each)
                    .toList();
            endpoint.getSettingsBuilder().clearDnsNames().addAllDnsNames(names);
            networks.requireNetwork(endpoint.getNetworkId())
                    .join(container.getId(), member(container.getName(), endpoint.getSettings()));
        }
        live.sandbox = sandbox.build();
        try {
            for (SandboxEndpoint endpoint : live.sandbox.getEndpointsList()) {
                if (isOverlay(endpoint) && !isTask(container)) {
                    announce(container.getName(), endpoint);
                }
            }
            save(live);
        } catch (IOException e) {
            LOG.warn("network: failed to apply the new name of container {}: {}", container.getName(), e.getMessage());
        }
    }

    // ---- more and fewer networks

    @Override
    public EndpointSettings requestedSettings(EndpointSettings place) {
        EndpointSettings.Builder requested = place.toBuilder()
                .clearEndpointId()
                .clearGateway()
                .clearIpAddress()
                .clearIpPrefixLen()
                .clearIpv6Gateway()
                .clearGlobalIpv6Address()
                .clearGlobalIpv6PrefixLen()
                .clearDnsNames();
        if (!place.getIpAddress().isEmpty()
                && place.getMacAddress()
                        .equals(generateMac(Subnet.address(place.getIpAddress()).getAddress()))) {
            requested.clearMacAddress();
        }
        return requested.build();
    }

    @Override
    public Map<String, PortBindings> ports(String containerId) {
        LiveSandbox live = byContainer.get(containerId);
        return live == null ? Map.of() : portBindings(live.sandbox);
    }

    @Override
    public Map.Entry<String, EndpointSettings> connect(
            ContainerRecord container, String reference, EndpointSettings requested) {
        Optional<LocalNetwork> there = networks.find(reference);
        String name = networks.nameOf(reference);
        String mode = mode(container);
        if (mode.startsWith(CONTAINER) || mode.equals(LocalNetwork.HOST)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "container sharing network namespace with another container or host cannot be connected to any other"
                            + " network");
        }
        if (name.equals(LocalNetwork.HOST)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "container cannot be disconnected from host network or connected to host network");
        }
        if (name.equals(LocalNetwork.NONE) || container.containsEndpoints(LocalNetwork.NONE)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "container cannot be connected to multiple networks with one of the networks in private (none)"
                            + " mode");
        }
        if (container.containsEndpoints(name)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "endpoint with name " + container.getName() + " already exists in network " + name);
        }
        there.ifPresent(network -> checkEndpoint(network, requested));
        LiveSandbox live = byContainer.get(container.getId());
        if (live == null) {
            return Map.entry(
                    name,
                    requested.toBuilder()
                            .setNetworkId(there.map(LocalNetwork::id).orElse(""))
                            .build());
        }
        try {
            Sandbox before = live.sandbox;
            SandboxEndpoint made = joinNamedNetwork(live, container, name, requested);
            boolean done = false;
            try {
                syncRoutesAndPorts(live, container);
                startDnsServer(live, container);
                files.write(
                        container,
                        inHostsFile(live.sandbox),
                        live.server != null,
                        hostGateway(live.sandbox),
                        links(live, false));
                save(live);
                done = true;
            } finally {
                if (!done) {
                    remove(live, made);
                    live.sandbox = before;
                }
            }
            return Map.entry(name, made.getSettings());
        } catch (IOException e) {
            throw EngineException.internal(
                    "failed to connect container " + container.getName() + " to network " + name + ": "
                            + e.getMessage(),
                    e);
        }
    }

    @Override
    public String disconnect(ContainerRecord container, String reference) {
        if (container.containsEndpoints(reference) && networks.find(reference).isEmpty()) {
            // One of the swarm, which this node has only while a container that runs is in it.
            return reference;
        }
        LocalNetwork network = networks.requireNetwork(reference);
        if (network.name().equals(LocalNetwork.HOST)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "container cannot be disconnected from host network or connected to host network");
        }
        LiveSandbox live = byContainer.get(container.getId());
        Optional<SandboxEndpoint> there = live == null
                ? Optional.empty()
                : live.sandbox.getEndpointsList().stream()
                        .filter(each -> each.getNetworkId().equals(network.id()))
                        .findFirst();
        if (!container.containsEndpoints(network.name()) && there.isEmpty()) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "container " + container.getId() + " is not connected to network " + network.name());
        }
        if (live != null && there.isPresent()) {
            try {
                remove(live, there.get());
                if (network.usesSubInterfaces()) {
                    SubInterfaces.delete(requireNamespace(live), there.get().getLink());
                }
                syncRoutesAndPorts(live, container);
                files.writeHosts(container, inHostsFile(live.sandbox), hostGateway(live.sandbox), links(live, false));
                save(live);
            } catch (IOException e) {
                throw EngineException.internal(
                        "failed to disconnect container " + container.getName() + " from network " + network.name()
                                + ": " + e.getMessage(),
                        e);
            }
        }
        return network.name();
    }

    /** Updates routes and published ports for the container's current networks. */
    private void syncRoutesAndPorts(LiveSandbox live, ContainerRecord container) throws IOException {
        syncGatewayBridge(live, container);
        setGateways(live);
        Optional<SandboxEndpoint> viaEndpoint = publishedEndpoint(live.sandbox.getEndpointsList());
        if (live.reservations.isEmpty() && viaEndpoint.isPresent()) {
            publish(live, container, viaEndpoint.get());
        }
        forwardPorts(live);
    }

    /** Forwards the reserved ports to the container. */
    private void forwardPorts(LiveSandbox live) throws IOException {
        networks.publish(live.sandbox.getContainerId(), rules(live.sandbox));
        for (PortReservations.Reservation each : live.reservations) {
            each.listen();
        }
        relay(live);
    }

    private void relay(LiveSandbox live) {
        gatewayEndpoint(live.sandbox.getEndpointsList())
                .ifPresent(viaEndpoint ->
                        live.relayed.update(networks.host(), ports, live.sandbox, live.reservations, viaEndpoint));
    }

    // ---- after a start of the engine

    /** Has the host's network state repaired from the end of {@link #recover} until this is closed. */
    public void reconcileHost() throws IOException {
        reconciler = new HostReconciler(networks.host(), networks.conditions(), this::reconcileOnce);
    }

    NetworkDiff reconcileOnce(boolean ruleset, Predicate<String> due) throws IOException {
        NetworkDiff differences = NetworkDiff.repairing(containerNames(), ruleset, due);
        new NetworkCheck(networks, directory, byContainer.values(), differences).run(List.of());
        return differences;
    }

    private Map<String, String> containerNames() {
        Map<String, String> names = new HashMap<>();
        byContainer.forEach((id, live) -> names.put(id, live.sandbox.getContainerName()));
        return names;
    }

    @Override
    public void recover(Set<String> supposedToRun) throws IOException {
        boolean done = false;
        try {
            recoverSandboxes(supposedToRun);
            done = true;
        } finally {
            HostReconciler current = reconciler;
            if (current != null) {
                current.start(!done);
            }
        }
    }

    private void recoverSandboxes(Set<String> supposedToRun) throws IOException {
        Set<String> links = new HashSet<>();
        Set<String> used = new HashSet<>();
        Map<String, List<Firewall.PortMapping>> published = new HashMap<>();
        Set<Path> kept = new HashSet<>();
        for (Sandbox sandbox : load()) {
            String id = sandbox.getContainerId();
            Path path = namespacePath(id);
            boolean host = sandbox.getMode().equals(LocalNetwork.HOST);
            if (!supposedToRun.contains(id) || !(host || NetworkNamespace.existsAt(path))) {
                continue;
            }
            LiveSandbox live = new LiveSandbox(sandbox, host ? null : NetworkNamespace.at(path));
            restoreSandbox(live);
            byContainer.put(id, live);
            kept.add(path);
            kept.add(directory.resolve(path.getFileName() + SUFFIX));
            for (SandboxEndpoint endpoint : sandbox.getEndpointsList()) {
                links.add(endpoint.getHostLink());
                used.add(endpoint.getNetworkId());
            }
            List<Firewall.PortMapping> rules = rules(sandbox);
            if (!rules.isEmpty()) {
                published.put(id, rules);
            }
        }
        links.remove("");
        try (DirectoryStream<Path> all = Files.newDirectoryStream(directory)) {
            for (Path each : all) {
                if (!kept.contains(each)) {
                    NetworkNamespace.delete(each);
                }
            }
        }
        networks.recover(links, published, used);
        for (LiveSandbox live : byContainer.values()) {
            try {
                startDnsServer(live);
            } catch (IOException e) {
                LOG.error(
                        "dns: failed to start the embedded server of container {}: {}",
                        live.sandbox.getContainerName(),
                        e.getMessage());
            }
        }
    }

    private List<Sandbox> load() throws IOException {
        List<Sandbox> sandboxes = new ArrayList<>();
        try (DirectoryStream<Path> all = Files.newDirectoryStream(directory, "*" + SUFFIX)) {
            for (Path file : all) {
                try {
                    sandboxes.add(Sandbox.parseFrom(Files.readAllBytes(file)));
                } catch (InvalidProtocolBufferException e) {
                    LOG.error("network: ignoring corrupt sandbox file {}", file);
                }
            }
        }
        return sandboxes;
    }

    /** Restores the addresses, endpoints and port reservations of a saved sandbox. */
    private void restoreSandbox(LiveSandbox live) {
        String id = live.sandbox.getContainerId();
        for (SandboxEndpoint endpoint : live.sandbox.getEndpointsList()) {
            try {
                LocalNetwork network = networks.requireNetwork(endpoint.getNetworkId());
                for (String address : addressesOf(endpoint)) {
                    network.allocate(!Subnet.parse(address + "/0").isIpv4(), address);
                }
                network.join(id, member(live.sandbox.getContainerName(), endpoint.getSettings()));
                if (live.namespace != null && !endpoint.getLink().isEmpty()) {
                    driver(network).recover(network, endpoint, id, live.namespace);
                    if (network.isOverlay() && !isTask(files.record(id))) {
                        announce(live.sandbox.getContainerName(), endpoint);
                    }
                }
            } catch (EngineException | IOException e) {
                LOG.error(
                        "network: failed to restore the endpoint of container {} on network {}: {}",
                        live.sandbox.getContainerName(),
                        endpoint.getNetworkName(),
                        e.getMessage());
            }
        }
        for (SandboxPort port : live.sandbox.getPortsList()) {
            try {
                // What it led to before, it leads to still.
                for (PortReservations.Reservation each : ports.reserve(
                        port.getProtocol(),
                        List.of(Subnet.address(port.getHostIp())),
                        port.getHostPort(),
                        port.getHostPort())) {
                    live.reservations.add(each);
                    each.listen();
                }
            } catch (IOException e) {
                LOG.warn(
                        "network: failed to reserve published port {} of container {}: {}",
                        port.getHostPort(),
                        live.sandbox.getContainerName(),
                        e.getMessage());
            }
        }
        relay(live);
    }

    /**
     * Compares this host with the engine's containers and networks, and with the managers' allocations.
     *
     * @param given the managers' allocations; empty on a worker
     */
    public List<NetworkDiff.Difference> differences(List<AllocatedAddress> given) throws IOException {
        NetworkDiff differences = new NetworkDiff(containerNames());
        try {
            new NetworkCheck(networks, directory, List.copyOf(byContainer.values()), differences).run(given);
            return differences.found();
        } catch (IOException | UncheckedIOException e) {
            Throwable cause = e instanceof UncheckedIOException ? e.getCause() : e;
            if (cause instanceof LinuxException gone && gone.errno() == LinuxException.ENOENT) {
                return List.of(new NetworkDiff.Difference(
                        "this host",
                        "a container stopped during the check: " + gone.getMessage(),
                        "run the check again"));
            }
            throw e;
        }
    }

    /** Closes the sockets. Running containers keep their sandboxes; if there are none, the host is cleaned up. */
    @Override
    public void close() throws IOException {
        closeSockets();
        networks.close();
    }

    /** Closes sockets, as the end of the process does. */
    public void closeSockets() throws IOException {
        HostReconciler current = reconciler;
        if (current != null) {
            current.close();
        }
        for (LiveSandbox live : byContainer.values()) {
            if (live.server != null) {
                live.server.close();
            }
            live.relayed.close();
            for (PortReservations.Reservation each : live.reservations) {
                each.close();
            }
        }
    }
}
