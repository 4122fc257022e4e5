package io.skep.network;

import static io.skep.network.TestHosts.sh;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.NetworkSettings;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.NetworkMember;
import io.skep.engine.record.PortBinding;
import io.skep.engine.record.PortBindings;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What is closed under Docker is closed under Skep, with the real iptables. */
@Timeout(180)
@Tag("privileged")
final class FilteredPortsTest {
    private static final String HOST = "192.0.2.1";
    private static final String HOST_IPV6 = "2001:db8::1";

    /** The kernel completes a handshake between namespaces within the call. */
    private static final int DROPPED_MILLIS = 300;

    private TestEngineHost engine;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        engine = new TestEngineHost(directory);
    }

    @AfterEach
    void stop() throws IOException {
        try (TestEngineHost _ = engine) {
            engine.shutDown();
            assertThat(
                            host(
                                    "iptables-save; ip6tables-save; iptables-legacy-save; ip6tables-legacy-save; nft list tables"))
                    .doesNotContainIgnoringCase("skep");
        }
    }

    private String host(String script) throws IOException {
        return sh(engine.host(), script);
    }

    private TestContainer server(String network, String address, int port) throws IOException {
        PortBinding binding = PortBinding.newBuilder()
                .setHostIp(address)
                .setHostPort(Integer.toString(port))
                .build();
        TestContainer container = engine.create(ContainerRecord.newBuilder()
                .setName("web" + port)
                .setHostConfig(HostConfig.newBuilder()
                        .setNetworkMode(network)
                        .putPortBindings(
                                "80/tcp",
                                PortBindings.newBuilder().addBindings(binding).build())));
        container.start();
        container.serve();
        return container;
    }

    private boolean isOpen(String address, int port) throws IOException {
        return isOpen(engine.outside(), address, port);
    }

    private static boolean isOpen(NetworkNamespace from, String address, int port) throws IOException {
        return from.run(() -> {
            try (Socket socket = new Socket()) {
                socket.connect(new InetSocketAddress(InetAddress.ofLiteral(address), port), DROPPED_MILLIS);
                return true;
            } catch (SocketTimeoutException | ConnectException e) {
                return false;
            }
        });
    }

    /** Repairs the rules, after which nothing may differ. */
    private void reconcile() throws IOException {
        assertThat(engine.networking().reconcileOnce(true, _ -> true).repairs())
                .allMatch(repair -> repair.failure() == null);
        assertThat(engine.networking().differences(List.of())).isEmpty();
    }

    @Test
    void theChainExistsWithoutContainers() throws IOException {
        engine.restart(NetworkSettings.DEFAULT);
        host("iptables -A DOCKER-USER -s 192.0.2.2 -j DROP; ip6tables -A DOCKER-USER -s 2001:db8::100 -j DROP");
        server("bridge", "", 8080);
        assertThat(isOpen(HOST, 8080)).isFalse();
        assertThat(isOpen(HOST_IPV6, 8080)).isFalse();
        assertThat(isOpen(engine.host(), "127.0.0.1", 8080)).isTrue();
        assertThat(isOpen(engine.host(), HOST_IPV6, 8080)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"nft", "legacy"})
    void theAdministratorsRulesComeFirst(String backend) throws Exception {
        String four = "iptables-" + backend;
        String six = "ip6tables-" + backend;
        host(four + " -A FORWARD -j ACCEPT; " + six + " -A FORWARD -j ACCEPT");
        engine.networks()
                .create(CreateNetwork.newBuilder()
                        .setName("six")
                        .setEnableIpv6(true)
                        .build());
        TestContainer web = server("six", "", 8080);
        String address = web.record().getEndpointsOrThrow("six").getIpAddress();
        TestHosts.await("IPv6 is forwarded", () -> isOpen(HOST_IPV6, 8080));

        for (String match : List.of(
                "-s 192.0.2.2", "-i u0", "-d " + address + " -p tcp --dport 80", "-m conntrack --ctorigdstport 8080")) {
            host(four + " -A DOCKER-USER " + match + " -j DROP");
            assertThat(isOpen(HOST, 8080)).as(match).isFalse();
            for (String verdict : List.of("RETURN", "ACCEPT")) {
                host(four + " -I DOCKER-USER -j " + verdict);
                assertThat(isOpen(HOST, 8080)).as(verdict).isTrue();
            }
            host(four + " -F DOCKER-USER");
        }
        host(six + " -A DOCKER-USER -s 2001:db8::100 -j DROP");
        assertThat(isOpen(HOST_IPV6, 8080)).isFalse();

        host(four + " -A DOCKER-USER -s 192.0.2.9 -j RETURN; " + four + " -A DOCKER-USER -i u0 -j DROP");
        String rules = host(four + " -S DOCKER-USER");
        // The order that an earlier release has left.
        host("%1$s -D FORWARD -j DOCKER-USER; %1$s -A FORWARD -j DOCKER-USER".formatted(four));
        engine.restart(NetworkSettings.DEFAULT, web);
        assertThat(isOpen(HOST, 8080)).isFalse();
        host(four + " -F FORWARD");
        reconcile();
        assertThat(isOpen(HOST, 8080)).isFalse();
        assertThat(host(four + " -S DOCKER-USER")).isEqualTo(rules);
    }

    @Test
    void aRulesetThatNftHasSavedLoadsAgain() throws IOException {
        server("bridge", "", 8080);
        host("saved=$(nft list ruleset); nft flush ruleset; echo \"$saved\" | nft -f -");
        assertThat(engine.networking().differences(List.of())).isEmpty();
        assertThat(isOpen(HOST, 8080)).isTrue();
        host("ip6tables -A DOCKER-USER -j DROP");
        assertThat(isOpen(HOST_IPV6, 8080)).isFalse();
    }

    @Test
    void aRuleAtTheTopOfForwardSurvivesANewNetwork() throws IOException {
        server("bridge", "", 8080);
        host("iptables -I FORWARD -s 192.0.2.2 -j DROP");
        engine.networks().create(CreateNetwork.newBuilder().setName("shop").build());
        assertThat(isOpen(HOST, 8080)).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"ip6tables-nft", "ip6tables-legacy"})
    void aRelayedClientMustPassDockerUserAndTheInputRules(String six) throws Exception {
        host(six + " -A INPUT -p tcp --dport 8080 -j ACCEPT; " + six + " -A INPUT -p tcp --dport 8081 -j DROP");
        server("bridge", "", 8080);
        server("bridge", "", 8081);
        TestHosts.await("the port is relayed", () -> isOpen(HOST_IPV6, 8080));
        try (var _ = TestContainer.greet(engine.host(), new InetSocketAddress(22), "host")) {
            host(six + " -A DOCKER-USER -i u0 -j DROP");
            assertThat(isOpen(HOST_IPV6, 8080)).isFalse();
            assertThat(isOpen(HOST_IPV6, 22)).isTrue();
        }

        host("""
                %1$s -N allowed
                %1$s -A allowed -s 2001:db8::100 -m comment --comment 'not -j DROP' -j ACCEPT
                %1$s -I DOCKER-USER -j allowed
                """.formatted(six));
        reconcile();
        assertThat(isOpen(HOST_IPV6, 8080)).isTrue();
        assertThat(isOpen(HOST_IPV6, 8081)).isFalse();

        host(six + " -I DOCKER-USER -m conntrack --ctorigdstport 8080 -j DROP");
        reconcile();
        assertThat(isOpen(HOST_IPV6, 8080)).isFalse();

        host(six + " -F DOCKER-USER; " + six + " -F allowed; " + six + " -X allowed");
        reconcile();
        assertThat(isOpen(HOST_IPV6, 8080)).isTrue();
        assertThat(host(six + " -S")).doesNotContain("MARK");
    }

    /** Forwarding bypasses the host's input rules, which an upgrade must not do to an existing network. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void theMeshForwardsIpv6ClientsOnlyOnALabelledNetwork(boolean labelled) throws IOException {
        engine.networks()
                .create(CreateNetwork.newBuilder()
                        .setName("six")
                        .setEnableIpv6(true)
                        .putAllLabels(labelled ? Map.of("io.skep.ipv6-nat", "true") : Map.of())
                        .build());
        TestContainer web = server("six", "", 8080);
        LocalNetwork gateway = engine.networks().gatewayBridge();
        gateway.join(
                web.id(),
                NetworkMember.newBuilder().setIpv4Address("172.24.248.2/21").build());
        String address = web.record().getEndpointsOrThrow("six").getGlobalIpv6Address();
        assertThat(engine.networks().location(web.id()).orElseThrow().ipv6())
                .isEqualTo(labelled ? InetAddress.ofLiteral(address) : null);
        gateway.leave(web.id());
    }

    @Test
    void aPortOnAllIpv4AddressesIsClosedOverIpv6() throws Exception {
        TestContainer four = server("bridge", "0.0.0.0", 8080);
        TestContainer both = server("bridge", "", 8081);
        for (int start = 0; start < 2; start++) {
            TestHosts.await("the other port is relayed", () -> isOpen(HOST_IPV6, 8081));
            assertThat(isOpen(HOST, 8080)).isTrue();
            assertThat(isOpen(HOST_IPV6, 8080)).isFalse();
            engine.restart(NetworkSettings.DEFAULT, four, both);
        }
    }

    @Test
    void dockersPortsInASavedRulesetOpenNothing() throws IOException {
        String address = server("bridge", "", 8080)
                .record()
                .getEndpointsOrThrow("bridge")
                .getIpAddress();
        host("""
                ip link add docker0 type bridge
                ip address add 172.17.0.1/16 dev docker0
                iptables -N DOCKER
                iptables -t nat -N DOCKER
                iptables -t nat -A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
                iptables -t nat -A DOCKER ! -i br-old -p tcp --dport 9000 -j DNAT --to-destination %s:80
                iptables -t nat -A DOCKER ! -i docker0 -p tcp --dport 9001 -j DNAT --to-destination 172.17.0.2:80
                """.formatted(address));
        assertThat(isOpen(HOST, 9000)).isTrue();
        reconcile();
        assertThat(isOpen(HOST, 9000)).isFalse();
        assertThat(host("iptables -t nat -S DOCKER")).contains("--dport 9001");
    }

    @Test
    void theGatewayIsNoWayAroundIccFalse() throws IOException {
        engine.networks()
                .create(CreateNetwork.newBuilder()
                        .setName("apart")
                        .putOptions(LocalNetwork.OPTION_ICC, "false")
                        .build());
        TestContainer one = server("apart", "", 8080);
        TestContainer other = server("apart", "", 8081);
        for (List<TestContainer> pair : List.of(List.of(one, other), List.of(other, one))) {
            var peer = pair.getLast().record().getEndpointsOrThrow("apart");
            sh(pair.getFirst().namespace(), "ip route add " + peer.getIpAddress() + " via " + peer.getGateway());
        }
        assertThat(isOpen(
                        one.namespace(),
                        other.record().getEndpointsOrThrow("apart").getIpAddress(),
                        80))
                .isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"off", "on", "no-drop"})
    void aHostThatDidNotForwardForwardsOnlyForContainers(String before) throws IOException {
        int value = before.equals("on") ? 1 : 0;
        host("sysctl net.ipv4.ip_forward=" + value + " net.ipv6.conf.all.forwarding=" + value);
        NetworkSettings usual = NetworkSettings.DEFAULT;
        engine.restart(new NetworkSettings(
                List.of(),
                usual.bridge(),
                before.equals("no-drop") ? NetworkSettings.Forwarding.ALL : usual.forwarding(),
                List.of(),
                Map.of(),
                List.of(),
                List.of(),
                List.of(),
                NetworkSettings.Ipv6Relay.ALL_CLIENTS));
        engine.networks()
                .create(CreateNetwork.newBuilder()
                        .setName("six")
                        .setEnableIpv6(true)
                        .build());
        server("six", "", 8080);
        assertThat(isOpen(HOST, 8080)).isTrue();
        for (String program : List.of("iptables", "ip6tables")) {
            assertThat(host(program + " -S FORWARD"))
                    .contains(before.equals("off") ? "FORWARD DROP" : "FORWARD ACCEPT");
        }
    }
}
