package io.skep.network;

import static io.skep.network.TestHosts.sh;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.network.Subnet;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.PortBinding;
import io.skep.engine.record.PortBindings;
import java.io.IOException;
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

/** The rules and routes of VPN clients in the real kernel, with a client behind the host's router. */
@Tag("privileged")
@Timeout(120)
final class RouteDiversionsTest {
    private static final String RULE =
            "ip route add default dev vpn0 table 51820; ip rule add not fwmark 51820 table 51820";
    private static final String HALVES = "ip route add 0.0.0.0/1 dev vpn0; ip route add 128.0.0.0/1 dev vpn0";
    private static final String NEIGHBOUR = "192.0.2.2";
    private static final String REMOTE = "198.51.100.7";

    private TestEngineHost engine;
    private ServerSocket published;
    private ServerSocket proxy;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        engine = new TestEngineHost(directory);
        sh(engine.outside(), "ip address add " + REMOTE + "/32 dev lo");
        sh(
                engine.host(),
                "ip route add default via 192.0.2.2; ip link add vpn0 up type bridge;"
                        + " ip address add 10.64.0.2/32 dev vpn0; sysctl -w net.ipv4.conf.all.rp_filter=1");
        TestContainer web = engine.create(ContainerRecord.newBuilder()
                .setName("web")
                .setHostConfig(HostConfig.newBuilder()
                        .putPortBindings(
                                "80/tcp",
                                PortBindings.newBuilder()
                                        .addBindings(PortBinding.newBuilder().setHostPort("8080"))
                                        .build())));
        web.start();
        published = web.namespace().run(() -> new ServerSocket(80));
        proxy = engine.host().run(() -> new ServerSocket(443));
        assertThat(conditions()).isEmpty();
    }

    @AfterEach
    void stop() throws IOException {
        try (TestEngineHost _ = engine;
                ServerSocket _ = published;
                ServerSocket _ = proxy) {
            engine.shutDown();
        }
    }

    private List<NodeCondition> conditions() throws IOException {
        var _ = engine.networking().reconcileOnce(false, _ -> true);
        return engine.networks().conditions().all().stream()
                .map(NodeConditions.Active::condition)
                .toList();
    }

    private void connect(String from, int port, int timeoutMillis) throws IOException {
        engine.outside().run(() -> {
            try (Socket socket = new Socket()) {
                socket.bind(new InetSocketAddress(Subnet.address(from), 0));
                socket.connect(new InetSocketAddress(Subnet.address("192.0.2.1"), port), timeoutMillis);
            }
            return true;
        });
    }

    private void assertNamedAndFixed(String client, String message) throws IOException {
        assertThatIOException().isThrownBy(() -> connect(client, 8080, 200));
        NodeCondition condition = conditions().getLast();
        assertThat(condition.message()).startsWith(message);
        sh(engine.host(), condition.fix().substring(condition.fix().indexOf('\n')));
        connect(client, 8080, 10_000);
        connect(client, 443, 10_000);
        assertThat(conditions()).noneMatch(each -> each.subject().equals(condition.subject()));
    }

    @Test
    void theRulesOfWgQuick() throws IOException {
        sh(
                engine.host(),
                RULE + "; ip rule add table main suppress_prefixlength 0;"
                        + " sysctl -w net.ipv4.conf.all.src_valid_mark=1");
        assertNamedAndFixed(REMOTE, "ip rule 32765 (table 51820: default dev vpn0) takes the replies");
        assertThat(sh(engine.host(), "ip route get " + REMOTE)).contains("vpn0");
    }

    @Test
    void theRoutesOfOpenVpn() throws IOException {
        sh(engine.host(), HALVES);
        assertNamedAndFixed(REMOTE, "the route 128.0.0.0/1 dev vpn0 takes the replies");
        assertThat(engine.networks()
                        .create(CreateNetwork.newBuilder().setName("shop").build()))
                .as("the halves leave subnets for new networks")
                .isNotEmpty();
    }

    @Test
    void aRuleThatTakesTheLocalSubnets() throws IOException {
        sh(engine.host(), RULE);
        assertNamedAndFixed(NEIGHBOUR, "ip rule 32765 (table 51820: default dev vpn0) takes the traffic");
    }

    @Test
    void aSplitTunnelAndASecondRouterAreHealthy() throws IOException {
        sh(
                engine.host(),
                "ip route add 100.64.0.0/10 dev vpn0 table 52; ip rule add table 52;"
                        + " ip route prepend default via 10.64.0.1 dev vpn0 onlink");
        assertThat(conditions()).isEmpty();
    }
}
