package io.skep.network;

import static io.skep.network.TestHosts.sh;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.HostConfig;
import io.skep.network.kernel.NamespaceProbe.BoundSocket;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The inside of a container's namespace, in the real kernel. */
@Timeout(120)
@Tag("privileged")
final class SandboxObserverTest {
    private TestEngineHost engine;
    private TestContainer web;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        engine = new TestEngineHost(directory);
        engine.networks()
                .create(CreateNetwork.newBuilder()
                        .setName("shop")
                        .setEnableIpv6(true)
                        .build());
        web = run("web", "shop");
    }

    @AfterEach
    void stop() throws IOException {
        try (TestEngineHost _ = engine) {
            engine.shutDown();
        }
    }

    private TestContainer run(String name, String mode) {
        TestContainer container = engine.create(ContainerRecord.newBuilder()
                .setName(name)
                .setHostConfig(HostConfig.newBuilder().setNetworkMode(mode)));
        container.start();
        return container;
    }

    private SandboxObservation observe(TestContainer container, boolean ownSetup) throws IOException {
        return engine.networking().observe(container.record(), true, () -> ownSetup);
    }

    @Test
    void listsListenersAndTheirQueuesWithoutTheDnsServer() throws IOException {
        assertThat(observe(web, false).sockets()).isEmpty();
        try (ServerSocket all = web.namespace().run(() -> new ServerSocket(80, 5));
                ServerSocket _ = web.namespace().run(() -> new ServerSocket(9000, 7, Subnet.address("127.0.0.1")));
                DatagramSocket _ = web.namespace().run(() -> new DatagramSocket(5353));
                Socket _ = web.namespace().run(() -> {
                    Socket client = new Socket();
                    client.connect(new InetSocketAddress(Subnet.address("127.0.0.1"), all.getLocalPort()));
                    return client;
                })) {
            assertThat(observe(web, false).sockets())
                    .containsExactlyInAnyOrder(
                            new BoundSocket(false, null, 80, 1, 5),
                            new BoundSocket(false, Subnet.address("127.0.0.1"), 9000, 0, 7),
                            new BoundSocket(true, null, 5353, 0, 0));
            assertThat(requireNonNull(observe(run("sidecar", "container:" + web.id()), false)
                            .sockets()))
                    .hasSize(3);
        }
        assertThat(observe(run("host", "host"), false).sockets()).isNull();
    }

    @Test
    void repairsWhatNetCheckFinds() throws IOException {
        for (String damage : List.of(
                "ip link set eth0 down",
                "ip link set lo down",
                "ip address flush dev eth0",
                "ip route flush dev eth0",
                "ip -6 route delete default",
                "nft flush ruleset",
                "nft flush table ip skep_dns")) {
            assertThat(observe(web, false).problems()).isEmpty();
            sh(web.namespace(), damage);
            if (!damage.startsWith("nft") && !damage.contains(" lo ")) {
                assertThat(engine.networking().differences(List.of()))
                        .as(damage)
                        .isNotEmpty();
            }

            assertThat(observe(web, false).problems()).as(damage).isEmpty();
            // This also queries the embedded DNS server, through loopback and its rules.
            assertThat(engine.networking().differences(List.of())).as(damage).isEmpty();
        }
    }

    @Test
    void aRenamedInterfaceIsAProblemUntilTheHostHasReplacedIt() throws IOException {
        sh(web.namespace(), "ip link set eth0 down; ip link set eth0 name other");
        assertThat(observe(web, false).problems()).contains("interface eth0 is missing");

        assertThat(engine.networking().reconcileOnce(false, _ -> true).repairs())
                .hasSize(1);

        assertThat(observe(web, false).problems()).isEmpty();
        assertThat(engine.networking().differences(List.of())).isEmpty();
    }

    @Test
    void leavesAReplacedDefaultRouteAndAContainersOwnSetupAlone() throws IOException {
        sh(web.namespace(), "ip route replace default dev lo");
        assertThat(observe(web, false).problems()).isEmpty();
        assertThat(sh(web.namespace(), "ip route show default")).contains("dev lo");

        String address = web.record().getEndpointsOrThrow("shop").getIpAddress();
        sh(web.namespace(), "ip route delete default; ip address flush dev eth0");
        assertThat(observe(web, true).problems())
                .containsExactly("no interface that is up has the address " + address + " (network shop)");

        sh(web.namespace(), "ip link add br0 up type bridge; ip address add " + address + "/16 dev br0");
        assertThat(observe(web, true).problems()).isEmpty();
        assertThat(sh(web.namespace(), "ip route show default; ip -4 address show eth0"))
                .isEmpty();
    }
}
