package io.skep.network.service;

import io.skep.common.NodeConditions;
import io.skep.network.kernel.Differences;
import io.skep.network.kernel.FilterComparison;
import io.skep.network.kernel.HostTunnel;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortReservations;
import io.skep.network.kernel.Subnet;
import io.skep.network.kernel.Tunnels;
import io.skep.network.service.Connections.Translated;
import io.skep.network.service.ServiceNetwork.Ingress;
import io.skep.network.service.ServiceNetwork.Place;
import io.skep.network.service.ServiceNetwork.Port;
import io.skep.network.service.ServiceNetwork.Task;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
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
 * <p>Thread-safe. Changes are batched and applied on the executor.
 */
final class RoutingMesh {
    private static final Logger LOG = LoggerFactory.getLogger(RoutingMesh.class);

    static final String LINK = "skep-mesh";
    private static final String TABLE = "skep_mesh";
    private static final String WHERE = "ingress ports";

    /** No network of a swarm has this one: managers count up from 4096. */
    private static final int IDENTIFIER = 0xfffffe;

    private static final int MTU = 1450;
    private static final int MTU_ENCRYPTED = 1424;
    private static final int BIND_RETRY_SECONDS = 1;
    private static final int BEHIND_TUNNEL = 250;

    /** The other hosts themselves, as the last three bytes of their addresses tell them apart. */
    private static final int HOSTS = 252;

    /** The first bits of all marks of the mesh; the others tell the host. */
    private static final int MARK = 0x50000000;

    private static final int MARK_MASK = 0xf0000000;

    /** Marks packets for the detour of {@link StockTasks}. No host has it: its address would be x.0.0.0. */
    static final int HAIRPIN_MARK = MARK;

    /** Replies from the tunnel and the balancer have sources that this host routes elsewhere. */
    static final String LOOSE_SOURCE_CHECK = "2";

    private static final int ZONE_MAX = 0xffff;

    /** Where the rules are by which answers go back to the host that a connection came from. */
    private static final int ROUTES = 5170;

    private record Published(String name, List<Port> ports, List<Task> tasks) {}

    /** The state of the mesh while this node is on the ingress network. */
    private static final class Joined {
        final Ingress ingress;
        final FilterTable rules;
        final @Nullable StockTasks stock;

        /** Of the gateway bridge. */
        final Subnet subnet;

        HostTunnel tunnel;

        /** What the kernel was given last. */
        Wanted applied = new Wanted();

        /** Whether the kernel may lack anything, as after a start or a repair. */
        boolean unknown = true;

        Joined(Ingress ingress, Subnet subnet, HostTunnel tunnel, FilterTable rules, @Nullable StockTasks stock) {
            this.ingress = ingress;
            this.subnet = subnet;
            this.tunnel = tunnel;
            this.rules = rules;
            this.stock = stock;
        }
    }

    private final NetworkNamespace host;
    private final Executor executor;
    private final AtomicBoolean waiting = new AtomicBoolean();

    /** What was told; held for a moment only. */
    private final Object told = new Object();

    private final Map<String, Published> services = new TreeMap<>();
    private Map<InetAddress, InetAddress> peers = Map.of();

    /** Held by who changes what is in the kernel. */
    private final ReentrantLock kernel = new ReentrantLock();

    private @Nullable Joined joined;
    private final MeshPorts ports;
    private boolean retriesPorts;
    private Set<InetAddress> targets = Set.of();

    RoutingMesh(NetworkNamespace host, PortReservations reservations, NodeConditions conditions, Executor executor) {
        this.host = host;
        this.ports = new MeshPorts(host, reservations, conditions);
        this.executor = executor;
    }

    void publish(String service, String name, List<Port> ports, Collection<Task> tasks) {
        Published now = new Published(name, List.copyOf(ports), List.copyOf(tasks));
        synchronized (told) {
            if (now.equals(services.put(service, now))) {
                return;
            }
        }
        change();
    }

    void unpublish(String service) {
        synchronized (told) {
            if (services.remove(service) == null) {
                return;
            }
        }
        change();
    }

    void peers(Map<InetAddress, InetAddress> advertised) {
        synchronized (told) {
            if (peers.equals(advertised)) {
                return;
            }
            peers = Map.copyOf(advertised);
        }
        change();
    }

    private void change() {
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
            Joined before = joined;
            if (before != null && before.ingress.equals(ingress)) {
                return;
            }
            Subnet subnet = subnet(ingress.bridge());
            NetworkNamespace balancer = ingress.balancer();
            StockTasks stock = balancer == null
                    ? null
                    : new StockTasks(host, balancer, ingress.address().network(), subnet);
            if (stock != null) {
                stock.connect();
            }
            FilterTable rules = new FilterTable(host, "ip " + TABLE, MeshRules.text(ingress, subnet));
            joined = new Joined(ingress, subnet, openTunnel(ingress), rules, stock);
            if (before != null) {
                before.tunnel.close();
            }
            update();
        } finally {
            kernel.unlock();
        }
    }

    private HostTunnel openTunnel(Ingress ingress) throws IOException {
        InetAddress end = ingress.tunnelEnd();
        List<Subnet> addresses = addresses(ingress);
        return HostTunnel.open(
                host,
                LINK,
                new HostTunnel.Kind(
                        IDENTIFIER,
                        ingress.tunnelPort(),
                        hardware(end),
                        addresses.getFirst(),
                        ingress.encrypted() ? MTU_ENCRYPTED : MTU,
                        end.getAddress().length == 16),
                addresses,
                ingress.encrypted());
    }

    /** This host's addresses in the tunnel: one among those of tasks, one among those of hosts. */
    private static List<Subnet> addresses(Ingress ingress) {
        return List.of(
                new Subnet(
                        behind(ingress.address().address()), ingress.address().length()),
                new Subnet(hostAddress(ingress.tunnelEnd()), Byte.SIZE));
    }

    void leave() throws IOException {
        kernel.lock();
        try {
            Joined there = joined;
            if (there != null) {
                there.rules.remove();
                for (int mark : there.tunnel.marks(ROUTES)) {
                    there.tunnel.stopMarked(mark, ROUTES);
                }
                there.tunnel.delete();
                if (there.stock != null) {
                    there.stock.disconnect();
                }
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
            Joined there = joined;
            joined = null;
            if (there != null) {
                there.tunnel.close();
            }
            ports.reserve(Map.of());
            targets = Set.of();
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
            Joined there = joined;
            if (there == null) {
                return;
            }
            Wanted all = wanted(there);
            Set<Tunnels.Peer> known = there.tunnel.peers();
            for (Tunnels.Peer each : all.peers()) {
                if (there.unknown || !known.contains(each)) {
                    there.tunnel.putHost(each.hardware(), each.end());
                    there.tunnel.put(each.address(), each.hardware());
                }
            }
            Set<Integer> marks = there.tunnel.marks(ROUTES);
            for (HostTunnel.MarkedRoute route : all.routes()) {
                if (!marks.remove(route.mark()) || there.unknown) {
                    there.tunnel.routeMarked(route, there.ingress.bridge(), ROUTES);
                }
            }
            there.rules.apply(all.rules());
            Wanted before = there.unknown ? new Wanted() : there.applied;
            Set<InetAddress> drained = without(there.applied.enabled(), all.enabled());
            there.applied = all;
            there.unknown = false;
            ports.listen();
            for (int mark : marks) {
                there.tunnel.stopMarked(mark, ROUTES);
            }
            Set<InetAddress> addresses = new HashSet<>();
            Set<String> hardware = new HashSet<>();
            for (Tunnels.Peer each : all.peers()) {
                addresses.add(each.address());
                hardware.add(each.hardware());
            }
            for (Tunnels.Peer each : known) {
                if (!addresses.contains(each.address())) {
                    there.tunnel.remove(each.address());
                }
                if (!hardware.contains(each.hardware())) {
                    there.tunnel.removeHost(each.hardware(), each.end());
                }
            }
            endStale(all.reached(), drained);
            UdpFlows.adopt(host, without(all.udpPorts(), before.udpPorts()));
        } finally {
            kernel.unlock();
        }
    }

    private static <T> Set<T> without(Set<T> some, Set<T> others) {
        Set<T> rest = new HashSet<>(some);
        rest.removeAll(others);
        return rest;
    }

    /** The kernel sends no notification when a port is freed, so conflicts are polled while there are any. */
    private void retryPortsLater() {
        if (ports.hasConflicts() && !retriesPorts) {
            retriesPorts = true;
            CompletableFuture.delayedExecutor(BIND_RETRY_SECONDS, TimeUnit.SECONDS, executor)
                    .execute(this::retryPorts);
        }
    }

    private void retryPorts() {
        kernel.lock();
        try {
            retriesPorts = false;
            if (ports.isConflictResolved()) {
                change();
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
     */
    private record Wanted(
            List<HostTunnel.MarkedRoute> routes,
            FilterTable.Content rules,
            Set<Tunnels.Peer> peers,
            Set<InetAddress> reached,
            Set<InetAddress> enabled,
            Set<Integer> udpPorts) {
        Wanted() {
            this(
                    new ArrayList<>(),
                    new FilterTable.Content(),
                    new HashSet<>(),
                    new HashSet<>(),
                    new HashSet<>(),
                    new HashSet<>());
        }
    }

    /** Binds and releases host ports, and returns what follows for the kernel. */
    private Wanted wanted(Joined there) throws IOException {
        List<Published> all;
        Map<InetAddress, InetAddress> hosts;
        synchronized (told) {
            all = List.copyOf(services.values());
            hosts = peers;
        }
        Map<Port, String> names = new HashMap<>();
        all.forEach(service -> service.ports().forEach(port -> names.put(port, service.name())));
        ports.reserve(names);
        retryPortsLater();
        Wanted wanted = new Wanted();
        if (there.stock != null) {
            wanted.routes().add(new HostTunnel.MarkedRoute(HAIRPIN_MARK, StockTasks.LINK, StockTasks.BALANCER));
        }
        for (InetAddress peer : hosts.keySet()) {
            wanted.rules().element("hosts", hardware(peer), "0x" + Integer.toHexString(mark(peer)));
            wanted.rules().element("zones", hardware(peer), Integer.toString(number(peer) & ZONE_MAX));
            wanted.peers().add(new Tunnels.Peer(hostAddress(peer), hardware(peer), peer));
            wanted.routes().add(new HostTunnel.MarkedRoute(mark(peer), LINK, hostAddress(peer)));
        }
        for (Published service : all) {
            for (Port port : service.ports()) {
                publish(port, service.tasks(), there.stock != null, wanted);
            }
            for (Task task : service.tasks()) {
                if (task.place() instanceof Place.Peer(InetAddress end)) {
                    InetAddress behind = behind(task.address());
                    wanted.peers().add(new Tunnels.Peer(behind, hardware(end), end));
                    for (InetAddress own : List.of(end, hosts.getOrDefault(end, end))) {
                        if (own.getAddress().length == 4) {
                            wanted.rules().element("returning", Subnet.text(own) + " . " + Subnet.text(behind), "");
                        }
                    }
                }
            }
        }
        return wanted;
    }

    /** Compares the kernel with what it was given last; the host reconciler also repairs it. */
    void compare(FilterComparison comparison) throws IOException {
        Differences differences = comparison.differences();
        kernel.lock();
        try {
            Joined there = joined;
            if (there == null) {
                if (differences.inventory(host).link(LINK).isPresent()) {
                    differences.add(
                            WHERE,
                            "interface " + LINK + " is stale: this node is not part of a swarm",
                            "delete it: ip link delete " + LINK);
                }
                return;
            }
            StockTasks stock = there.stock;
            if (stock != null) {
                // First: the route of the hairpin mark depends on it.
                differences.reconcile("ingress gateway", () -> stock.compare(comparison), stock::connect);
            }
            differences.reconcile("routing mesh", () -> compare(comparison, there), () -> rebuild(there));
        } finally {
            kernel.unlock();
        }
    }

    private void compare(FilterComparison comparison, Joined there) throws IOException {
        Differences differences = comparison.differences();
        Wanted wanted = there.applied;
        if (there.unknown) {
            differences.add(WHERE, "the last routing mesh update failed", Differences.RESTART_ENGINE);
        }
        comparison.compare(
                WHERE,
                host,
                "ip " + TABLE,
                draft -> new FilterTable(draft, "ip " + TABLE, MeshRules.text(there.ingress, there.subnet))
                        .apply(wanted.rules()));
        if (differences
                .inventory(host)
                .compareLink(differences, WHERE, LINK, addresses(there.ingress), Differences.RESTART_ENGINE)) {
            there.tunnel.compare(differences, WHERE, wanted.peers());
            differences.compareSysctl(host, WHERE, "ipv4/conf/" + LINK + "/route_localnet", "1");
            differences.compareSysctl(host, WHERE, "ipv4/conf/" + LINK + "/rp_filter", LOOSE_SOURCE_CHECK);
        }
        Set<Integer> marks = there.tunnel.marks(ROUTES);
        Map<Integer, InetAddress> gateways = there.tunnel.gatewaysByTable();
        for (HostTunnel.MarkedRoute route : wanted.routes()) {
            String problem = route.mark() == HAIRPIN_MARK
                    ? "tasks cannot reach the published ports of tasks on this node"
                    : "no return route for connections through node " + Subnet.text(end(wanted, route));
            if (!marks.remove(route.mark())) {
                differences.add(WHERE, problem + " (ip rule " + ROUTES + ")", Differences.RESTART_ENGINE);
            } else if (!route.gateway().equals(gateways.get(route.mark()))) {
                differences.add(WHERE, problem + " (ip route table " + route.mark() + ")", Differences.RESTART_ENGINE);
            }
        }
        for (int mark : marks) {
            differences.add(
                    WHERE,
                    "stale routing rule (ip rule " + ROUTES + ", mark 0x" + Integer.toHexString(mark) + ")",
                    Differences.RESTART_ENGINE);
        }
    }

    private static InetAddress end(Wanted wanted, HostTunnel.MarkedRoute route) {
        return wanted.peers().stream()
                .filter(peer -> peer.address().equals(route.gateway()))
                .findFirst()
                .orElseThrow()
                .end();
    }

    /** Writes everything again, whatever is left of it. */
    private void rebuild(Joined there) throws IOException {
        there.unknown = true;
        there.rules.invalidate();
        HostTunnel before = there.tunnel;
        there.tunnel = openTunnel(there.ingress);
        before.close();
        there.tunnel.removeOthers(there.applied.peers());
        update();
    }

    private void publish(Port port, List<Task> tasks, boolean stockIsReached, Wanted wanted) {
        FilterTable.Content rules = wanted.rules();
        List<String> targets = new ArrayList<>();
        for (Task task : tasks) {
            InetAddress behind = behind(task.address());
            InetAddress address;
            int number;
            switch (task.place()) {
                case Place.Here here -> {
                    address = here.address();
                    number = port.target();
                    rules.element(
                            "here",
                            Subnet.text(behind) + " . " + port.protocol() + " . " + port.published(),
                            Subnet.text(address) + " . " + number);
                }
                case Place.Peer peer -> {
                    address = behind;
                    number = port.published();
                }
                case Place.Stock stock -> {
                    if (!stockIsReached) {
                        continue;
                    }
                    address = StockTasks.behind(task.address());
                    number = port.published();
                }
            }
            wanted.reached().add(address);
            if (task.enabled()) {
                wanted.enabled().add(address);
                targets.add(targets.size() + " : " + Subnet.text(address) + " . " + number);
            }
        }
        if (!ports.holds(port)) {
            return;
        }
        String key = port.protocol() + " . " + port.published();
        if (targets.isEmpty()) {
            rules.element("closed", key, "");
        } else {
            String chain = port.protocol() + "-" + port.published();
            rules.chains()
                    .put(
                            chain,
                            "meta l4proto " + port.protocol() + " dnat ip addr . port to numgen inc mod "
                                    + targets.size() + " map { " + String.join(", ", targets) + " }");
            rules.element("ports", key, "goto " + chain);
            if (port.protocol().equals("udp")) {
                wanted.udpPorts().add(port.published());
            }
        }
    }

    /**
     * Deletes the conntrack entries of tasks that are gone, and the unreplied ones of tasks that are about to stop. A
     * task that never got a SYN does not wait for its retransmission, which would then be refused.
     */
    private void endStale(Set<InetAddress> reached, Set<InetAddress> drained) throws IOException {
        List<Translated> stale = new ArrayList<>();
        without(targets, reached).forEach(target -> stale.add(new Translated(null, target)));
        drained.forEach(target -> stale.add(new Translated(null, target, true)));
        targets = reached;
        end(stale);
    }

    private void end(List<Translated> kinds) throws IOException {
        if (!kinds.isEmpty()) {
            host.run(() -> {
                try (NetfilterSocket socket = NetfilterSocket.open()) {
                    Connections.end(socket, kinds);
                }
                return true;
            });
        }
    }

    /** Deletes unreplied conntrack entries for these tasks, so that retransmissions reach another task. */
    void endUnanswered(Set<InetAddress> tasks) {
        List<Translated> kinds = new ArrayList<>();
        for (InetAddress task : tasks) {
            kinds.add(new Translated(null, behind(task), true));
            kinds.add(new Translated(null, StockTasks.behind(task), true));
        }
        try {
            end(kinds);
        } catch (IOException e) {
            LOG.warn("routing mesh: failed to delete conntrack entries for unreachable tasks: {}", e.getMessage());
        }
    }

    /** Returns the address of a host in the tunnel. */
    static InetAddress hostAddress(InetAddress tunnelEnd) {
        return behind(tunnelEnd, HOSTS);
    }

    private static InetAddress behind(InetAddress ingress) {
        return behind(ingress, BEHIND_TUNNEL);
    }

    /** Maps an address into one of the reserved /8 ranges that the mesh uses. */
    static InetAddress behind(InetAddress address, int range) {
        int number = number(address);
        try {
            return InetAddress.getByAddress(
                    new byte[] {(byte) range, (byte) (number >> 16), (byte) (number >> 8), (byte) number});
        } catch (UnknownHostException e) {
            throw new IllegalArgumentException(e);
        }
    }

    /** Returns the MAC address of a host in the tunnel. */
    private static String hardware(InetAddress tunnelEnd) {
        int number = number(tunnelEnd);
        return "02:5b:%02x:%02x:%02x:%02x"
                .formatted(number >>> 24, number >>> 16 & 0xff, number >>> 8 & 0xff, number & 0xff);
    }

    private static int mark(InetAddress tunnelEnd) {
        return MARK | (number(tunnelEnd) & ~MARK_MASK);
    }

    /** Returns an IPv4 address, or something of an IPv6 one that differs as well. */
    private static int number(InetAddress tunnelEnd) {
        byte[] bytes = tunnelEnd.getAddress();
        if (bytes.length == 16) {
            return Arrays.hashCode(bytes);
        }
        return (bytes[0] & 0xff) << 24 | (bytes[1] & 0xff) << 16 | (bytes[2] & 0xff) << 8 | (bytes[3] & 0xff);
    }
}
