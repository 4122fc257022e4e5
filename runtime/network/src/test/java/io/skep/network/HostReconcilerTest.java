package io.skep.network;

import static io.skep.network.TestHosts.await;
import static io.skep.network.TestHosts.pings;
import static io.skep.network.TestHosts.sh;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.PortBinding;
import io.skep.engine.record.PortBindings;
import io.skep.network.kernel.NamespaceCommands;
import io.skep.network.kernel.NetlinkMonitor;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests a standalone engine with one published container port while other programs change the host. */
@Timeout(120)
@Tag("privileged")
final class HostReconcilerTest implements ContainerRecords {
    private static final int PORT = 8080;

    @TempDir
    private Path directory;

    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
    private final NodeConditions conditions = new NodeConditions(InstantSource.system());
    private final ContainerRecord web = container("0123456789abcdef", PORT);
    private TestHosts hosts;
    private NetworkNamespace host;
    private NetworkNamespace container;
    private Networks networks;
    private LocalNetworking networking;

    @Override
    public Path directory(String id) {
        return directory;
    }

    @Override
    public ContainerRecord read(String id) {
        return web;
    }

    private static ContainerRecord container(String id, int port) {
        PortBindings bindings = PortBindings.newBuilder()
                .addBindings(PortBinding.newBuilder().setHostPort(Integer.toString(port)))
                .build();
        return ContainerRecord.newBuilder()
                .setId(id)
                .setName("web" + port)
                .setHostConfig(HostConfig.newBuilder().setNetworkMode("shop").putPortBindings("80/udp", bindings))
                .build();
    }

    @BeforeEach
    void start() throws IOException {
        hosts = TestHosts.in(directory);
        host = hosts.one();
        openEngine();
        networks.create(CreateNetwork.newBuilder()
                .setName("shop")
                .setEnableIpv6(true)
                .putOptions(LocalNetwork.OPTION_NAME, "shop0")
                .build());
        container = NetworkNamespace.at(Path.of(networking.attach(web).namespace()));
    }

    private void openEngine() throws IOException {
        NetworkSettings usual = NetworkSettings.DEFAULT;
        Path run = directory.resolve("run");
        networks = new Networks(
                directory.resolve("networks"), run, host, usual, InstantSource.system(), _ -> {}, conditions);
        networking = new LocalNetworking(networks, run.resolve("netns"), new NetworkFiles(this, usual), executor);
    }

    /** Replaces the engine, which has had no reconciler so far, with one that has. */
    private void restartWithReconciler() throws IOException {
        networking.closeSockets();
        openEngine();
        networking.reconcileHost();
        networking.recover(Set.of(web.getId()));
    }

    @AfterEach
    void stop() throws IOException {
        networking.detach(web);
        networking.close();
        executor.close();
        hosts.close();
    }

    private boolean arrives(DatagramSocket client) throws IOException {
        try (DatagramSocket server = container.run(() -> new DatagramSocket(80))) {
            server.setSoTimeout(100);
            client.send(new DatagramPacket(new byte[1], 1, Subnet.address("192.0.2.1"), PORT));
            server.receive(new DatagramPacket(new byte[1], 1));
            return true;
        } catch (SocketTimeoutException e) {
            return false;
        }
    }

    private String state() throws IOException {
        return sh(host, """
                nft list ruleset | sed -n '/^table inet skep_/,/^}/p'
                ip -br link show up type bridge | awk '{print $1, $3}'
                ip -br link show up master shop0 2>/dev/null | cut -d@ -f1
                ip -br address show shop0 scope global 2>/dev/null | cut -c 30-
                ip route show proto kernel | grep -o '.*shop0' || true
                ip -6 route | grep -o '^fd.*shop0' || true
                cd /proc/sys/net
                cat ipv4/ip_forward ipv6/conf/all/forwarding ipv4/conf/shop0/route_localnet 2>/dev/null || true
                """);
    }

    @Test
    void damageIsRepairedAfterARestartAndTrafficResumes() throws Exception {
        String healthy = state();
        String table = "inet " + healthy.split(" ", 4)[2];
        String veth = sh(host, "ip -br link show master shop0 | cut -d@ -f1").strip();
        assertThat(pings(container, "192.0.2.2")).isTrue();
        restartWithReconciler();
        for (String damage : List.of(
                "nft flush ruleset",
                "nft flush chain " + table + " published",
                "ip link delete shop0",
                "ip link set shop0 down; ip link set " + veth + " down",
                "ip address flush dev shop0",
                "ip route flush dev shop0; ip -6 route flush dev shop0",
                "ip link delete " + veth,
                "cd /proc/sys/net; echo 0 >ipv4/ip_forward; echo 0 >ipv6/conf/all/forwarding",
                "echo 0 >/proc/sys/net/ipv4/conf/shop0/route_localnet")) {
            sh(host, damage);
            await("repair of: " + damage, () -> state().equals(healthy));
            await("traffic after: " + damage, () -> pings(container, "192.0.2.2"));
            try (DatagramSocket client = hosts.other().run(DatagramSocket::new)) {
                await("the published port after: " + damage, () -> arrives(client));
            }
        }
        assertThat(networking.differences(List.of())).isEmpty();
        assertThat(conditions.all()).isEmpty();
    }

    @Test
    void aUdpFlowThatBeganWithoutRulesIsTranslatedAfterTheRepair() throws Exception {
        sh(
                host,
                "nft 'flush ruleset; table inet f { chain i { type filter hook input priority 0; ct state invalid drop; }; }'");
        try (DatagramSocket client = hosts.other().run(DatagramSocket::new)) {
            assertThat(arrives(client)).isFalse();
            assertThat(networking.differences(List.of())).hasSize(4);
            assertThat(networking.reconcileOnce(true, _ -> true).repairs())
                    .extracting(NetworkDiff.Repair::subject)
                    .satisfiesExactly(
                            subject -> assertThat(subject).startsWith("nftables table"),
                            subject -> assertThat(subject).isEqualTo("rules in the host's firewall"));
            await("the flow arrives", () -> arrives(client));
        }
    }

    @Test
    void firewallReloadKeepsContainerTrafficAndForeignRules() throws Exception {
        restartWithReconciler();
        sh(host, "ip address add 198.51.100.1/24 dev shop0; ip link add theirs type bridge");
        sh(container, "ip route delete default; ip route add default dev eth0 via 172.25.0.1 metric 7");
        for (String program : List.of("iptables", "iptables-legacy")) {
            sh(host, "ip route flush 172.25.0.0/16; " + program + " -P FORWARD DROP");
            await("containers pass " + program, () -> sh(host, program + " -S").contains("-A FORWARD -j SKEP"));
            sh(host, program + " -F");
            await("containers pass again", () -> sh(host, program + " -S").contains("-A FORWARD -j SKEP"));
        }
        assertThat(pings(container, "192.0.2.2")).isTrue();
        assertThat(sh(host, "ip address show shop0")).contains("198.51.100.1");
        assertThat(sh(host, "ip link show theirs")).contains("state DOWN");
        assertThat(sh(container, "ip route show default")).contains("metric 7").hasLineCount(1);
    }

    @Test
    void aFailedRepairIsAConditionUntilARetrySucceeds() throws Exception {
        sh(host, "ip link delete shop0; ip link add shop0 type bridge");
        restartWithReconciler();
        await("a condition", () -> !conditions.all().isEmpty());
        assertThat(conditions.all().getFirst().condition())
                .returns(NodeCondition.Type.REPAIR_FAILED, NodeCondition::type)
                .extracting(NodeCondition::message)
                .asString()
                .startsWith("failed to restore the bridge shop0 of network shop: interface shop0 already exists");
        assertThat(sh(host, "ip address show shop0")).contains("state DOWN").doesNotContain("inet");
        assertThat(sh(host, "ip link show master shop0")).isEmpty();
        sh(host, "ip link delete shop0");
        await("no condition", () -> conditions.all().isEmpty());
        assertThat(pings(container, "192.0.2.2")).isTrue();
    }

    @Test
    void containerChurnTriggersNoRepair() throws Exception {
        CompletableFuture<Void> churn = CompletableFuture.runAsync(
                () -> {
                    for (int i = 1; i <= 10; i++) {
                        ContainerRecord each = container("fedcba9876543210", PORT + i);
                        networking.attach(each);
                        networking.detach(each);
                    }
                },
                executor);
        List<NetworkDiff.Repair> repairs = new ArrayList<>();
        for (int pass = 0; !churn.isDone(); pass++) {
            repairs.addAll(networking.reconcileOnce(pass % 20 == 0, _ -> true).repairs());
        }
        churn.join();
        assertThat(repairs).isEmpty();
    }

    @Test
    void firewallChangeEndsTheRestAfterASlowPass() throws Exception {
        assertEndsTheRest("nft flush ruleset");
    }

    @Test
    void resetSysctlEndsTheRestAfterASlowPass() throws Exception {
        assertEndsTheRest("echo 0 >/proc/sys/net/ipv4/ip_forward");
    }

    private void assertEndsTheRest(String change) throws Exception {
        BlockingQueue<Boolean> passes = new LinkedBlockingQueue<>();
        HostReconciler.Pass pass = (ruleset, due) -> {
            NetworkDiff differences = networking.reconcileOnce(ruleset, due);
            passes.add(ruleset);
            return differences;
        };
        try (HostReconciler reconciler = new HostReconciler(host, conditions, pass, _ -> Duration.ofDays(1))) {
            reconciler.start(false);
            assertThat(passes.take()).isFalse();
            sh(host, "ip link add theirs type bridge; " + change);
            assertThat(passes.poll(1, TimeUnit.MINUTES)).isTrue();
        }
        assertThat(networking.differences(List.of())).isEmpty();
    }

    @Test
    void onlyForeignChangesOfNftablesAreReported() throws Exception {
        AtomicInteger reports = new AtomicInteger();
        Semaphore links = new Semaphore(0);
        try (NetlinkMonitor _ = NetlinkMonitor.ofHost(host, links::release, reports::incrementAndGet)) {
            var _ = NamespaceCommands.run(host, "table ip own", "nft", "-f", "-");
            // This change's notification is read after all pending ones.
            sh(host, "ip rule add priority 7 lookup 7");
            links.acquire();
            sh(host, "ip rule delete priority 7");
            links.acquire();
            assertThat(reports).hasValue(0);
            sh(host, "nft delete table ip own");
            await("a report", () -> reports.get() > 0);
        }
    }
}
