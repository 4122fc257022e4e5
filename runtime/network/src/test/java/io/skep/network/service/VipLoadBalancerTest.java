package io.skep.network.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.network.service.ServiceNetwork.Attachment;
import io.skep.network.service.ServiceNetwork.Backend;
import io.skep.network.service.ServiceNetwork.Port;
import io.skep.network.service.TestNamespaces.Connection;
import java.io.IOException;
import java.net.ConnectException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests virtual IPs against the real kernel: a client and three tasks on one bridge, each in its own namespace. */
@Timeout(60)
@Tag("privileged")
final class VipLoadBalancerTest {
    private static final String SERVICE = "10.9.0.100";

    @TempDir
    private Path directory;

    private TestNamespaces machines;
    private final VipLoadBalancer addresses = new VipLoadBalancer(false, Runnable::run);

    @BeforeEach
    void createNamespaces() throws IOException {
        machines = new TestNamespaces(directory);
        machines.bridge("switch", "br0");
        machines.plug("client", "eth0", "10.9.0.2/24", "switch", "br0");
        for (int i = 1; i <= 3; i++) {
            machines.plug("task" + i, "eth0", "10.9.0.1" + i + "/24", "switch", "br0");
            machines.serve("task" + i, 80);
        }
    }

    @AfterEach
    void tearDown() throws Exception {
        machines.close();
    }

    private void attach(String machine) throws IOException {
        addresses.attach(machine, new Attachment(machines.get(machine), Set.of("net"), null, List.of()));
    }

    private static Backend task(int number, boolean enabled) {
        return new Backend(InetAddress.ofLiteral("10.9.0.1" + number), enabled);
    }

    private void tasks(Backend... backends) {
        addresses.put("net", InetAddress.ofLiteral(SERVICE), List.of(backends));
    }

    private Map<String, Long> ask(int times) throws IOException {
        List<String> answers = new ArrayList<>();
        for (int i = 0; i < times; i++) {
            answers.add(machines.request("client", SERVICE, 80));
        }
        return answers.stream().collect(Collectors.groupingBy(Function.identity(), Collectors.counting()));
    }

    @Test
    void balancesRoundRobinAndPreservesSourceAddress() throws IOException {
        tasks(task(1, true), task(2, true), task(3, true));
        attach("client");
        assertThat(ask(9)).isEqualTo(Map.of("task1 10.9.0.2", 3L, "task2 10.9.0.2", 3L, "task3 10.9.0.2", 3L));
        // The container cannot reach the virtual IP of another network.
        addresses.put("other", InetAddress.ofLiteral("10.9.0.101"), List.of(task(1, true)));
        assertThatThrownBy(() -> machines.request("client", "10.9.0.101", 80)).isInstanceOf(IOException.class);
    }

    @Test
    void balancesIpv6Vip() throws IOException {
        InetAddress service = InetAddress.ofLiteral("fd00:9::ffff:a09:64");
        machines.run("client", "ip address add fd00:9::2/64 dev eth0 nodad");
        machines.run("task1", "ip address add fd00:9::11/64 dev eth0 nodad");
        machines.run("task2", "ip address add fd00:9::12/64 dev eth0 nodad");
        VipLoadBalancer six = new VipLoadBalancer(true, Runnable::run);
        six.attach("client", new Attachment(machines.get("client"), Set.of("net"), null, List.of()));
        Backend one = new Backend(InetAddress.ofLiteral("fd00:9::11"), true);
        Backend two = new Backend(InetAddress.ofLiteral("fd00:9::12"), true);
        six.put("net", service, List.of(one, two));
        String name = "fd00:9::ffff:a09:64";
        assertThat(List.of(machines.request("client", name, 80), machines.request("client", name, 80)))
                .anySatisfy(answer -> assertThat(answer).startsWith("task1 "))
                .anySatisfy(answer -> assertThat(answer).startsWith("task2 "));
        try (Connection connection = machines.connect("client", name, 80)) {
            Backend other = connection.first.startsWith("task1") ? two : one;
            six.put("net", service, List.of(other));
            assertThatThrownBy(() -> connection.exchange("its task is gone")).isInstanceOf(IOException.class);
        }
        six.put("net", service, List.of());
        assertThatThrownBy(() -> machines.request("client", name, 80)).isInstanceOf(ConnectException.class);
    }

    @Test
    void disabledTaskKeepsEstablishedConnections() throws IOException {
        tasks(task(1, true));
        attach("client");
        try (Connection connection = machines.connect("client", SERVICE, 80)) {
            assertThat(connection.first).startsWith("task1");
            tasks(task(1, false), task(2, true));
            assertThat(ask(4)).containsOnlyKeys("task2 10.9.0.2");
            assertThat(connection.exchange("still there")).isEqualTo("still there");
            // A restarted engine finds the rules of the previous one.
            VipLoadBalancer next = new VipLoadBalancer(false, Runnable::run);
            next.put("net", InetAddress.ofLiteral(SERVICE), List.of(task(1, false), task(3, true)));
            next.attach("client", new Attachment(machines.get("client"), Set.of("net"), null, List.of()));
            assertThat(ask(4)).containsOnlyKeys("task3 10.9.0.2");
            assertThat(connection.exchange("and still")).isEqualTo("and still");
        }
    }

    private static Set<InetAddress> ips(String... texts) {
        return Stream.of(texts).map(InetAddress::ofLiteral).collect(Collectors.toSet());
    }

    @Test
    void resetsOnlyTheConnectionsThatWaitForALostTask() throws IOException {
        machines.run("client", "ip address add fd00:9::2/64 dev eth0 nodad");
        machines.run("task1", "ip address add fd00:9::11/64 dev eth0 nodad");
        tasks(task(1, true));
        attach("client");
        try (Connection balanced = machines.connect("client", SERVICE, 80);
                Connection direct = machines.connect("client", "10.9.0.11", 80);
                Connection ipv6 = machines.connect("client", "fd00:9::11", 80);
                Connection returned = machines.connect("client", "10.9.0.13", 80)) {
            machines.run("task1", "ip link set eth0 down");
            tasks(task(2, true));
            try (Connection healthy = machines.connect("client", SERVICE, 80)) {
                addresses.resetConnections(
                        "net",
                        ips(SERVICE, "10.9.0.11", "fd00:9::11", "10.9.0.13"),
                        ips(SERVICE, "10.9.0.11", "fd00:9::11"));

                for (Connection each : List.of(balanced, direct, ipv6)) {
                    assertThatThrownBy(each::read).hasMessage("Connection reset");
                }
                assertThat(healthy.exchange("still there")).isEqualTo("still there");
                assertThat(returned.exchange("still there")).isEqualTo("still there");
            }
        }
        assertThat(machines.run("client", "nft list tables")).isEqualTo("table ip skep_services\n");
    }

    @Test
    void resetsBothDirectionsWhenTheLastTaskIsLost() throws IOException {
        tasks(task(1, true));
        attach("client");
        try (ServerSocket server = machines.get("client").run(() -> new ServerSocket(5432));
                Socket _ = machines.get("task1").run(() -> new Socket(InetAddress.ofLiteral("10.9.0.2"), 5432));
                Socket inbound = server.accept();
                Connection outbound = machines.connect("client", SERVICE, 80)) {
            inbound.setSoTimeout(5000);
            machines.run("task1", "ip link set eth0 down");
            addresses.remove("net", InetAddress.ofLiteral(SERVICE));
            addresses.resetConnections("net", ips(SERVICE, "10.9.0.11"), ips(SERVICE, "10.9.0.11"));

            assertThatThrownBy(outbound::read).hasMessage("Connection reset");
            assertThatThrownBy(inbound.getInputStream()::read).hasMessage("Connection reset");
        }
    }

    @Test
    void udpFlowMovesWhenItsTaskIsRemoved() throws IOException {
        tasks(task(1, true));
        attach("client");
        try (DatagramSocket socket = machines.datagrams("client")) {
            assertThat(TestNamespaces.request(socket, SERVICE, 80)).isEqualTo("task1 10.9.0.2");
            tasks(task(1, false), task(2, true));
            assertThat(TestNamespaces.request(socket, SERVICE, 80)).isEqualTo("task1 10.9.0.2");
            tasks(task(2, true));
            assertThat(TestNamespaces.request(socket, SERVICE, 80)).isEqualTo("task2 10.9.0.2");
        }
    }

    @Test
    void serviceWithoutTasksRefusesConnections() throws IOException {
        tasks(task(1, false));
        attach("client");
        assertThatThrownBy(() -> machines.request("client", SERVICE, 80)).isInstanceOf(ConnectException.class);
        try (DatagramSocket socket = machines.datagrams("client")) {
            assertThatThrownBy(() -> TestNamespaces.request(socket, SERVICE, 80))
                    .hasMessageContaining("not permitted");
        }
        tasks(task(1, true));
        assertThat(ask(1)).containsOnlyKeys("task1 10.9.0.2");
        addresses.remove("net", InetAddress.ofLiteral(SERVICE));
        assertThat(machines.run("client", "nft list ruleset")).doesNotContain(SERVICE);
    }

    @Test
    void taskReachesItselfThroughVip() throws IOException {
        tasks(task(1, true));
        attach("task1");
        assertThat(machines.request("task1", SERVICE, 80)).isEqualTo("task1 10.9.0.11");
    }

    @Test
    void otherNodesReachATaskByItsPublishedPort() throws IOException {
        addresses.attach(
                "task1",
                new Attachment(
                        machines.get("task1"),
                        Set.of("net"),
                        InetAddress.ofLiteral("10.9.0.11"),
                        List.of(new Port("tcp", 8080, 80), new Port("udp", 8080, 80))));
        assertThat(machines.request("client", "10.9.0.11", 8080)).isEqualTo("task1 10.9.0.2");
        try (DatagramSocket socket = machines.datagrams("client")) {
            assertThat(TestNamespaces.request(socket, "10.9.0.11", 8080)).isEqualTo("task1 10.9.0.2");
        }
    }

    private void attachToIngress(String machine, String address, Port... ports) throws IOException {
        addresses.attach(
                machine,
                new Attachment(machines.get(machine), Set.of(), InetAddress.ofLiteral(address), List.of(ports)));
    }

    @Test
    void theIngressNetworkCarriesOnlyPublishedPorts() throws IOException {
        machines.serve("task1", 5432);
        attachToIngress("task1", "10.9.0.11");
        assertThat(machines.isDropped("client", "10.9.0.11", 80)).isTrue();
        attachToIngress("task1", "10.9.0.11", new Port("tcp", 8080, 80));
        assertThat(machines.request("client", "10.9.0.11", 8080)).isEqualTo("task1 10.9.0.2");
        assertThat(machines.isDropped("client", "10.9.0.11", 5432)).isTrue();
        try (DatagramSocket socket = machines.datagrams("client")) {
            socket.setSoTimeout(200);
            for (String address : List.of("10.9.0.11", "10.9.0.255")) {
                assertThatThrownBy(() -> TestNamespaces.request(socket, address, 5432))
                        .hasMessageContaining("timed out");
            }
        }
        // task2 has no rules, like a task on a node of an older version.
        assertThat(machines.isDropped("task1", "10.9.0.12", 80)).isTrue();
        assertThat(machines.request("task1", "10.9.0.11", 5432)).isEqualTo("task1 10.9.0.11");
        machines.run("client", "busybox ping -c1 10.9.0.11");
    }

    @Test
    void aUdpFlowThatBeganWithoutTheServiceReachesItsFirstTask() throws IOException {
        addresses.put("net", InetAddress.ofLiteral("10.9.0.101"), List.of(task(2, true)));
        attach("client");
        try (DatagramSocket socket = machines.datagrams("client")) {
            TestNamespaces.send(socket, SERVICE, 80);
            tasks(task(1, true));
            assertThat(TestNamespaces.request(socket, SERVICE, 80)).isEqualTo("task1 10.9.0.2");
        }
    }

    @Test
    void aFlowThatMissedNatDuringARestartReachesATask() throws IOException {
        addresses.put("net", InetAddress.ofLiteral("10.9.0.101"), List.of(task(2, true)));
        attach("client");
        try (DatagramSocket socket = machines.datagrams("client")) {
            TestNamespaces.send(socket, SERVICE, 80);
            VipLoadBalancer next = new VipLoadBalancer(false, Runnable::run);
            next.put("net", InetAddress.ofLiteral(SERVICE), List.of(task(1, true)));
            next.attach("client", new Attachment(machines.get("client"), Set.of("net"), null, List.of()));
            assertThat(TestNamespaces.request(socket, SERVICE, 80)).isEqualTo("task1 10.9.0.2");
        }
    }

    @Test
    void noPacketMissesNatWhileTasksChange() throws Exception {
        tasks(task(1, true));
        attach("client");
        try (NatProbe probe = new NatProbe(machines, "client", "client", SERVICE, 80)) {
            for (int i = 0; i < 200; i++) {
                tasks(task(1, true), task(2 + i % 2, true));
            }
            probe.assertAllTranslated();
        }
    }

    @Test
    void aLostSynIsNotRetransmittedToATaskThatStops() throws Exception {
        tasks(task(1, true));
        attach("client");
        machines.nft("task1", "table ip loss { chain in { type filter hook input priority 0; drop; }; }");
        FutureTask<String> answer = new FutureTask<>(() -> machines.request("client", SERVICE, 80));
        Thread.ofPlatform().start(answer);
        while (!machines.run("client", "cat /proc/net/nf_conntrack").contains("SYN_SENT")) {
            assertThat(answer.isDone()).isFalse();
        }
        tasks(task(1, false), task(2, true));
        machines.nft("task1", "insert rule ip loss in meta l4proto tcp reject with tcp reset");
        assertThat(answer.get()).startsWith("task2 ");
    }

    @Test
    void addsAndRemovesThousandServicesWithoutLeaks() throws IOException {
        Queue<Runnable> later = new ArrayDeque<>();
        VipLoadBalancer many = new VipLoadBalancer(false, later::add);
        for (String machine : List.of("client", "task1")) {
            many.attach(machine, new Attachment(machines.get(machine), Set.of("net"), null, List.of()));
        }
        List<InetAddress> services = IntStream.range(0, 1000)
                .mapToObj(i -> InetAddress.ofLiteral("10.9." + (1 + i / 250) + "." + i % 250))
                .toList();
        services.forEach(service -> many.put("net", service, List.of(task(1, true))));
        assertThat(later).hasSize(1);
        later.remove().run();
        for (String machine : List.of("client", "task1")) {
            assertThat(machines.run(machine, "nft list ruleset")).contains("10.9.1.0 ", "10.9.4.249 ");
        }
        services.forEach(service -> many.remove("net", service));
        later.remove().run();
        assertThat(machines.run("client", "nft list ruleset")).doesNotContain("10.9.");
    }
}
