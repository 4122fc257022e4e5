package io.skep.network.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.network.Subnet;
import io.skep.network.kernel.Firewall;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.kernel.PortReservations;
import io.skep.network.service.ServiceNetwork.Ingress;
import io.skep.network.service.ServiceNetwork.Location;
import io.skep.network.service.ServiceNetwork.Port;
import io.skep.network.service.ServiceNetwork.Task;
import io.skep.network.service.TestNamespaces.Connection;
import java.io.IOException;
import java.net.ConnectException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests ingress ports against the real kernel: two hosts and a client on a LAN that overlaps the ingress subnet, and
 * one task on each host, both with the same gateway bridge address.
 */
@Timeout(60)
@Tag("privileged")
final class RoutingMeshTest {
    private static final List<Port> PORTS = List.of(new Port("tcp", 8080, 80), new Port("udp", 8080, 80));

    @TempDir
    private Path directory;

    private final NodeConditions conditions = new NodeConditions(InstantSource.system());
    private TestNamespaces machines;
    private RoutingMesh a;
    private RoutingMesh b;

    @BeforeEach
    void createNamespaces() throws IOException {
        machines = new TestNamespaces(directory);
        machines.bridge("switch", "br0");
        machines.plug("client", "eth0", "10.0.0.100/24", "switch", "br0");
        a = host("a", 1);
        b = host("b", 2);
    }

    private RoutingMesh host(String name, int number) throws IOException {
        machines.plug(name, "eth0", "10.0.0." + number + "/24", "switch", "br0");
        machines.run(name, "sysctl -w net.ipv4.ip_forward=1 net.ipv4.conf.all.rp_filter=1");
        machines.bridge(name, "gateway", "172.18.0.1/16");
        machines.run(name, "sysctl -w net.ipv4.conf.gateway.route_localnet=1");
        String task = "task-" + name;
        machines.plug(task, "eth1", "172.18.0.3/16", name, "gateway");
        machines.run(task, "ip route add default via 172.18.0.1");
        machines.serve(task, 80);
        RoutingMesh mesh = mesh(name);
        join(mesh, number);
        return mesh;
    }

    private RoutingMesh mesh(String host) throws IOException {
        return new RoutingMesh(machines.get(host), new PortReservations(machines.get(host)), conditions, Runnable::run);
    }

    private static Map<InetAddress, InetAddress> peers(InetAddress... ends) {
        return Stream.of(ends).collect(Collectors.toMap(end -> end, end -> end));
    }

    /** Gives host a its namespace in the ingress network, as real nodes have one. */
    private void addBalancer() throws IOException {
        machines.bridge("overlay", "br0");
        machines.plug("balancer", "eth0", "10.0.0.201/24", "overlay", "br0");
        a.join(new Ingress(
                Subnet.parse("10.0.0.201/24"),
                InetAddress.ofLiteral("10.0.0.1"),
                4789,
                "gateway",
                machines.get("balancer")));
    }

    private static void join(RoutingMesh mesh, int number) throws IOException {
        mesh.peers(peers(InetAddress.ofLiteral("10.0.0." + (3 - number))));
        mesh.join(new Ingress(
                Subnet.parse("10.0.0.20" + number + "/24"),
                InetAddress.ofLiteral("10.0.0." + number),
                4789,
                "gateway",
                null));
    }

    @AfterEach
    void tearDown() throws Exception {
        a.close();
        b.close();
        machines.close();
    }

    private static Task here(int host, boolean enabled) {
        return new Task(
                InetAddress.ofLiteral("10.0.0.10" + host),
                enabled,
                new Location.Local(InetAddress.ofLiteral("172.18.0.3")));
    }

    private static Task at(int host, boolean enabled) {
        return new Task(
                InetAddress.ofLiteral("10.0.0.10" + host),
                enabled,
                new Location.SkepNode(InetAddress.ofLiteral("10.0.0." + host)));
    }

    private void udp(String from, String to, String answer) throws IOException {
        try (DatagramSocket socket = machines.datagrams(from)) {
            assertThat(TestNamespaces.request(socket, to, 8080)).isEqualTo(answer);
        }
    }

    @Test
    void remoteTaskSeesClientAddress() throws IOException {
        a.publish("s1", "web", Map.of(PORTS, List.of(at(2, true))));
        b.publish("s1", "web", Map.of(PORTS, List.of(here(2, true))));
        for (String host : List.of("10.0.0.1", "10.0.0.2")) {
            assertThat(machines.request("client", host, 8080)).isEqualTo("task-b 10.0.0.100");
            udp("client", host, "task-b 10.0.0.100");
        }
        // The host itself, and a container of it that has the same address as the task.
        assertThat(machines.request("a", "10.0.0.1", 8080)).isEqualTo("task-b 10.0.0.1");
        assertThat(machines.request("a", "127.0.0.1", 8080)).isEqualTo("task-b 10.0.0.1");
        udp("a", "127.0.0.1", "task-b 10.0.0.1");
        assertThat(machines.request("task-a", "10.0.0.1", 8080)).startsWith("task-b ");
        udp("task-a", "10.0.0.1", "task-b 250.0.0.201");
        try (Connection connection = machines.connect("client", "10.0.0.1", 8080)) {
            String much = "x".repeat(300_000);
            assertThat(connection.exchange(much)).isEqualTo(much);
        }
    }

    /** Gives both hosts' proxies a backend for the task on host b, and returns it. */
    private ProxyBackend proxyToB(int port) throws IOException {
        ProxyBackend backend = new ProxyBackend(3, port);
        publishFromB(Port.forProxy(port), new Port("tcp", 8080, port));
        a.setProxyBackends(Map.of("s1", backend));
        b.setProxyBackends(Map.of("s1", backend));
        return backend;
    }

    @Test
    void theProxyHasOneAddressWhereverTheTaskRuns() throws IOException {
        b.join(new Ingress(Subnet.parse("10.9.0.202/24"), InetAddress.ofLiteral("10.0.0.2"), 4789, "gateway", null));
        a.join(new Ingress(Subnet.parse("10.9.0.201/24"), InetAddress.ofLiteral("10.0.0.1"), 4789, "gateway", null));
        InetAddress task = InetAddress.ofLiteral("10.9.0.102");
        List<Port> ports = List.of(Port.forProxy(80), new Port("tcp", 8080, 80));
        a.publish(
                "s1",
                "web",
                Map.of(ports, List.of(new Task(task, true, at(2, true).location()))));
        b.publish(
                "s1",
                "web",
                Map.of(ports, List.of(new Task(task, true, here(2, true).location()))));
        ProxyBackend backend = new ProxyBackend(3, 80);
        a.setProxyBackends(Map.of("s1", backend));
        b.setProxyBackends(Map.of("s1", backend));

        for (String proxy : List.of("a", "b")) {
            assertThat(machines.request(proxy, Subnet.text(backend.address()), 443))
                    .isEqualTo("task-b 10.9.0.1");
        }
        assertThat(machines.request("client", "10.0.0.1", 8080)).isEqualTo("task-b 10.0.0.100");
        assertThat(differences()).isEmpty();

        // A task's node of an earlier release keeps the source, which is no LAN address either.
        machines.run("b", "nft flush set ip skep_mesh from-proxy");
        assertThat(machines.request("a", Subnet.text(backend.address()), 443)).isEqualTo("task-b 250.9.0.201");
    }

    private BackendProbe.Result probe(String host, ProxyBackend backend) throws IOException {
        return machines.get(host).run(() -> BackendProbe.probe(backend, 443));
    }

    @Test
    void aProbeNeverReachesTheApplication() throws IOException {
        ProxyBackend backend = proxyToB(81);
        long revision = Objects.requireNonNull(a.proxyTargets().get(backend)).revision();
        assertThat(probe("a", backend)).isEqualTo(BackendProbe.Result.REFUSED);

        try (ServerSocket application = machines.get("task-b").run(() -> new ServerSocket(81))) {
            assertThat(probe("a", backend)).isEqualTo(BackendProbe.Result.OPEN);
            assertThat(probe("b", backend)).isEqualTo(BackendProbe.Result.OPEN);
            try (Socket _ = machines.get("client").run(() -> new Socket("10.0.0.1", 8080));
                    Socket first = application.accept()) {
                assertThat(first.getInetAddress().getHostAddress()).isEqualTo("10.0.0.100");
            }
            assertThat(machines.run("task-b", "ss -Htn state syn-recv")).isEmpty();
        }

        a.unpublish("s1");
        assertThat(Objects.requireNonNull(a.proxyTargets().get(backend)).addresses())
                .isEmpty();
        proxyToB(81);
        assertThat(Objects.requireNonNull(a.proxyTargets().get(backend)).revision())
                .isNotEqualTo(revision);
    }

    private Socket clientAtOnePort() throws IOException {
        return machines.get("client").run(() -> {
            Socket socket = new Socket();
            socket.setReuseAddress(true);
            socket.setSoTimeout(5_000);
            socket.bind(new InetSocketAddress(5000));
            return socket;
        });
    }

    @Test
    void aClientMayUseOnePortTowardsTwoNodes() throws IOException {
        RoutingMesh c = host("c", 3);
        InetAddress nodeA = InetAddress.ofLiteral("10.0.0.1");
        InetAddress nodeC = InetAddress.ofLiteral("10.0.0.3");
        b.peers(peers(nodeA, nodeC));
        c.peers(peers(nodeA, InetAddress.ofLiteral("10.0.0.2")));
        a.publish("s1", "web", Map.of(PORTS, List.of(at(2, true))));
        b.publish("s1", "web", Map.of(PORTS, List.of(here(2, true))));
        c.publish("s1", "web", Map.of(PORTS, List.of(at(2, true))));
        try (Socket one = clientAtOnePort();
                Socket other = clientAtOnePort()) {
            one.connect(new InetSocketAddress(nodeA, 8080), 5_000);
            other.connect(new InetSocketAddress(nodeC, 8080), 5_000);
            for (Socket each : List.of(one, other)) {
                assertThat(new String(each.getInputStream().readNBytes(17), StandardCharsets.UTF_8))
                        .isEqualTo("task-b 10.0.0.100");
            }
        }
        c.leave();
    }

    @Test
    void earlyConnectionSucceedsOnceTaskIsRoutable() throws Exception {
        a.publish("s1", "web", Map.of(PORTS, List.of(at(2, true))));
        try (Socket socket = clientAtOnePort()) {
            FutureTask<String> answer = new FutureTask<>(() -> {
                socket.connect(new InetSocketAddress(InetAddress.ofLiteral("10.0.0.1"), 8080), 5_000);
                return new String(socket.getInputStream().readNBytes(17), StandardCharsets.UTF_8);
            });
            Thread.ofPlatform().start(answer);
            while (!machines.run("a", "cat /proc/net/nf_conntrack").contains("SYN_SENT")) {
                assertThat(answer.isDone()).isFalse();
            }
            b.publish("s1", "web", Map.of(PORTS, List.of(here(2, true))));
            assertThat(answer.get()).isEqualTo("task-b 10.0.0.100");
        }
    }

    @Test
    void relaysIpv6Clients() throws IOException {
        machines.run("a", "ip address add fd00::1/64 dev eth0 nodad");
        machines.run("a", "ip address add fd00::2/64 dev eth0 nodad");
        machines.run("client", "ip address add fd00::100/64 dev eth0 nodad");
        a.publish("s1", "web", Map.of(PORTS, List.of(at(2, true))));
        b.publish("s1", "web", Map.of(PORTS, List.of(here(2, true))));
        assertThat(machines.request("client", "fd00::1", 8080)).isEqualTo("task-b 10.0.0.1");
        assertThat(machines.request("a", "::1", 8080)).isEqualTo("task-b 10.0.0.1");
        // A client that half-closes the connection immediately, without sending data.
        assertThat(machines.run("a", "busybox nc -w 5 ::1 8080")).isEqualTo("task-b 10.0.0.1\n");
        Path much = Files.writeString(
                directory.resolve("much"), "head -c 3000000 /dev/zero | tr '\\0' x | busybox nc -w 5 ::1 8080 | wc -c");
        assertThat(machines.run("a", "sh " + much)).isEqualTo("3000017\n");
        udp("client", "fd00::1", "task-b 10.0.0.1");
        udp("client", "fd00::2", "task-b 10.0.0.1");
        udp("a", "::1", "task-b 10.0.0.1");
    }

    @Test
    void aTaskWithARoutedIpv6AddressSeesItsIpv6Clients() throws IOException {
        machines.run("a", "ip address add fd00::1/64 dev eth0 nodad");
        machines.run("client", "ip address add fd00::100/64 dev eth0 nodad");
        machines.run("a", "sysctl -w net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0");
        machines.bridge("a", "six", "fd00:6::1/64");
        machines.run("task-a", "sysctl -w net.ipv6.conf.default.accept_dad=0");
        machines.plug("task-a", "eth2", "fd00:6::3/64", "a", "six");
        machines.run("task-a", "ip route add default via fd00:6::1");
        Location routed = new Location.Local(InetAddress.ofLiteral("172.18.0.3"), InetAddress.ofLiteral("fd00:6::3"));
        List<Task> tasks = List.of(
                new Task(InetAddress.ofLiteral("10.0.0.101"), true, routed),
                new Task(InetAddress.ofLiteral("10.0.0.103"), true, routed));
        a.publish("s1", "web", Map.of(PORTS, tasks));
        String seen = "task-a " + InetAddress.ofLiteral("fd00::100").getHostAddress();
        assertThat(machines.request("client", "fd00::1", 8080)).isEqualTo(seen);
        assertThat(machines.request("client", "fd00::1", 8080)).isEqualTo(seen);
        udp("client", "fd00::1", seen);
        assertThat(machines.request("client", "10.0.0.1", 8080)).isEqualTo("task-a 10.0.0.100");
        assertThat(differences()).isEmpty();

        machines.run("a", "nft delete table inet skep_mesh_ipv6");
        assertThat(differences()).hasSize(1);

        a.publish("s1", "web", Map.of(List.of(bound("tcp", "127.0.0.1", 80), bound("tcp", "::1", 80)), tasks));
        assertRefused("client", "fd00::1");
        assertThat(machines.run("a", "nft list tables")).doesNotContain("ipv6");
    }

    @Test
    void dockerUserSeesARemoteTaskLikeALocalOne() throws IOException {
        ProxyBackend backend = proxyToB(80);
        publishFromB(Port.forProxy(80), PORTS.getFirst(), PORTS.getLast());
        for (String host : List.of("a", "b")) {
            new Firewall(
                            machines.get(host),
                            "engine",
                            () -> new Firewall.Rules(List.of(), List.of(), List.of("gateway", RoutingMesh.LINK)))
                    .apply();
        }
        // As ufw-docker does it: only private sources may open connections to private addresses.
        String trusted = "iptables -A DOCKER-USER -s 172.16.0.0/12 -j RETURN";
        String closed = "iptables -A DOCKER-USER -d 172.16.0.0/12 -j DROP";
        machines.run("a", trusted);
        machines.run("a", closed);
        assertThat(machines.isDropped("client", "10.0.0.1", 8080)).isTrue();

        machines.run("a", "iptables -I DOCKER-USER -p tcp --dport 80 -j ACCEPT");
        machines.run("a", "iptables -I DOCKER-USER -p udp --dport 80 -j ACCEPT");
        assertThat(machines.request("client", "10.0.0.1", 8080)).isEqualTo("task-b 10.0.0.100");
        udp("client", "10.0.0.1", "task-b 10.0.0.100");
        // A sender may omit the checksum of UDP.
        machines.nft(
                "client",
                "table ip t { chain c { type filter hook output priority 0; udp dport 8080 @th,48,16 set 0; }; }");
        udp("client", "10.0.0.1", "task-b 10.0.0.100");

        machines.run(
                "a",
                "iptables -I DOCKER-USER -p tcp -m conntrack --ctorigdstport 8080 -j REJECT --reject-with tcp-reset");
        assertRefused("client", "10.0.0.1");
        machines.run("a", "iptables -F DOCKER-USER");

        machines.run("b", trusted);
        machines.run("b", closed);
        assertThat(machines.isDropped("client", "10.0.0.1", 8080)).isTrue();
        assertThat(machines.request("a", Subnet.text(backend.address()), 443)).startsWith("task-b ");
    }

    private static Port bound(String protocol, String address, int target) {
        return new Port(protocol, 8080, target, InetAddress.ofLiteral(address));
    }

    /** Publishes the ports of the task on host b. */
    private void publishFromB(Port... ports) {
        a.publish("s1", "web", Map.of(List.of(ports), List.of(at(2, true))));
        b.publish("s1", "web", Map.of(List.of(ports), List.of(here(2, true))));
    }

    private void assertRefused(String from, String address) {
        assertThatThrownBy(() -> machines.request(from, address, 8080)).isInstanceOf(ConnectException.class);
    }

    /** Lets the client send to 127.0.0.1 through a host, as any machine on a LAN can. */
    private void routeLoopbackOfClient(String gateway) throws IOException {
        machines.run("client", "sysctl -w net.ipv4.conf.eth0.route_localnet=1");
        machines.run("client", "ip address delete 127.0.0.1/8 dev lo");
        machines.run("client", "ip route replace 127.0.0.1/32 via " + gateway);
    }

    @Test
    void aLoopbackPortIsOnEachHostAndNowhereElse() throws IOException {
        publishFromB(bound("tcp", "127.0.0.1", 80), bound("udp", "127.0.0.1", 80));
        for (String host : List.of("a", "b")) {
            assertThat(machines.request(host, "127.0.0.1", 8080)).startsWith("task-b ");
            assertRefused(host, "127.0.0.2");
            assertRefused(host, "::1");
            assertRefused("task-" + host, "172.18.0.1");
        }
        udp("a", "127.0.0.1", "task-b 10.0.0.1");
        udp("b", "127.0.0.1", "task-b 172.18.0.1");
        assertRefused("client", "10.0.0.1");
        assertRefused("client", "10.0.0.2");
        routeLoopbackOfClient("10.0.0.2");
        assertThat(machines.isDropped("client", "127.0.0.1", 8080)).isTrue();
        assertThat(machines.run("b", "cat /proc/net/nf_conntrack")).doesNotContain("src=10.0.0.100 dst=127.0.0.1");
        machines.run("a", "nft flush ruleset");
        assertThat(repair()).isNotEmpty();
        assertThat(differences()).isEmpty();
        assertThat(machines.request("a", "127.0.0.1", 8080)).startsWith("task-b ");
    }

    @Test
    void aContainersLoopbackPortIsClosedToTheLan() throws IOException {
        Firewall.PortMapping port = new Firewall.PortMapping(
                "tcp", InetAddress.ofLiteral("127.0.0.1"), 9090, InetAddress.ofLiteral("172.18.0.3"), 80);
        Firewall.Bridge bridge =
                new Firewall.Bridge("gateway", List.of(Subnet.parse("172.18.0.1/16")), false, true, true);
        new Firewall(machines.get("a"), "engine", () -> new Firewall.Rules(List.of(bridge), List.of(port), List.of()))
                .apply();
        assertThat(machines.request("a", "127.0.0.1", 9090)).startsWith("task-a ");
        routeLoopbackOfClient("10.0.0.1");
        assertThat(machines.isDropped("client", "127.0.0.1", 9090)).isTrue();
        assertThat(machines.run("a", "cat /proc/net/nf_conntrack")).doesNotContain("src=10.0.0.100 dst=127.0.0.1");
    }

    @Test
    void onePortNumberLeadsElsewhereOnEachAddress() throws IOException {
        machines.run("a", "ip address add fd00::1/64 dev eth0 nodad");
        machines.run("a", "ip address add fd00::2/64 dev eth0 nodad");
        machines.run("client", "ip address add fd00::100/64 dev eth0 nodad");
        // Nothing listens on port 81.
        publishFromB(
                bound("tcp", "10.0.0.1", 80),
                bound("udp", "10.0.0.1", 80),
                bound("tcp", "127.0.0.2", 81),
                bound("tcp", "fd00::1", 80),
                bound("udp", "fd00::1", 80));
        a.publish(
                "s2",
                "other",
                Map.of(List.of(bound("tcp", "::1", 80), bound("udp", "::1", 80)), List.of(here(1, true))));
        assertThat(machines.request("client", "10.0.0.1", 8080)).isEqualTo("task-b 10.0.0.100");
        udp("client", "10.0.0.1", "task-b 10.0.0.100");
        assertThat(machines.request("client", "fd00::1", 8080)).startsWith("task-b ");
        udp("client", "fd00::1", "task-b 10.0.0.1");
        assertThat(machines.request("a", "::1", 8080)).startsWith("task-a ");
        udp("a", "::1", "task-a 172.18.0.1");
        assertRefused("a", "127.0.0.1");
        assertRefused("a", "127.0.0.2");
        assertRefused("client", "10.0.0.2");
        assertRefused("client", "fd00::2");
        // Host b has none of the LAN addresses, and its own port stays free.
        assertThat(conditions.all()).isEmpty();
        machines.get("b")
                .run(() -> new ServerSocket(8080, 1, InetAddress.ofLiteral("10.0.0.2")))
                .close();
        assertThat(differences()).isEmpty();
    }

    @Test
    void anAddressThatAllHostsHaveServesEachHostAndItsContainers() throws IOException {
        publishFromB(bound("tcp", "172.18.0.1", 80));
        for (String client : List.of("a", "b", "task-a")) {
            assertThat(machines.request(client, "172.18.0.1", 8080)).startsWith("task-b ");
        }
    }

    @Test
    void aBoundPortFollowsItsAddressAndReportsAConflict() throws Exception {
        BlockingQueue<List<NodeCondition>> raised = new LinkedBlockingQueue<>();
        var _ = conditions.listen((now, _) -> raised.add(now));
        try (ServerSocket _ = machines.get("a").run(() -> new ServerSocket(8080))) {
            publishFromB(bound("tcp", "10.0.0.9", 80));
            assertThat(conditions.all()).isEmpty();
            machines.run("a", "ip address add 10.0.0.9/24 dev eth0");
            assertThat(raised.take().getFirst().message())
                    .startsWith("port 10.0.0.9:8080/tcp of service web is not published on this node: ");
        }
        assertThat(raised.take()).isEmpty();
        // Waits for the update that cleared the condition.
        assertThat(differences()).isEmpty();
        assertThat(machines.request("client", "10.0.0.9", 8080)).isEqualTo("task-b 10.0.0.100");
    }

    @Test
    void duringAnUpdateEachTaskGetsOnlyItsOwnPorts() throws IOException {
        List<Port> closed = List.of(bound("tcp", "127.0.0.1", 80));
        b.publish("s1", "web", Map.of(closed, List.of(here(2, true))));
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true)), closed, List.of(at(2, true))));
        for (int i = 0; i < 2; i++) {
            assertThat(machines.request("client", "10.0.0.1", 8080)).startsWith("task-a ");
        }
        // A node of an earlier release applies the ports of one task to all.
        a.publish("s1", "web", Map.of(PORTS, List.of(at(2, true))));
        assertThat(machines.isDropped("client", "10.0.0.1", 8080)).isTrue();
        a.publish("s1", "web", Map.of(closed, List.of(at(2, true))));
        assertThat(machines.request("a", "127.0.0.1", 8080)).startsWith("task-b ");
        assertThat(conditions.all()).isEmpty();
    }

    @Test
    void localTaskSeesClientAddress() throws IOException {
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
        assertThat(machines.request("client", "10.0.0.1", 8080)).isEqualTo("task-a 10.0.0.100");
        udp("client", "10.0.0.1", "task-a 10.0.0.100");
        assertThat(machines.request("a", "10.0.0.1", 8080)).startsWith("task-a ");
        assertThat(machines.request("a", "127.0.0.1", 8080)).startsWith("task-a ");
        assertThat(machines.request("task-a", "10.0.0.1", 8080)).startsWith("task-a ");
    }

    @Test
    void balancesRoundRobinAndDrainsWithoutLoss() throws IOException {
        List<Task> both = List.of(here(1, true), at(2, true));
        a.publish("s1", "web", Map.of(PORTS, both));
        b.publish("s1", "web", Map.of(PORTS, List.of(here(2, true))));
        assertThat(List.of(machines.request("client", "10.0.0.1", 8080), machines.request("client", "10.0.0.1", 8080)))
                .containsExactlyInAnyOrder("task-a 10.0.0.100", "task-b 10.0.0.100");
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, false), at(2, true))));
        try (Connection connection = machines.connect("client", "10.0.0.1", 8080);
                DatagramSocket socket = machines.datagrams("client")) {
            assertThat(connection.first).startsWith("task-b");
            assertThat(TestNamespaces.request(socket, "10.0.0.1", 8080)).startsWith("task-b");
            a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true), at(2, false))));
            assertThat(machines.request("client", "10.0.0.1", 8080)).startsWith("task-a");
            assertThat(machines.request("client", "10.0.0.1", 8080)).startsWith("task-a");
            assertThat(connection.exchange("still there")).isEqualTo("still there");
            // The kernel state keeps working after the engine stops, and the next engine adopts it.
            a.close();
            assertThat(machines.request("client", "10.0.0.1", 8080)).startsWith("task-a");
            restartA(at(2, true));
            assertThat(connection.exchange("again")).isEqualTo("again");
            assertThat(machines.request("client", "10.0.0.1", 8080)).startsWith("task-b");
            // Once the task is removed, its TCP connections fail and UDP flows move to another task.
            a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
            assertThatThrownBy(() -> connection.exchange("gone")).isInstanceOf(IOException.class);
            assertThat(TestNamespaces.request(socket, "10.0.0.1", 8080)).startsWith("task-a");
        }
    }

    @Test
    void clientsThatWaitForALostTaskAreReset() throws IOException {
        ProxyBackend backend = proxyToB(80);
        try (Connection outside = machines.connect("client", "10.0.0.1", 8080);
                Connection container = machines.connect("task-a", "10.0.0.1", 8080);
                Connection proxy = machines.connect("a", backend.address().getHostAddress(), 80)) {
            machines.run("b", "ip link set eth0 down");
            a.unpublish("s1");
            for (Connection each : List.of(outside, container, proxy)) {
                assertThatThrownBy(each::read).hasMessage("Connection reset");
            }
        }
    }

    @Test
    void noPacketMissesNatWhileTasksChange() throws Exception {
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
        try (NatProbe probe = new NatProbe(machines, "client", "a", "10.0.0.1", 8080)) {
            for (int i = 0; i < 60; i++) {
                a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true), at(2, true), at(3 + i % 2, true))));
            }
            probe.assertAllTranslated();
        }
    }

    private void restartA(Task... tasks) throws IOException {
        a.close();
        a = mesh("a");
        a.publish("s1", "web", Map.of(PORTS, List.of(tasks)));
        join(a, 1);
    }

    @Test
    void noPacketMissesNatWhileTheDaemonRestarts() throws Exception {
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
        try (NatProbe probe = new NatProbe(machines, "client", "a", "10.0.0.1", 8080)) {
            for (int i = 0; i < 30; i++) {
                restartA(here(1, true), at(2, true));
            }
            probe.assertAllTranslated();
        }
    }

    /** Leaves an unreplied conntrack entry on host a for the client's fixed port. */
    private void abandonConnectionTo(Task silent) throws IOException {
        a.publish("s1", "web", Map.of(PORTS, List.of(silent)));
        try (Socket socket = clientAtOnePort()) {
            assertThatThrownBy(() -> socket.connect(new InetSocketAddress("10.0.0.1", 8080), 100))
                    .isInstanceOf(SocketTimeoutException.class);
        }
    }

    private String requestFromOnePort() throws IOException {
        try (Socket socket = clientAtOnePort()) {
            socket.connect(new InetSocketAddress("10.0.0.1", 8080), 5_000);
            return new String(socket.getInputStream().readNBytes(17), StandardCharsets.UTF_8);
        }
    }

    @Test
    void aReusedClientPortDoesNotLeadToATaskOfAnEarlierCluster() throws IOException {
        abandonConnectionTo(at(2, true));
        a.leave();
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
        join(a, 1);
        assertThat(requestFromOnePort()).isEqualTo("task-a 10.0.0.100");
    }

    @Test
    void aReusedClientPortDoesNotLeadToARemoteTaskThatEndedDuringARestart() throws IOException {
        abandonConnectionTo(at(2, true));
        restartA(here(1, true));
        assertThat(requestFromOnePort()).isEqualTo("task-a 10.0.0.100");
    }

    @Test
    void aReusedClientPortDoesNotLeadToALocalTaskThatEndedDuringARestart() throws IOException {
        abandonConnectionTo(new Task(
                InetAddress.ofLiteral("10.0.0.104"), true, new Location.Local(InetAddress.ofLiteral("172.18.0.4"))));
        restartA(here(1, true));
        assertThat(requestFromOnePort()).isEqualTo("task-a 10.0.0.100");
    }

    @Test
    void aConnectionSurvivesARestartThatLearnsOfItsTaskLate() throws IOException {
        publishFromB(new Port("tcp", 8080, 80));
        try (Connection connection = machines.connect("client", "10.0.0.1", 8080)) {
            restartA(here(1, true));
            publishFromB(new Port("tcp", 8080, 80));
            assertThat(connection.exchange("again")).isEqualTo("again");
        }
    }

    @Test
    void leavingResetsTheClientsOfRemoteTasks() throws IOException {
        publishFromB(new Port("tcp", 8080, 80));
        try (Connection connection = machines.connect("client", "10.0.0.1", 8080)) {
            a.leave();
            assertThatThrownBy(connection::read).hasMessage("Connection reset");
        }
    }

    @Test
    void aRestartLeavesNothingOfTheEarlierTable() throws IOException {
        a.publish("s2", "gone", Map.of(List.of(new Port("tcp", 9090, 80)), List.of(at(2, true))));
        machines.nft("a", """
                table ip skep_mesh {
                 set retired { type inet_service; elements = { 8080 }; }
                 chain retired { type filter hook prerouting priority 0; tcp dport @retired drop; }
                 chain forward { type filter hook forward priority filter; policy drop; }
                }
                """);
        String header = tableHeader();
        restartA(here(1, true));
        assertThat(tableHeader()).isEqualTo(header);
        assertThat(differences()).isEmpty();
        assertThat(machines.request("client", "10.0.0.1", 8080)).startsWith("task-a ");
    }

    /** Returns the line with the table's handle, which changes if the table is recreated. */
    private String tableHeader() throws IOException {
        return machines.run("a", "nft --handle list table ip skep_mesh")
                .lines()
                .findFirst()
                .orElseThrow();
    }

    @Test
    void aRestartReplacesATableWithOtherDefinitions() throws IOException {
        machines.nft("a", """
                delete table ip skep_mesh
                table ip skep_mesh {
                 map ports { type inet_service : verdict; }
                 chain origin { type filter hook input priority 0; }
                }
                """);
        restartA(here(1, true));
        assertThat(differences()).isEmpty();
        assertThat(machines.request("client", "10.0.0.1", 8080)).startsWith("task-a ");
    }

    @Test
    void aConnectionThatMissesNatIsRefusedInsteadOfHanging() throws IOException {
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
        machines.run("a", "nft flush map ip skep_mesh ports");
        assertRefused("client", "10.0.0.1");
    }

    @Test
    void serviceWithoutTasksRefusesConnectionsAndRemovalFreesPort() throws IOException {
        a.publish("s1", "web", Map.of(PORTS, List.of(at(2, false))));
        assertThatThrownBy(() -> machines.request("client", "10.0.0.1", 8080)).isInstanceOf(ConnectException.class);
        assertThatThrownBy(() -> machines.get("a").run(() -> new ServerSocket(8080)))
                .hasMessageContaining("in use");
        a.unpublish("s1");
        machines.get("a").run(() -> new ServerSocket(8080)).close();
    }

    @Test
    void doesNotTakePortOfAnotherProcess() throws IOException {
        machines.serve("a", 8080);
        a.publish(
                "s1",
                "web",
                Map.of(List.of(new Port("tcp", 8080, 80), new Port("tcp", 8081, 80)), List.of(here(1, true))));
        assertThat(machines.request("client", "10.0.0.1", 8080)).startsWith("a ");
        assertThat(machines.request("client", "10.0.0.1", 8081)).startsWith("task-a ");
    }

    @Test
    void aPortConflictIsReportedAffectsOneNodeAndEndsWithTheOtherProcess() throws Exception {
        CountDownLatch resolved = new CountDownLatch(1);
        try (ServerSocket _ = machines.get("a").run(() -> new ServerSocket(8080))) {
            a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
            b.publish("s1", "web", Map.of(PORTS, List.of(at(1, true))));
            assertThat(machines.request("client", "10.0.0.2", 8080)).isEqualTo("task-a 10.0.0.100");
            assertThat(conditions.all()).singleElement().satisfies(active -> {
                assertThat(active.condition().type()).isEqualTo(NodeCondition.Type.PORT_CONFLICT);
                assertThat(active.condition().message())
                        .contains("port 8080/tcp of service web", "address already in use by ");
            });
            var _ = conditions.listen((_, _) -> resolved.countDown());
        }
        resolved.await();
        assertThat(conditions.all()).isEmpty();
        // Waits for the update that cleared the condition.
        assertThat(differences()).isEmpty();
        assertThat(machines.request("client", "10.0.0.1", 8080)).isEqualTo("task-a 10.0.0.100");
    }

    @Test
    void containersAtIsolatedPortsReachPublishedPortsOfTheirOwnNode() throws IOException {
        addBalancer();
        machines.plug("other", "eth1", "172.18.0.4/16", "a", "gateway");
        machines.run("other", "ip route add default via 172.18.0.1");
        machines.run("a", "bridge link set dev eth1-other isolated on");
        machines.run("a", "bridge link set dev eth1-task-a isolated on");
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
        InetAddress task = InetAddress.ofLiteral("172.18.0.3");
        // A port in host mode.
        new Firewall(
                        machines.get("a"),
                        "engine",
                        () -> new Firewall.Rules(
                                List.of(new Firewall.Bridge(
                                        "gateway", List.of(Subnet.parse("172.18.0.1/16")), false, true, false)),
                                List.of(new Firewall.PortMapping(
                                        "tcp", InetAddress.ofLiteral("0.0.0.0"), 9090, task, 80)),
                                List.of()))
                .apply();
        for (int filtered : new int[] {1, 0}) {
            machines.run("a", "sysctl -e -w net.bridge.bridge-nf-call-iptables=" + filtered);
            for (String from : List.of("other", "task-a")) {
                for (String address : List.of("10.0.0.1", "172.18.0.1")) {
                    assertThat(machines.request(from, address, 8080)).isEqualTo("task-a 172.18.0.1");
                    assertThat(machines.request(from, address, 9090)).isEqualTo("task-a 172.18.0.1");
                    udp(from, address, "task-a 172.18.0.1");
                }
            }
        }
        try (Connection connection = machines.connect("other", "10.0.0.1", 8080)) {
            String much = "x".repeat(300_000);
            assertThat(connection.exchange(much)).isEqualTo(much);
        }
        assertThat(machines.isDropped("other", "172.18.0.3", 80)).isTrue();
    }

    @Test
    void aNodeReachesItsOwnTaskThroughAnotherNode() throws IOException {
        machines.run("a", "ip address add 192.168.9.1/24 dev eth0");
        machines.run("b", "ip address add 192.168.9.2/24 dev eth0");
        b.peers(Map.of(InetAddress.ofLiteral("10.0.0.1"), InetAddress.ofLiteral("192.168.9.1")));
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
        b.publish("s1", "web", Map.of(PORTS, List.of(at(1, true))));
        for (String address : List.of("10.0.0.2", "192.168.9.2")) {
            assertThat(machines.request("a", address, 8080)).startsWith("task-a ");
            udp("a", address, "task-a 250.0.0.202");
        }
    }

    @Test
    void aUdpFlowThatBeganBetweenTwoTasksReachesTheNewOne() throws IOException {
        b.publish("s1", "web", Map.of(PORTS, List.of(here(2, true))));
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
        try (DatagramSocket socket = machines.datagrams("client")) {
            assertThat(TestNamespaces.request(socket, "10.0.0.1", 8080)).startsWith("task-a");
            a.unpublish("s1");
            TestNamespaces.send(socket, "10.0.0.1", 8080);
            a.publish("s1", "web", Map.of(PORTS, List.of(at(2, true))));
            assertThat(TestNamespaces.request(socket, "10.0.0.1", 8080)).startsWith("task-b");
        }
    }

    @Test
    void aLostSynIsNotRetransmittedToATaskThatStops() throws Exception {
        a.publish("s1", "web", Map.of(PORTS, List.of(at(2, true))));
        b.publish("s1", "web", Map.of(PORTS, List.of(here(2, true))));
        machines.nft("task-b", "table ip loss { chain in { type filter hook input priority 0; drop; }; }");
        FutureTask<String> answer = new FutureTask<>(() -> machines.request("client", "10.0.0.1", 8080));
        Thread.ofPlatform().start(answer);
        while (!machines.run("a", "cat /proc/net/nf_conntrack").contains("SYN_SENT")) {
            assertThat(answer.isDone()).isFalse();
        }
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true), at(2, false))));
        // The task has no connection to wait for: its process exits while its address is still there.
        machines.nft("task-b", "insert rule ip loss in meta l4proto tcp reject with tcp reset");
        assertThat(answer.get()).startsWith("task-a ");
    }

    @Test
    void tunnelCarriesOnlyPublishedPorts() throws IOException {
        machines.serve("a", 22);
        machines.run("b", "ip route add 10.0.0.1/32 via 252.0.0.1 dev skep-mesh table 7");
        machines.run("b", "ip route add 172.18.0.3/32 via 252.0.0.1 dev skep-mesh table 7");
        machines.run("b", "ip rule add ipproto tcp table 7");
        assertThat(machines.isDropped("b", "10.0.0.1", 22)).isTrue();
        assertThat(machines.isDropped("b", "172.18.0.3", 80)).isTrue();
        // A packet for the other host's loopback.
        machines.nft(
                "b",
                "table ip t { chain c { type filter hook postrouting priority 200; udp dport 53 ip daddr set 127.0.0.1; }; }");
        try (DatagramSocket local =
                        machines.get("a").run(() -> new DatagramSocket(53, InetAddress.ofLiteral("127.0.0.1")));
                DatagramSocket remote = machines.datagrams("b")) {
            machines.run("b", "ip route add 198.51.100.1 via 252.0.0.1");
            TestNamespaces.send(remote, "198.51.100.1", 53);
            local.setSoTimeout(200);
            assertThatThrownBy(() -> local.receive(new DatagramPacket(new byte[1], 1)))
                    .hasMessageContaining("timed out");
        }
    }

    @Test
    void repairsExternalDamage() throws IOException {
        addBalancer();
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
        b.publish("s1", "web", Map.of(PORTS, List.of(at(1, true))));
        assertThat(repair()).isEmpty();
        for (String damage : List.of(
                "nft flush ruleset",
                "ip rule delete pref 5170",
                "ip link delete skep-mesh",
                "ip link set skep-mesh down",
                "ip link delete skep-stock",
                "ip link delete skep-stock0",
                "ip route flush table " + 0x5a000002,
                "ip neighbour add 250.0.0.9 lladdr 02:5b:0a:00:00:09 dev skep-mesh nud permanent",
                "sysctl -w net.ipv4.conf.skep-mesh.rp_filter=1")) {
            machines.run("a", damage);
            assertThat(repair()).as(damage).isNotEmpty().allMatch(repair -> repair.failure() == null);
            assertThat(machines.request("client", "10.0.0.2", 8080)).as(damage).isEqualTo("task-a 10.0.0.100");
            assertThat(machines.request("task-a", "10.0.0.1", 8080)).as(damage).startsWith("task-a ");
        }
        assertThat(differences()).isEmpty();
    }

    @Test
    void repliesSkipTheRulesOfAVpn() throws IOException {
        addBalancer();
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true))));
        b.publish("s1", "web", Map.of(PORTS, List.of(at(1, true))));
        String before = machines.run("a", "ip rule");
        machines.bridge("a", "wg0", "10.64.0.2/32");
        machines.run("a", "ip route add default dev wg0 table 51820");
        machines.run("a", "sysctl -w net.ipv4.conf.all.src_valid_mark=1");
        List<String> rules = List.of("not fwmark 51820 table 51820", "table main suppress_prefixlength 0");
        for (String rule : rules) {
            machines.run("a", "ip rule add " + rule);
            assertThat(repair()).as(rule).hasSize(1).allMatch(repair -> repair.failure() == null);
        }
        assertThat(machines.request("client", "10.0.0.2", 8080)).isEqualTo("task-a 10.0.0.100");
        udp("client", "10.0.0.2", "task-a 10.0.0.100");
        assertThat(machines.request("task-a", "10.0.0.1", 8080)).startsWith("task-a ");
        assertThat(differences()).isEmpty();

        for (String rule : rules) {
            machines.run("a", "ip rule delete " + rule);
        }
        assertThat(repair()).hasSize(1);
        assertThat(machines.run("a", "ip rule")).isEqualTo(before);
    }

    @Test
    void rulesOfAnOlderVersionAreMarkedForNetworkd() throws IOException {
        a.close();
        machines.run("a", "ip rule delete pref 5170");
        machines.run("a", "ip rule add pref 5170 fwmark 0x5a000002 iif gateway table " + 0x5a000002);
        a = mesh("a");
        join(a, 1);
        assertThat(machines.run("a", "ip -d rule show pref 5170").lines())
                .singleElement()
                .asString()
                .contains("proto kernel");
    }

    private List<NetworkDiff.Repair> repair() throws IOException {
        NetworkDiff differences = NetworkDiff.repairing(Map.of(), true, _ -> true);
        try (NftablesComparison comparison = new NftablesComparison(directory.resolve("drafts"), differences)) {
            a.compare(comparison);
        }
        return differences.repairs();
    }

    @Test
    void reachesDockerEngineTaskThroughIngressNetwork() throws IOException {
        addBalancer();
        machines.plug("stock", "eth0", "10.0.0.150/24", "overlay", "br0");
        machines.serve("stock", 8080);
        a.publish(
                "s1",
                "web",
                Map.of(
                        PORTS,
                        List.of(new Task(InetAddress.ofLiteral("10.0.0.150"), true, new Location.DockerNode(false)))));
        for (String from : List.of("client", "a", "task-a")) {
            assertThat(machines.request(from, "10.0.0.1", 8080)).isEqualTo("stock 10.0.0.201");
            udp(from, "10.0.0.1", "stock 10.0.0.201");
        }
        assertThat(machines.request("a", "127.0.0.1", 8080)).isEqualTo("stock 10.0.0.201");
        // The gateway forwards only published ports into the ingress network, and no new connections out of it.
        assertThat(machines.isDropped("task-a", "251.0.0.150", 8080)).isTrue();
        machines.run("stock", "ip route add default via 10.0.0.201");
        assertThat(machines.isDropped("stock", "253.18.0.3", 80)).isTrue();
        a.leave();
        assertThat(state()).noneMatch(line -> line.contains("skep"));
    }

    @Test
    void reachesWindowsTaskAtItsTargetPort() throws IOException {
        addBalancer();
        machines.plug("stock", "eth0", "10.0.0.150/24", "overlay", "br0");
        machines.serve("stock", 80);
        a.publish(
                "s1",
                "web",
                Map.of(
                        PORTS,
                        List.of(new Task(InetAddress.ofLiteral("10.0.0.150"), true, new Location.DockerNode(true)))));
        assertThat(machines.request("client", "10.0.0.1", 8080)).isEqualTo("stock 10.0.0.201");
        udp("client", "10.0.0.1", "stock 10.0.0.201");
    }

    @Test
    void reportsExternalDamage() throws IOException {
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true), at(2, true))));
        assertThat(differences()).isEmpty();
        machines.run("a", "nft flush chain ip skep_mesh forward");
        machines.run("a", "ip rule delete pref 5170");
        machines.run("a", "bridge fdb delete 02:5b:0a:00:00:02 dev skep-mesh dst 10.0.0.2");
        machines.run("a", "ip neighbour add 250.0.0.9 lladdr 02:5b:0a:00:00:09 dev skep-mesh nud permanent");
        assertThat(differences())
                .contains(
                        "\"ct status dnat accept\" is missing from chain forward (nftables, table ip skep_mesh)",
                        "no return route for connections through node 10.0.0.2 (ip rule 5170)",
                        "250.0.0.102 is unreachable: no neighbor or FDB entry points to node 10.0.0.2",
                        "stale neighbor entry for 250.0.0.9");
        a.leave();
        assertThat(differences()).isEmpty();
    }

    private List<String> differences() throws IOException {
        NetworkDiff differences = new NetworkDiff(Map.of());
        try (NftablesComparison comparison = new NftablesComparison(directory.resolve("drafts"), differences)) {
            a.compare(comparison);
        }
        return differences.found().stream().map(NetworkDiff.Difference::problem).toList();
    }

    @Test
    void leavingRemovesAllKernelState() throws IOException {
        Set<String> joined = state();
        a.publish("s1", "web", Map.of(PORTS, List.of(here(1, true), at(2, true))));
        assertThat(state()).contains("250.0.0.102 dev skep-mesh lladdr 02:5b:0a:00:00:02 PERMANENT");
        a.unpublish("s1");
        assertThat(state()).containsExactlyElementsOf(joined);
        a.peers(peers());
        assertThat(joined).anyMatch(RoutingMeshTest::isOfOtherHost);
        assertThat(state()).noneMatch(RoutingMeshTest::isOfOtherHost);
        a.leave();
        assertThat(state()).noneMatch(line -> line.contains("skep") || line.contains("5170"));
    }

    private static boolean isOfOtherHost(String line) {
        return line.contains("02:5b:0a:00:00:02") || line.contains("252.0.0.2") || line.contains("5170");
    }

    private Set<String> state() throws IOException {
        Set<String> lines = new TreeSet<>();
        for (String command : List.of(
                "nft list ruleset",
                "ip rule",
                "ip -4 route show table all",
                "ip neighbour show nud permanent",
                "bridge fdb",
                "ip link")) {
            machines.run("a", command).lines().map(String::strip).forEach(lines::add);
        }
        return lines;
    }
}
