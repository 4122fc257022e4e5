package io.skep.network.service;

import io.skep.common.NodeConditions;
import io.skep.common.network.Subnet;
import io.skep.network.kernel.HostVxlanLink;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.kernel.PortReservations;
import io.skep.network.kernel.VxlanLinks;
import io.skep.network.service.NatConnections.Filter;
import io.skep.network.service.NatConnections.Reason;
import io.skep.network.service.ServiceNetwork.Ingress;
import io.skep.network.service.ServiceNetwork.Location;
import io.skep.network.service.ServiceNetwork.Port;
import io.skep.network.service.ServiceNetwork.Task;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes ingress ports on this node and load-balances their connections to tasks on any node. Tasks see the client's
 * source address.
 *
 * <pre>
 * client → node A: DNAT from port 8080 to 250.0.0.5:8080 (for the task with ingress address 10.0.0.5)
 *        → VXLAN tunnel → node B: DNAT to the task's gateway bridge address and target port
 * task   → node B: the connection came from A, so back into the tunnel → node A → client
 * </pre>
 *
 * <p>In the tunnel each task has an address from a reserved range, because the ingress subnet may overlap with a LAN.
 * The connection mark identifies the node that a connection came from, and selects the return route.
 *
 * <p>A client may use one source port for two nodes at once, and both may choose the same task. Conntrack zones keep
 * the connections from different nodes apart, and the kernel then remaps the port of one.
 *
 * <p>Packets for a task that this node does not know yet, or any longer, are dropped. Otherwise conntrack would keep
 * the untranslated entry for as long as the client retries.
 *
 * <p>A port that another process has bound is not published until it is free; other nodes still reach the tasks here.
 *
 * <p>A port that is bound to an address differs only in the first step, which matches that address alone. So does a
 * {@link ProxyBackend}, whose connections reach the task from {@link Ingress#proxyAddress}.
 *
 * <p>Thread-safe. Changes are batched and applied on the executor.
 */
final class RoutingMesh {
    private static final Logger LOG = LoggerFactory.getLogger(RoutingMesh.class);

    static final String LINK = "skep-mesh";
    private static final String TABLE = "skep_mesh";
    private static final String WHERE = "ingress ports";

    /** No swarm network has this VNI, because managers allocate upwards from 4096. */
    private static final int VNI = 0xfffffe;

    private static final int MTU = 1450;
    private static final int MTU_ENCRYPTED = 1424;
    private static final int BIND_RETRY_SECONDS = 1;
    private static final int BEHIND_TUNNEL = 250;

    /** The first byte of each host's tunnel address. The other three come from its data path address. */
    private static final int HOSTS = 252;

    /** The high bits of all firewall marks of the mesh. The remaining bits identify the host. */
    static final int MARK = 0x50000000;

    static final int MARK_MASK = 0xf0000000;

    /** Marks packets for the detour of {@link IngressGateway}. No host has it: its address would be x.0.0.0. */
    static final int HAIRPIN_MARK = MARK;

    /** Marks the first packet of a connection from another node's proxy. No host has it either. */
    static final int PROXY_MARK = MARK | 0x01000000;

    /** Replies from the tunnel and the balancer have sources that this host routes elsewhere. */
    static final String LOOSE_SOURCE_CHECK = "2";

    private static final int ZONE_MAX = 0xffff;

    /** The priority of the policy routing rules that send replies back to the host that forwarded the connection. */
    static final int RULE_PRIORITY = 5170;

    private record PublishedService(String name, Map<List<Port>, List<Task>> tasks) {}

    /** The state of the mesh while this node is on the ingress network. */
    private static final class IngressState {
        final Ingress ingress;
        final Subnet gatewaySubnet;
        final NftablesTable rules;
        final @Nullable IngressGateway stock;

        HostVxlanLink tunnel;

        /** The state that was last applied to the kernel. */
        DesiredState applied = new DesiredState();

        /** Whether the kernel may lack anything, as after a start or a repair. */
        boolean unknown = true;

        IngressState(
                Ingress ingress,
                Subnet gatewaySubnet,
                HostVxlanLink tunnel,
                NftablesTable rules,
                @Nullable IngressGateway stock) {
            this.ingress = ingress;
            this.gatewaySubnet = gatewaySubnet;
            this.tunnel = tunnel;
            this.rules = rules;
            this.stock = stock;
        }
    }

    private final NetworkNamespace host;
    private final Executor executor;
    private final AtomicBoolean waiting = new AtomicBoolean();

    /** Guards the desired services and peers. Held only briefly. */
    private final Object stateLock = new Object();

    private final Map<String, PublishedService> services = new TreeMap<>();
    private Map<InetAddress, InetAddress> peers = Map.of();
    private Map<String, ProxyBackend> proxyBackends = Map.of();
    private Map<String, InetAddress> standaloneAddresses = Map.of();

    /** Serializes changes to the kernel state. */
    private final ReentrantLock kernel = new ReentrantLock();

    private @Nullable IngressState joined;
    private final MeshPorts ports;
    private final MeshIpv6Ports ipv6Ports;
    private boolean retriesPorts;
    private Set<InetAddress> targets = Set.of();
    private long revision;
    private volatile Map<ProxyBackend, ProxyTargets> proxyTargets = Map.of();

    RoutingMesh(NetworkNamespace host, PortReservations reservations, NodeConditions conditions, Executor executor) {
        this.host = host;
        this.ports = new MeshPorts(host, reservations, conditions);
        this.ipv6Ports = new MeshIpv6Ports(host);
        this.executor = executor;
    }

    void publish(String service, String name, Map<List<Port>, List<Task>> tasks) {
        PublishedService now = new PublishedService(name, Map.copyOf(tasks));
        synchronized (stateLock) {
            if (now.equals(services.put(service, now))) {
                return;
            }
        }
        scheduleUpdate();
    }

    void unpublish(String service) {
        synchronized (stateLock) {
            if (services.remove(service) == null) {
                return;
            }
        }
        scheduleUpdate();
    }

    void peers(Map<InetAddress, InetAddress> advertised) {
        synchronized (stateLock) {
            if (peers.equals(advertised)) {
                return;
            }
            peers = Map.copyOf(advertised);
        }
        scheduleUpdate();
    }

    void setProxyBackends(Map<String, ProxyBackend> backends) {
        synchronized (stateLock) {
            if (proxyBackends.equals(backends)) {
                return;
            }
            proxyBackends = Map.copyOf(backends);
        }
        scheduleUpdate();
    }

    void setStandaloneAddresses(Map<String, InetAddress> addresses) {
        boolean affected;
        synchronized (stateLock) {
            affected = proxyBackends.keySet().stream()
                    .map(ProxyBackend::serviceId)
                    .anyMatch(id -> !Objects.equals(addresses.get(id), standaloneAddresses.get(id)));
            standaloneAddresses = Map.copyOf(addresses);
        }
        if (affected) {
            scheduleUpdate();
        }
    }

    Map<ProxyBackend, ProxyTargets> proxyTargets() {
        return proxyTargets;
    }

    private void scheduleUpdate() {
        if (waiting.compareAndSet(false, true)) {
            executor.execute(() -> {
                waiting.set(false);
                try {
                    update();
                } catch (IOException e) {
                    LOG.warn("routing mesh: failed to update published ports: {}", e.getMessage());
                }
            });
        }
    }

    void join(Ingress ingress) throws IOException {
        kernel.lock();
        try {
            IngressState before = joined;
            if (before != null && before.ingress.equals(ingress)) {
                return;
            }
            Subnet subnet = subnet(ingress.bridge());
            NetworkNamespace balancer = ingress.balancer();
            IngressGateway stock = balancer == null
                    ? null
                    : new IngressGateway(host, balancer, ingress.address().network(), subnet);
            if (stock != null) {
                stock.connect();
            }
            NftablesTable rules = new NftablesTable(host, "ip " + TABLE, MeshRules.text(ingress, subnet));
            joined = new IngressState(ingress, subnet, openTunnel(ingress), rules, stock);
            if (before != null) {
                before.tunnel.close();
            }
            update();
        } finally {
            kernel.unlock();
        }
    }

    private HostVxlanLink openTunnel(Ingress ingress) throws IOException {
        InetAddress end = ingress.vtep();
        List<Subnet> addresses = addresses(ingress);
        HostVxlanLink tunnel = HostVxlanLink.open(
                host,
                LINK,
                new HostVxlanLink.Spec(
                        VNI,
                        ingress.tunnelPort(),
                        macAddress(end),
                        addresses.getFirst(),
                        ingress.encrypted() ? MTU_ENCRYPTED : MTU,
                        end.getAddress().length == 16),
                addresses,
                ingress.encrypted());
        try {
            // Even the loose source check needs a route, and a host may have no default one.
            tunnel.addRoute(MeshRules.OUTSIDE_CLIENTS, hostAddress(end));
        } catch (IOException e) {
            tunnel.close();
            throw e;
        }
        return tunnel;
    }

    /** Returns this host's tunnel addresses: one in the task range and one in the host range. */
    private static List<Subnet> addresses(Ingress ingress) {
        return List.of(
                new Subnet(
                        meshAddress(ingress.address().address()),
                        ingress.address().length()),
                new Subnet(hostAddress(ingress.vtep()), Byte.SIZE));
    }

    void leave() throws IOException {
        kernel.lock();
        try {
            IngressState state = joined;
            if (state != null) {
                state.rules.remove();
                ipv6Ports.remove();
                for (int mark : state.tunnel.marks(RULE_PRIORITY)) {
                    state.tunnel.deleteMarkedRoute(mark, RULE_PRIORITY);
                }
                ReturnRuleGuard.remove(host);
                state.tunnel.delete();
                if (state.stock != null) {
                    state.stock.disconnect();
                }
                tryToDelete("the cluster's tasks", () -> deleteStaleConnections(Set.of(), Set.of()));
            }
            close();
        } finally {
            kernel.unlock();
        }
    }

    /** Closes the sockets; the kernel state keeps working. */
    void close() throws IOException {
        kernel.lock();
        try {
            IngressState state = joined;
            joined = null;
            if (state != null) {
                state.tunnel.close();
            }
            ports.reserve(Map.of());
            targets = Set.of();
            proxyTargets = Map.of();
        } finally {
            kernel.unlock();
        }
    }

    private Subnet subnet(String bridge) throws IOException {
        return host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                return netlink.addresses(netlink.require(bridge).index()).stream()
                        .filter(Subnet::isIpv4)
                        .map(Subnet::network)
                        .findFirst()
                        .orElseThrow(() -> new IOException("bridge " + bridge + " has no IPv4 address"));
            }
        });
    }

    /** Applies the desired state to the kernel. */
    private void update() throws IOException {
        kernel.lock();
        try {
            IngressState state = joined;
            if (state == null) {
                return;
            }
            DesiredState all = desiredState(state);
            Set<VxlanLinks.Peer> known = state.tunnel.peers();
            for (VxlanLinks.Peer each : all.peers()) {
                if (state.unknown || !known.contains(each)) {
                    state.tunnel.putFdbEntry(each.macAddress(), each.vtep());
                    state.tunnel.putNeighbor(each.address(), each.macAddress());
                }
            }
            Set<Integer> marks = state.tunnel.marks(RULE_PRIORITY);
            for (HostVxlanLink.MarkedRoute route : all.routes()) {
                if (!marks.remove(route.mark()) || state.unknown) {
                    state.tunnel.addMarkedRoute(route, state.ingress.bridge(), RULE_PRIORITY);
                }
            }
            // First, because the relay reaches a task as soon as the other rules do.
            ipv6Ports.apply(all.tasks(), ports::hasIpv6);
            state.rules.apply(all.rules());
            boolean wasUnknown = state.unknown;
            DesiredState before = wasUnknown ? new DesiredState() : state.applied;
            Set<InetAddress> drained = without(state.applied.enabled(), all.enabled());
            state.applied = all;
            state.unknown = false;
            proxyTargets = Map.copyOf(all.proxied());
            ports.listen();
            for (int mark : marks) {
                state.tunnel.deleteMarkedRoute(mark, RULE_PRIORITY);
            }
            Set<InetAddress> addresses = new HashSet<>();
            Set<String> hardware = new HashSet<>();
            for (VxlanLinks.Peer each : all.peers()) {
                addresses.add(each.address());
                hardware.add(each.macAddress());
            }
            for (VxlanLinks.Peer each : known) {
                if (!addresses.contains(each.address())) {
                    state.tunnel.removeNeighbor(each.address());
                }
                if (!hardware.contains(each.macAddress())) {
                    state.tunnel.removeFdbEntry(each.macAddress(), each.vtep());
                }
            }
            deleteStaleConnections(all.reached(), drained);
            if (wasUnknown) {
                tryToDelete("earlier tasks", () -> deleteInheritedConnections(state.gatewaySubnet));
            }
            UdpFlows.deleteUntranslated(
                    host,
                    without(all.udpPorts(), before.udpPorts()).stream()
                            .map(HostPort::number)
                            .collect(Collectors.toSet()));
        } finally {
            kernel.unlock();
        }
    }

    private static <T> Set<T> without(Set<T> some, Set<T> others) {
        Set<T> rest = new HashSet<>(some);
        rest.removeAll(others);
        return rest;
    }

    /**
     * The kernel sends no notification when a port is freed, so conflicts are polled, and with them the addresses of
     * bound ports.
     */
    private void retryPortsLater() {
        if (ports.needsPolling() && !retriesPorts) {
            retriesPorts = true;
            CompletableFuture.delayedExecutor(BIND_RETRY_SECONDS, TimeUnit.SECONDS, executor)
                    .execute(this::retryPorts);
        }
    }

    private void retryPorts() {
        kernel.lock();
        try {
            retriesPorts = false;
            if (ports.isOutdated()) {
                scheduleUpdate();
            } else {
                retryPortsLater();
            }
        } finally {
            kernel.unlock();
        }
    }

    /**
     * The desired state of the kernel.
     *
     * @param peers neighbor and FDB entries of the tunnel
     * @param reached DNAT target addresses
     * @param enabled the targets that get new connections
     * @param udpPorts published UDP ports that have an enabled task
     * @param tasks those of each service, by their ports
     */
    private record DesiredState(
            List<HostVxlanLink.MarkedRoute> routes,
            NftablesTable.Content rules,
            Set<VxlanLinks.Peer> peers,
            Set<InetAddress> reached,
            Set<InetAddress> enabled,
            Set<HostPort> udpPorts,
            Map<ProxyBackend, ProxyTargets> proxied,
            List<Map<List<Port>, List<Task>>> tasks) {
        DesiredState() {
            this(
                    new ArrayList<>(),
                    new NftablesTable.Content(),
                    new HashSet<>(),
                    new HashSet<>(),
                    new HashSet<>(),
                    new HashSet<>(),
                    new HashMap<>(),
                    new ArrayList<>());
        }
    }

    /** Binds and releases host ports, and returns the resulting desired state. */
    private DesiredState desiredState(IngressState state) throws IOException {
        List<PublishedService> all;
        Map<InetAddress, InetAddress> hosts;
        Map<ProxyBackend, Map<List<Port>, List<Task>>> proxied = new HashMap<>();
        List<StandaloneRoute> standalone = new ArrayList<>();
        synchronized (stateLock) {
            all = List.copyOf(services.values());
            hosts = peers;
            proxyBackends.forEach((id, backend) -> {
                PublishedService service = services.get(ProxyBackend.serviceId(id));
                if (backend.standalone() == null) {
                    proxied.put(backend, service == null ? Map.of() : service.tasks());
                } else {
                    standalone.add(new StandaloneRoute(
                            backend, backend.standalone(), standaloneAddresses.get(ProxyBackend.serviceId(id))));
                }
            });
        }
        Map<HostPort, String> names = new HashMap<>();
        for (PublishedService service : all) {
            service.tasks().keySet().stream()
                    .flatMap(List::stream)
                    .filter(port -> !port.isForProxy())
                    .forEach(port -> names.put(HostPort.of(port), service.name()));
        }
        ports.reserve(names);
        retryPortsLater();
        DesiredState wanted = new DesiredState();
        if (state.stock != null) {
            wanted.routes()
                    .add(new HostVxlanLink.MarkedRoute(HAIRPIN_MARK, IngressGateway.LINK, IngressGateway.BALANCER));
        }
        for (InetAddress peer : hosts.keySet()) {
            wanted.rules().element("hosts", macAddress(peer), "0x" + Integer.toHexString(mark(peer)));
            wanted.rules().element("zones", macAddress(peer), Integer.toString(number(peer) & ZONE_MAX));
            wanted.peers().add(new VxlanLinks.Peer(hostAddress(peer), macAddress(peer), peer));
            wanted.routes().add(new HostVxlanLink.MarkedRoute(mark(peer), LINK, hostAddress(peer)));
        }
        Map<HostPort, List<String>> targetsByPort = new HashMap<>();
        for (PublishedService service : all) {
            wanted.tasks().add(service.tasks());
            service.tasks()
                    .forEach((group, tasks) -> TunnelPorts.of(group)
                            .forEach((port, tunnelPort) -> targetsByPort
                                    .computeIfAbsent(HostPort.of(port), _ -> new ArrayList<>())
                                    .addAll(route(port, tunnelPort, tasks, state.stock != null, wanted))));
            for (Task task :
                    service.tasks().values().stream().flatMap(List::stream).toList()) {
                if (task.location() instanceof Location.SkepNode(InetAddress end)) {
                    InetAddress behind = meshAddress(task.address());
                    wanted.peers().add(new VxlanLinks.Peer(behind, macAddress(end), end));
                    for (InetAddress own : List.of(end, hosts.getOrDefault(end, end))) {
                        if (own.getAddress().length == 4) {
                            wanted.rules().element("returning", Subnet.text(own) + " . " + Subnet.text(behind), "");
                        }
                    }
                }
            }
        }
        targetsByPort.forEach((port, enabled) ->
                ports.translatedAddress(port).ifPresent(address -> publish(port, address, enabled, wanted)));
        proxied.forEach((backend, tasks) -> publishToProxy(backend, tasks, state.stock != null, wanted));
        standalone.forEach(route ->
                openBackend(route.backend(), route.open(state.ingress.vtep(), hosts, wanted.rules()), false, wanted));
        return wanted;
    }

    /** Compares the kernel with the last applied state; the host reconciler also repairs it. */
    void compare(NftablesComparison comparison) throws IOException {
        NetworkDiff differences = comparison.differences();
        kernel.lock();
        try {
            IngressState state = joined;
            if (state == null) {
                if (differences.inventory(host).link(LINK).isPresent()) {
                    differences.add(
                            NetworkDiff.Kind.INTERFACE,
                            WHERE,
                            "interface " + LINK + " is stale: this node is not part of a swarm",
                            "delete it: ip link delete " + LINK);
                }
                return;
            }
            IngressGateway stock = state.stock;
            if (stock != null) {
                // Repair the gateway first, because the route of the hairpin mark depends on it.
                differences.reconcile("ingress gateway", () -> stock.compare(comparison), stock::connect);
            }
            differences.reconcile("routing mesh", () -> compare(comparison, state), () -> rebuild(state));
            ReturnRuleGuard.reconcile(differences, host, state.ingress.bridge());
        } finally {
            kernel.unlock();
        }
    }

    private void compare(NftablesComparison comparison, IngressState state) throws IOException {
        NetworkDiff differences = comparison.differences();
        DesiredState wanted = state.applied;
        if (state.unknown) {
            differences.add(
                    NetworkDiff.Kind.CONFIGURATION,
                    WHERE,
                    "the last routing mesh update failed",
                    NetworkDiff.RESTART_ENGINE);
        }
        comparison.compare(WHERE, host, "ip " + TABLE, draft -> state.rules.write(draft, wanted.rules()));
        ipv6Ports.compare(comparison, WHERE);
        if (differences
                .inventory(host)
                .compareLink(differences, WHERE, LINK, addresses(state.ingress), NetworkDiff.RESTART_ENGINE)) {
            state.tunnel.compare(differences, WHERE, wanted.peers());
            differences.compareSysctl(host, WHERE, "ipv4/conf/" + LINK + "/route_localnet", "1");
            differences.compareSysctl(host, WHERE, "ipv4/conf/" + LINK + "/rp_filter", LOOSE_SOURCE_CHECK);
        }
        Set<Integer> marks = state.tunnel.marks(RULE_PRIORITY);
        Map<Integer, InetAddress> gateways = state.tunnel.gatewaysByTable();
        for (HostVxlanLink.MarkedRoute route : wanted.routes()) {
            String problem = route.mark() == HAIRPIN_MARK
                    ? "tasks cannot reach the published ports of tasks on this node"
                    : "no return route for connections through node " + Subnet.text(end(wanted, route));
            if (!marks.remove(route.mark())) {
                differences.add(
                        NetworkDiff.Kind.ROUTE,
                        WHERE,
                        problem + " (ip rule " + RULE_PRIORITY + ")",
                        NetworkDiff.RESTART_ENGINE);
            } else if (!route.gateway().equals(gateways.get(route.mark()))) {
                differences.add(
                        NetworkDiff.Kind.ROUTE,
                        WHERE,
                        problem + " (ip route table " + route.mark() + ")",
                        NetworkDiff.RESTART_ENGINE);
            }
        }
        for (int mark : marks) {
            differences.add(
                    NetworkDiff.Kind.ROUTE,
                    WHERE,
                    "stale routing rule (ip rule " + RULE_PRIORITY + ", mark 0x" + Integer.toHexString(mark) + ")",
                    NetworkDiff.RESTART_ENGINE);
        }
    }

    private static InetAddress end(DesiredState wanted, HostVxlanLink.MarkedRoute route) {
        return wanted.peers().stream()
                .filter(peer -> peer.address().equals(route.gateway()))
                .findFirst()
                .orElseThrow()
                .vtep();
    }

    /** Rewrites all kernel state of the mesh, regardless of its current condition. */
    private void rebuild(IngressState state) throws IOException {
        state.unknown = true;
        state.rules.invalidate();
        ipv6Ports.invalidate();
        HostVxlanLink before = state.tunnel;
        state.tunnel = openTunnel(state.ingress);
        before.close();
        state.tunnel.removeOthers(state.applied.peers());
        update();
    }

    /** Makes the tasks behind a port reachable, and returns the DNAT targets that get new connections. */
    private static List<String> route(
            Port port, int tunnelPort, List<Task> tasks, boolean hasGateway, DesiredState wanted) {
        NftablesTable.Content rules = wanted.rules();
        List<String> targets = new ArrayList<>();
        for (Task task : tasks) {
            InetAddress behind = meshAddress(task.address());
            InetAddress address;
            int number;
            switch (task.location()) {
                case Location.Local here -> {
                    address = here.address();
                    number = port.target();
                    rules.element(
                            "here",
                            Subnet.text(behind) + " . " + port.protocol() + " . " + tunnelPort,
                            Subnet.text(address) + " . " + number);
                    if (port.isForProxy()) {
                        rules.element("from-proxy", Subnet.text(behind) + " . " + tunnelPort, "");
                    }
                }
                case Location.SkepNode peer -> {
                    address = behind;
                    number = tunnelPort;
                }
                case Location.DockerNode stock -> {
                    if (!hasGateway || port.address() != null) {
                        continue;
                    }
                    address = IngressGateway.meshAddress(task.address());
                    // Linux translates the port inside the task, and Windows on the node that the client called.
                    number = stock.windows() ? port.target() : port.published();
                }
            }
            if (!(task.location() instanceof Location.Local)) {
                rules.element(
                        "targets",
                        Subnet.text(address) + " . " + port.protocol() + " . " + number,
                        Integer.toString(port.target()));
            }
            wanted.reached().add(address);
            if (task.enabled()) {
                wanted.enabled().add(address);
                targets.add(Subnet.text(address) + " . " + number);
            }
        }
        return targets;
    }

    /** @param address at which the port is translated; 0.0.0.0 for all */
    private static void publish(HostPort port, InetAddress address, List<String> targets, DesiredState wanted) {
        NftablesTable.Content rules = wanted.rules();
        boolean everywhere = address.isAnyLocalAddress();
        String key = (everywhere ? "" : Subnet.text(address) + " . ") + port.protocol() + " . " + port.number();
        // A TCP connection that misses NAT, as when the first task is added, would hang on the reserved socket.
        if (targets.isEmpty() || port.protocol().equals("tcp")) {
            rules.element(everywhere ? "closed" : "closed-bound", key, "");
        }
        if (targets.isEmpty()) {
            return;
        }
        String chain = port.protocol() + "-" + port.number() + (everywhere ? "" : "-" + Subnet.text(address));
        rules.chains().put(chain, MeshRules.roundRobin(port.protocol(), targets));
        if (everywhere) {
            rules.element("ports", key, "goto " + chain);
        } else if (address.isLoopbackAddress()) {
            rules.element("loopback", key, "goto " + chain);
        } else {
            rules.element("bound", key, "goto " + chain);
            rules.element("own", Subnet.text(address), "");
        }
        if (port.protocol().equals("udp")) {
            wanted.udpPorts().add(port);
        }
    }

    private void publishToProxy(
            ProxyBackend backend, Map<List<Port>, List<Task>> tasksByPorts, boolean hasGateway, DesiredState wanted) {
        Map<InetAddress, String> byTask = new LinkedHashMap<>();
        tasksByPorts.forEach((group, tasks) -> {
            int number = backend.targetPort();
            Optional<Port> announced = proxyPort(group, backend);
            Port port = announced.orElse(new Port("tcp", number, number));
            int tunnelPort = TunnelPorts.of(group).getOrDefault(port, number);
            for (Task task : tasks) {
                // A Docker Engine filters a task's ingress address only on Linux, and if the task has ingress ports.
                if (announced.isPresent()
                        || (task.location() instanceof Location.DockerNode docker
                                && (docker.windows() || group.isEmpty()))) {
                    route(port, tunnelPort, List.of(task), hasGateway, wanted)
                            .forEach(target -> byTask.put(task.address(), target));
                }
            }
        });
        boolean onDocker = tasksByPorts.values().stream()
                .flatMap(List::stream)
                .anyMatch(task -> task.enabled() && task.location() instanceof Location.DockerNode);
        openBackend(backend, byTask, onDocker, wanted);
    }

    /** @param byTask the DNAT targets */
    private void openBackend(
            ProxyBackend backend, Map<InetAddress, String> byTask, boolean onDocker, DesiredState wanted) {
        List<String> targets = List.copyOf(byTask.values());
        ProxyTargets known = proxyTargets.get(backend);
        wanted.proxied()
                .put(
                        backend,
                        known != null && known.addresses().equals(Set.copyOf(targets))
                                ? known
                                : new ProxyTargets(Set.copyOf(targets), onDocker, ++revision));
        String address = Subnet.text(backend.address());
        wanted.rules().element("closed-proxied", address, "");
        if (!targets.isEmpty()) {
            wanted.rules()
                    .chains()
                    .put(
                            "proxy-" + address,
                            backend.sticky() ? StickyRules.of(backend, byTask) : MeshRules.roundRobin("tcp", targets));
            wanted.rules().element("proxied", address, "goto proxy-" + address);
        }
    }

    /** Returns the port that a task announces for the proxy, or else a published one with the same target. */
    private static Optional<Port> proxyPort(List<Port> ports, ProxyBackend backend) {
        int target = backend.targetPort();
        if (ports.contains(Port.forProxy(target))) {
            return Optional.of(Port.forProxy(target));
        }
        return ports.stream()
                .filter(port -> port.isForProxy() && !backend.extraPort())
                .findFirst()
                .or(() -> ports.stream()
                        .filter(port -> port.protocol().equals("tcp") && port.target() == target)
                        .findFirst());
    }

    /**
     * Deletes the conntrack entries of tasks that are gone, and the unreplied ones of tasks that are about to stop. A
     * task that never got a SYN does not wait for its retransmission, which would then be refused.
     */
    private void deleteStaleConnections(Set<InetAddress> reached, Set<InetAddress> drained) throws IOException {
        List<Filter> stale = new ArrayList<>();
        without(targets, reached).forEach(target -> stale.add(new Filter(null, target)));
        drained.forEach(target -> stale.add(new Filter(null, target, Reason.DRAINING)));
        targets = reached;
        NatConnections.reset(host, stale);
    }

    /**
     * Deletes the unreplied conntrack entries of tasks that ended while no daemon ran. A client that reuses such an
     * entry's port would be sent to that task. Other entries stay, because gossip may yet report their task.
     */
    private void deleteInheritedConnections(Subnet gatewaySubnet) throws IOException {
        NatConnections.deleteUnreplied(
                host,
                target -> !targets.contains(target)
                        && (gatewaySubnet.contains(target)
                                || target.equals(meshAddress(target))
                                || target.equals(IngressGateway.meshAddress(target))));
    }

    /** Deletes unreplied conntrack entries for these tasks, so that retransmissions reach another task. */
    void deleteUnreplied(Set<InetAddress> tasks) {
        List<Filter> filters = new ArrayList<>();
        for (InetAddress task : tasks) {
            filters.add(new Filter(null, meshAddress(task), Reason.UNREACHABLE));
            filters.add(new Filter(null, IngressGateway.meshAddress(task), Reason.UNREACHABLE));
        }
        tryToDelete("unreachable tasks", () -> NatConnections.delete(host, filters));
    }

    private static void tryToDelete(String tasks, NetworkDiff.Step deletion) {
        try {
            deletion.run();
        } catch (IOException e) {
            LOG.warn("routing mesh: failed to delete conntrack entries for {}: {}", tasks, e.getMessage());
        }
    }

    /** Returns the address of a host in the tunnel. */
    static InetAddress hostAddress(InetAddress tunnelEnd) {
        return meshAddress(tunnelEnd, HOSTS);
    }

    private static InetAddress meshAddress(InetAddress ingress) {
        return meshAddress(ingress, BEHIND_TUNNEL);
    }

    /** Maps an address into one of the reserved /8 ranges that the mesh uses. */
    static InetAddress meshAddress(InetAddress address, int range) {
        int number = number(address);
        try {
            return InetAddress.getByAddress(
                    new byte[] {(byte) range, (byte) (number >> 16), (byte) (number >> 8), (byte) number});
        } catch (UnknownHostException e) {
            throw new IllegalArgumentException(e);
        }
    }

    /** Returns the MAC address of a host in the tunnel. */
    private static String macAddress(InetAddress tunnelEnd) {
        int number = number(tunnelEnd);
        return "02:5b:%02x:%02x:%02x:%02x"
                .formatted(number >>> 24, number >>> 16 & 0xff, number >>> 8 & 0xff, number & 0xff);
    }

    private static int mark(InetAddress tunnelEnd) {
        return MARK | (number(tunnelEnd) & ~MARK_MASK);
    }

    /** Returns an IPv4 address as an integer, or the hash of an IPv6 address. */
    private static int number(InetAddress tunnelEnd) {
        byte[] bytes = tunnelEnd.getAddress();
        if (bytes.length == 16) {
            return Arrays.hashCode(bytes);
        }
        return (bytes[0] & 0xff) << 24 | (bytes[1] & 0xff) << 16 | (bytes[2] & 0xff) << 8 | (bytes[3] & 0xff);
    }
}
