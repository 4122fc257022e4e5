package io.skep.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import io.skep.common.EngineException;
import io.skep.common.network.NetworkSettings;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.EndpointIpamConfig;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.NetworkIpam;
import io.skep.engine.record.NetworkIpamConfig;
import io.skep.engine.record.NetworkRecord;
import io.skep.engine.record.NetworkReference;
import io.skep.engine.record.PortBinding;
import io.skep.engine.record.PortBindings;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortReservations;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Sandboxes on local networks, in the real kernel. After each test the host must be as it was before. */
@Timeout(180)
@Tag("privileged")
final class LocalNetworkingTest {
    private static final String HOST_ADDRESS = "192.0.2.1";
    private static final String OUTSIDE_ADDRESS = "192.0.2.2";

    private TestEngineHost engine;
    private NetworkNamespace host;
    private NetworkNamespace outside;
    private String before;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        engine = new TestEngineHost(directory);
        host = engine.host();
        outside = engine.outside();
        TestHosts.await(
                "the link-local address is assigned",
                () -> in(host, "ip", "address").contains("fe80::"));
        before = hostState();
    }

    @AfterEach
    void assertNothingLeaked() throws Exception {
        try (TestEngineHost _ = engine) {
            assertThat(engine.networking().differences(List.of())).isEmpty();
            engine.shutDown();
            assertThat(hostState()).isEqualTo(before);
        }
    }

    private String hostState() throws Exception {
        StringBuilder hostState = new StringBuilder();
        hostState.append(in(host, "ip", "-o", "link").replaceAll(" state \\S+| qlen \\d+", ""));
        hostState.append(in(host, "ip", "-o", "address").replaceAll("(?m) tentative| *\\\\ *valid_lft.*$", ""));
        hostState.append(in(host, "ip", "route"));
        hostState.append(ruleset());
        if (Files.exists(engine.runDirectory())) {
            try (var files = Files.walk(engine.runDirectory())) {
                hostState.append(files.filter(each -> !Files.isDirectory(each))
                        .map(Path::toString)
                        .collect(Collectors.joining("\n")));
            }
        }
        return hostState.toString();
    }

    /** Omits iptables' tables once Skep's chains are gone: DOCKER-USER and the FORWARD policy stay, as with Docker. */
    private String ruleset() throws IOException {
        return in(host, "nft", "list", "ruleset").replaceAll("(?s)table ip6? filter \\{(?:(?!SKEP).)*?\n}\n", "");
    }

    private static String in(NetworkNamespace namespace, String... command) throws IOException {
        Process process = namespace.run(
                () -> new ProcessBuilder(command).redirectErrorStream(true).start());
        return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    /** Returns a server's greeting, with a long timeout. */
    private static String fetch(NetworkNamespace from, String address, int port) throws IOException {
        return fetch(from, address, port, 15);
    }

    /** Returns the greeting of a server that should be unreachable, and waits only briefly. */
    private static String fetchBriefly(NetworkNamespace from, String address, int port) throws IOException {
        return fetch(from, address, port, 1);
    }

    private static String fetch(NetworkNamespace from, String address, int port, int seconds) throws IOException {
        String command = "busybox nc -w " + seconds + " " + address + " " + port;
        return in(from, "sh", "-c", "timeout " + (seconds + 1) + " " + command + " </dev/null 2>/dev/null")
                .strip();
    }

    private static String address(TestContainer container, String network) {
        return container.record().getEndpointsOrThrow(network).getIpAddress();
    }

    private static HostConfig mode(String mode) {
        return HostConfig.newBuilder().setNetworkMode(mode).build();
    }

    private static HostConfig publishing(String mode, String port, String... hostPorts) {
        PortBindings.Builder bindings = PortBindings.newBuilder();
        for (String each : hostPorts) {
            int colon = each.lastIndexOf(':');
            bindings.addBindings(PortBinding.newBuilder()
                    .setHostIp(colon < 0 ? "" : each.substring(0, colon))
                    .setHostPort(each.substring(colon + 1)));
        }
        return HostConfig.newBuilder()
                .setNetworkMode(mode)
                .putPortBindings(port, bindings.build())
                .build();
    }

    private static CreateNetwork.Builder network(String name) {
        return CreateNetwork.newBuilder().setName(name);
    }

    private static void assertRejected(EngineException.Kind kind, String text, Runnable operation) {
        assertThatThrownBy(operation::run)
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(kind))
                .hasMessageContaining(text);
    }

    private TestContainer create(String name, HostConfig config) {
        return engine.create(ContainerRecord.newBuilder().setName(name).setHostConfig(config));
    }

    private TestContainer run(String name, HostConfig config) {
        TestContainer container = create(name, config);
        container.start();
        return container;
    }

    /** Starts a container that sends its name to each client of port 80. */
    private TestContainer server(String name, HostConfig config) throws IOException {
        TestContainer container = run(name, config);
        container.serve();
        return container;
    }

    @Test
    void defaultBridgeProvidesAddressesNamesAndEgress() throws Exception {
        TestContainer one = run(
                "one",
                HostConfig.newBuilder()
                        .addExtraHosts("elsewhere:192.0.2.7")
                        .addExtraHosts("up:host-gateway")
                        .addDns("192.0.2.53")
                        .build());
        TestContainer two = run("two", HostConfig.getDefaultInstance());
        assertThat(address(one, "bridge")).isEqualTo("172.24.0.2");
        assertThat(address(two, "bridge")).isEqualTo("172.24.0.3");
        EndpointSettings endpoint = one.record().getEndpointsOrThrow("bridge");
        assertThat(endpoint.getGateway()).isEqualTo("172.24.0.1");
        assertThat(endpoint.getMacAddress()).isEqualTo("02:42:ac:18:00:02");
        assertThat(in(one.namespace(), "ip", "-o", "link", "show", "eth0")).contains("02:42:ac:18:00:02");

        assertThat(in(one.namespace(), "busybox", "ping", "-c1", "-W3", "172.24.0.3"))
                .contains("1 packets received");
        assertThat(in(one.namespace(), "busybox", "ping", "-c1", "-W3", OUTSIDE_ADDRESS))
                .contains("1 packets received");
        // Unpublished addresses are unreachable from outside, even with a route.
        in(outside, "ip", "route", "add", "172.24.0.0/16", "via", HOST_ADDRESS);
        assertThat(in(outside, "busybox", "ping", "-c1", "-W1", "172.24.0.2")).contains("0 packets received");
        in(outside, "ip", "route", "del", "172.24.0.0/16");

        Path directory = engine.directory(one.id());
        String shortId = one.id().substring(0, 12);
        assertThat(directory.resolve("hosts"))
                .content()
                .startsWith("127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n")
                .endsWith("192.0.2.7\telsewhere\n172.24.0.1\tup\n172.24.0.2\t" + shortId + "\n");
        assertThat(directory.resolve("hostname")).hasContent(shortId);
        assertThat(directory.resolve("resolv.conf")).content().startsWith("nameserver 192.0.2.53\n");
        assertThat(engine.networks()
                        .inspect("bridge")
                        .getContainersOrThrow(one.id())
                        .getIpv4Address())
                .isEqualTo("172.24.0.2/16");

        one.stop();
        one.start();
        assertThat(address(one, "bridge")).isEqualTo("172.24.0.2");
    }

    @Test
    void publishedPortIsReachableFromEverywhere() throws Exception {
        TestContainer web = server("web", publishing("bridge", "80/tcp", "8080"));
        TestContainer other = run("other", HostConfig.getDefaultInstance());
        engine.networks().create(network("apart").build());
        TestContainer apart = run("apart", mode("apart"));
        assertThat(fetch(outside, HOST_ADDRESS, 8080)).isEqualTo("web");
        assertThat(fetch(host, HOST_ADDRESS, 8080)).isEqualTo("web");
        assertThat(fetch(host, "127.0.0.1", 8080)).isEqualTo("web");
        assertThat(fetch(host, "::1", 8080)).isEqualTo("web");
        assertThat(fetch(host, "172.24.0.1", 8080)).isEqualTo("web");
        assertThat(fetch(other.namespace(), HOST_ADDRESS, 8080)).isEqualTo("web");
        assertThat(fetch(other.namespace(), "172.24.0.1", 8080)).isEqualTo("web");
        assertThat(fetch(apart.namespace(), HOST_ADDRESS, 8080)).isEqualTo("web");
        // Hairpin NAT.
        assertThat(fetch(web.namespace(), HOST_ADDRESS, 8080)).isEqualTo("web");
        // The container port is reachable only within its network.
        assertThat(fetchBriefly(apart.namespace(), address(web, "bridge"), 80)).isEmpty();
        assertThat(fetch(other.namespace(), address(web, "bridge"), 80)).isEqualTo("web");
        assertThat(web.record().getPortsOrThrow("80/tcp").getBindingsList())
                .containsExactly(PortBinding.newBuilder()
                        .setHostIp("0.0.0.0")
                        .setHostPort("8080")
                        .build());
        web.stop();
        assertThat(fetchBriefly(outside, HOST_ADDRESS, 8080)).isEmpty();
        assertThat(engine.networking().ports(web.id())).isEmpty();
    }

    @Test
    void containerCannotReachHostLoopback() throws Exception {
        TestContainer one = run("one", HostConfig.getDefaultInstance());
        try (Closeable _ =
                TestContainer.greet(host, new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 7777), "no")) {
            assertThat(fetch(host, "127.0.0.1", 7777)).isEqualTo("no");
            in(one.namespace(), "ip", "route", "add", "127.0.0.0/8", "via", "172.24.0.1");
            in(one.namespace(), "ip", "address", "del", "127.0.0.1/8", "dev", "lo");
            in(
                    one.namespace(),
                    "sh",
                    "-c",
                    "echo 1 > /proc/sys/net/ipv4/conf/all/route_localnet; ip route del local 127.0.0.0/8 table local");
            assertThat(fetchBriefly(one.namespace(), "127.0.0.1", 7777)).isEmpty();
        }
    }

    @Test
    void rejectsPortsInUse() throws Exception {
        TestContainer first = run("first", publishing("bridge", "80/tcp", "8080"));
        TestContainer second = create("second", publishing("bridge", "80/tcp", "8080"));
        assertRejected(
                EngineException.Kind.INTERNAL,
                "Bind for 0.0.0.0:8080 failed: port is already allocated",
                second::start);
        TestContainer at = create("at", publishing("bridge", "80/tcp", HOST_ADDRESS + ":8080"));
        assertRejected(
                EngineException.Kind.INTERNAL,
                "Bind for " + HOST_ADDRESS + ":8080 failed: port is already allocated",
                at::start);
        first.stop();
        second.start();

        try (Closeable _ = TestContainer.greet(host, new InetSocketAddress(9090), "other")) {
            TestContainer third = create("third", publishing("bridge", "80/tcp", "9090"));
            assertRejected(
                    EngineException.Kind.INTERNAL,
                    "failed to bind host port 0.0.0.0:9090/tcp: address already in use",
                    third::start);
            TestContainer range = run("range", publishing("bridge", "80/tcp", "9090-9095"));
            assertThat(range.record().getPortsOrThrow("80/tcp").getBindings(0).getHostPort())
                    .isEqualTo("9091");
        }
        TestContainer any = run("any", publishing("bridge", "53/udp", ""));
        assertThat(Integer.parseInt(
                        any.record().getPortsOrThrow("53/udp").getBindings(0).getHostPort()))
                .isGreaterThan(1024);
        assertRejected(
                EngineException.Kind.INVALID,
                "invalid port specification: \"99999\"",
                () -> create("", publishing("bridge", "80/tcp", "99999")));
        if (!PortReservations.hasSctp()) {
            assertRejected(
                    EngineException.Kind.INVALID,
                    "failed to publish port 80/sctp: the kernel has no SCTP support",
                    () -> create("", publishing("bridge", "80/sctp", "9001")));
        }
    }

    @Test
    void resolvesContainerNames() throws Exception {
        engine.networks()
                .create(network("shop")
                        .setIpam(NetworkIpam.newBuilder()
                                .addConfig(NetworkIpamConfig.newBuilder()
                                        .setSubnet("10.77.0.0/24")
                                        .setIpRange("10.77.0.128/25")
                                        .setGateway("10.77.0.254")
                                        .putAuxiliaryAddresses("printer", "10.77.0.129")))
                        .putOptions("com.docker.network.bridge.name", "br-shop")
                        .build());
        TestContainer db = engine.create(ContainerRecord.newBuilder()
                .setName("db")
                .setHostConfig(mode("shop"))
                .putEndpoints(
                        "shop",
                        EndpointSettings.newBuilder()
                                .addAliases("database")
                                .setIpamConfig(EndpointIpamConfig.newBuilder().setIpv4Address("10.77.0.9"))
                                .build()));
        db.start();
        TestContainer app = run("app", mode("shop"));
        assertThat(address(db, "shop")).isEqualTo("10.77.0.9");
        assertThat(address(app, "shop")).isEqualTo("10.77.0.128");
        assertThat(in(host, "ip", "-o", "-4", "address", "show", "br-shop")).contains("10.77.0.254/24");
        for (String name : List.of("db", "DATABASE", "db.shop", db.id().substring(0, 12))) {
            assertThat(in(app.namespace(), "busybox", "nslookup", name, "127.0.0.11"))
                    .contains("10.77.0.9");
        }
        assertThat(in(app.namespace(), "busybox", "nslookup", "10.77.0.9", "127.0.0.11"))
                .contains("db.shop");
        assertThat(engine.directory(app.id()).resolve("resolv.conf"))
                .content()
                .startsWith("nameserver 127.0.0.11\n")
                .contains("ndots:0");
        TestContainer stranger = run("stranger", HostConfig.getDefaultInstance());
        assertThat(in(stranger.namespace(), "busybox", "ping", "-c1", "-W1", "10.77.0.9"))
                .contains("0 packets received");
        db.stop();
        assertThat(in(app.namespace(), "busybox", "nslookup", "db", "127.0.0.11"))
                .doesNotContain("10.77.0.9");
        app.rename("worker");
        assertThat(in(app.namespace(), "busybox", "nslookup", "worker", "127.0.0.11"))
                .contains("10.77.0.128");

        assertRejected(
                EngineException.Kind.FORBIDDEN,
                "has active endpoints (name:\"worker\"",
                () -> engine.networks().remove("shop"));
        assertRejected(
                EngineException.Kind.CONFLICT,
                "network with name shop already exists",
                () -> engine.networks().create(network("shop").build()));
        assertRejected(
                EngineException.Kind.FORBIDDEN,
                "Pool overlaps with other one",
                () -> engine.networks()
                        .create(network("again")
                                .setIpam(NetworkIpam.newBuilder()
                                        .addConfig(
                                                NetworkIpamConfig.newBuilder().setSubnet("10.77.0.0/16")))
                                .build()));
        assertRejected(
                EngineException.Kind.INVALID,
                "unsupported network option \"speed\"",
                () -> engine.networks()
                        .create(network("fast").putOptions("speed", "high").build()));
        assertRejected(
                EngineException.Kind.FORBIDDEN,
                "bridge is a pre-defined network and cannot be removed",
                () -> engine.networks().remove("bridge"));
    }

    @Test
    void forwardsExternalQueriesToConfiguredDnsServers() throws Exception {
        DatagramChannel server = outside.run(() ->
                DatagramChannel.open(StandardProtocolFamily.INET).bind(new InetSocketAddress(OUTSIDE_ADDRESS, 53)));
        try (server) {
            Thread.startVirtualThread(() -> answer(server));
            engine.networks().create(network("shop").build());
            TestContainer app =
                    run("app", mode("shop").toBuilder().addDns(OUTSIDE_ADDRESS).build());
            assertThat(in(app.namespace(), "busybox", "nslookup", "-type=a", "far.example", "127.0.0.11"))
                    .contains("192.0.2.42");
        }
    }

    /** Responds to every query with the address 192.0.2.42. */
    private static void answer(DatagramChannel server) {
        try {
            ByteBuffer message = ByteBuffer.allocate(512);
            while (true) {
                SocketAddress client = server.receive(message.clear());
                message.putShort(2, (short) 0x8180).putShort(6, (short) 1).putShort(10, (short) 0);
                message.put(new byte[] {(byte) 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, (byte) 192, 0, 2, 42});
                server.send(message.flip(), client);
            }
        } catch (IOException e) {
            // The test is over.
        }
    }

    @Test
    void isolatesInternalAndNoIccNetworks() throws Exception {
        engine.networks().create(network("inside").setInternal(true).build());
        TestContainer one = run("one", mode("inside"));
        TestContainer two = run("two", mode("inside"));
        assertThat(in(one.namespace(), "ip", "route")).doesNotContain("default");
        assertThat(in(one.namespace(), "busybox", "ping", "-c1", "-W3", address(two, "inside")))
                .contains("1 packets received");
        in(
                one.namespace(),
                "ip",
                "route",
                "add",
                "default",
                "via",
                engine.networks().inspect("inside").getIpam().getConfig(0).getGateway());
        assertThat(in(one.namespace(), "busybox", "ping", "-c1", "-W1", OUTSIDE_ADDRESS))
                .contains("0 packets received");

        engine.networks()
                .create(network("quiet")
                        .putOptions("com.docker.network.bridge.enable_icc", "false")
                        .build());
        TestContainer three = run("three", mode("quiet"));
        TestContainer four = run("four", mode("quiet"));
        assertThat(in(three.namespace(), "busybox", "ping", "-c1", "-W1", address(four, "quiet")))
                .contains("0 packets received");
        assertThat(in(three.namespace(), "busybox", "ping", "-c1", "-W3", OUTSIDE_ADDRESS))
                .contains("1 packets received");
    }

    @Test
    void namesInterfacesAsTheirEndpointsAsk() throws Exception {
        for (String name : List.of("shop", "backend", "admin")) {
            engine.networks().create(network(name).build());
        }
        TestContainer app = engine.create(ContainerRecord.newBuilder()
                .setName("app")
                .setHostConfig(mode("shop"))
                .putEndpoints("backend", withInterface("eth0")));
        app.start();
        assertRejected(
                EngineException.Kind.CONFLICT,
                "already has an interface eth0",
                () -> app.connect("admin", withInterface("eth0")));
        assertRejected(
                EngineException.Kind.INVALID,
                "invalid interface name",
                () -> app.connect("admin", withInterface("a\" b")));
        app.connect("admin", withInterface("mgmt"));

        assertThat(in(app.namespace(), "ip", "address", "show", "eth0")).contains(address(app, "backend"));
        assertThat(in(app.namespace(), "ip", "address", "show", "eth1")).contains(address(app, "shop"));
        assertThat(in(app.namespace(), "ip", "address", "show", "mgmt")).contains(address(app, "admin"));
    }

    private static EndpointSettings withInterface(String name) {
        return EndpointSettings.newBuilder()
                .putDriverOpts("com.docker.network.endpoint.ifname", name)
                .build();
    }

    @Test
    void connectsAndDisconnectsRunningContainer() throws Exception {
        engine.networks().create(network("shop").build());
        engine.networks().create(network("backend").build());
        TestContainer app = run("app", publishing("shop", "80/tcp", "8080"));
        TestContainer cache = run("cache", mode("backend"));
        assertThat(in(app.namespace(), "busybox", "nslookup", "cache", "127.0.0.11"))
                .doesNotContain(address(cache, "backend"));
        app.connect(
                "backend", EndpointSettings.newBuilder().addAliases("client").build());
        assertThat(in(app.namespace(), "busybox", "nslookup", "cache", "127.0.0.11"))
                .contains(address(cache, "backend"));
        assertThat(in(cache.namespace(), "busybox", "nslookup", "client", "127.0.0.11"))
                .contains(address(app, "backend"));
        assertThat(in(app.namespace(), "busybox", "ping", "-c1", "-W3", address(cache, "backend")))
                .contains("1 packets received");
        assertRejected(
                EngineException.Kind.FORBIDDEN,
                "endpoint with name app already exists in network backend",
                () -> app.connect("backend", EndpointSettings.getDefaultInstance()));
        app.disconnect("shop");
        assertThat(in(app.namespace(), "ip", "route")).contains("default via ", "dev eth1");
        assertRejected(
                EngineException.Kind.FORBIDDEN, "is not connected to network shop", () -> app.disconnect("shop"));
        app.connect("shop", EndpointSettings.getDefaultInstance());
        app.stop();
        app.disconnect("backend");
        app.start();
        assertThat(in(app.namespace(), "ip", "-o", "link")).contains("eth0").doesNotContain("eth1");
        assertThat(engine.networks().inspect("backend").getContainersMap()).containsOnlyKeys(cache.id());
    }

    private static NetworkIpam lanIpam() {
        return NetworkIpam.newBuilder()
                .addConfig(NetworkIpamConfig.newBuilder()
                        .setSubnet("192.0.2.0/24")
                        .setIpRange("192.0.2.53/32")
                        .setGateway(OUTSIDE_ADDRESS))
                .build();
    }

    @Test
    void containerGetsAddressOnHostLan() throws Exception {
        engine.networks()
                .create(network("lan-here")
                        .setConfigOnly(true)
                        .setIpam(lanIpam())
                        .putOptions("parent", "u0")
                        .build());
        engine.networks()
                .create(network("lan")
                        .setDriver("macvlan")
                        .setConfigFrom(NetworkReference.newBuilder().setNetwork("lan-here"))
                        .build());
        TestContainer proxy = server("proxy", publishing("lan", "80/tcp", "8080"));
        String address = address(proxy, "lan");
        assertThat(address).isEqualTo("192.0.2.53");
        assertThat(fetch(outside, address, 80)).isEqualTo("proxy");
        assertThat(fetchBriefly(outside, HOST_ADDRESS, 8080))
                .as("published ports")
                .isEmpty();
        assertThat(in(proxy.namespace(), "ip", "route")).contains("default via " + OUTSIDE_ADDRESS + " dev eth0");
        assertThat(in(host, "ip", "link")).doesNotContain("veth");

        engine.networks().create(network("shop").build());
        proxy.connect("shop", EndpointSettings.getDefaultInstance());
        assertThat(in(proxy.namespace(), "ip", "-o", "link")).contains("eth0", "eth1");
        proxy.disconnect("lan");
        assertThat(in(proxy.namespace(), "ip", "-o", "link")).contains("eth1").doesNotContain("eth0");
        proxy.connect("lan", EndpointSettings.getDefaultInstance());
        assertThat(fetch(outside, address(proxy, "lan"), 80)).isEqualTo("proxy");
    }

    @Test
    void rejectsUnusableParentInterface() throws Exception {
        CreateNetwork.Builder lan = network("lan").setDriver("macvlan").setIpam(lanIpam());
        assertRejected(
                EngineException.Kind.INVALID,
                "none was specified; use -o parent=INTERFACE with one of lo, ",
                () -> engine.networks().create(lan.build()));
        lan.putOptions("parent", "eth7");
        assertRejected(
                EngineException.Kind.INVALID,
                "eth7 was not found",
                () -> engine.networks().create(lan.build()));
        lan.putOptions("parent", "u0").putOptions("macvlan_mode", "fast");
        assertRejected(
                EngineException.Kind.INVALID,
                "unsupported macvlan network option \"macvlan_mode=fast\"",
                () -> engine.networks().create(lan.build()));

        engine.networks()
                .create(network("shared")
                        .setDriver("ipvlan")
                        .setIpam(lanIpam())
                        .putOptions("parent", "u0")
                        .build());
        if (in(host, "ip", "link", "add", "link", "u0", "name", "probe", "type", "ipvlan")
                .isEmpty()) {
            in(host, "ip", "link", "delete", "probe");
            assertThat(fetch(outside, address(server("proxy", mode("shared")), "shared"), 80))
                    .isEqualTo("proxy");
        } else {
            assertThatThrownBy(() -> run("proxy", mode("shared")))
                    .hasMessageContaining("the kernel has no ipvlan support");
        }
    }

    @Test
    void keepsVlanInterfaceWhileInUse() throws Exception {
        CreateNetwork.Builder lan =
                network("lan").setDriver("macvlan").setIpam(lanIpam()).putOptions("parent", "u0.50");
        in(host, "ip", "link", "add", "link", "u0", "name", "u0.9", "type", "vlan", "id", "9");
        if (in(host, "ip", "link").contains("u0.9@")) {
            String one = engine.networks().create(lan.build());
            String two = engine.networks().create(lan.setName("two").build());
            engine.networks().remove(one);
            TestContainer app = run("app", mode("two"));
            assertThat(in(app.namespace(), "ip", "link")).contains("eth0@");
            assertThat(in(host, "ip", "link")).contains("u0.50@");
            app.stop();
            engine.networks().remove(two);
            engine.networks().create(lan.putOptions("parent", "u0.9").build());
            engine.networks().remove("two");
            assertThat(in(host, "ip", "link")).contains("u0.9@").doesNotContain("u0.50");
            in(host, "ip", "link", "delete", "u0.9");
        } else {
            assertRejected(
                    EngineException.Kind.INTERNAL,
                    "8021q module",
                    () -> engine.networks().create(lan.build()));
            assertThat(engine.networks().all())
                    .extracting(NetworkRecord::getName)
                    .doesNotContain("lan");
        }
    }

    @Test
    void supportsIpv6() throws Exception {
        String id = engine.networks().create(network("six").setEnableIpv6(true).build());
        NetworkRecord six = engine.networks().inspect(id);
        assertThat(six.getIpam().getConfigList()).hasSize(2);
        TestContainer web = server("web", publishing("six", "80/tcp", "8080"));
        TestContainer app = run("app", mode("six"));
        EndpointSettings endpoint = web.record().getEndpointsOrThrow("six");
        assertThat(endpoint.getGlobalIpv6Address()).startsWith("fd00:").endsWith("::2");
        assertThat(in(app.namespace(), "busybox", "nslookup", "-type=aaaa", "web", "127.0.0.11"))
                .contains(endpoint.getGlobalIpv6Address());
        assertThat(in(app.namespace(), "busybox", "ping", "-6", "-c1", "-W3", "2001:db8::100"))
                .contains("1 packets received");
        assertThat(fetch(outside, "2001:db8::1", 8080)).isEqualTo("web");
        assertThat(fetch(app.namespace(), "2001:db8::1", 8080)).isEqualTo("web");
        assertThat(web.record().getPortsOrThrow("80/tcp").getBindingsList())
                .extracting(PortBinding::getHostIp)
                .containsExactly("0.0.0.0", "::");
    }

    @Test
    void restoresSandboxesAfterCrash() throws Exception {
        engine.networks().create(network("shop").build());
        TestContainer web = server("web", publishing("shop", "80/tcp", "8080"));
        run("gone", HostConfig.getDefaultInstance());
        engine.restart(NetworkSettings.DEFAULT, web);
        assertThat(fetch(outside, HOST_ADDRESS, 8080)).isEqualTo("web");
        assertThat(fetch(host, "::1", 8080)).isEqualTo("web");
        assertThat(in(host, "ip", "-o", "link")).doesNotContain("skep0");
        TestContainer app = run("app", mode("shop"));
        assertThat(address(app, "shop")).isNotEqualTo(address(web, "shop"));
        assertThat(in(app.namespace(), "busybox", "nslookup", "web", "127.0.0.11"))
                .contains(address(web, "shop"));
        assertThat(in(web.namespace(), "busybox", "nslookup", "app", "127.0.0.11"))
                .contains(address(app, "shop"));
        assertRejected(
                EngineException.Kind.INTERNAL,
                "Bind for 0.0.0.0:8080 failed: port is already allocated",
                create("second", publishing("bridge", "80/tcp", "8080"))::start);
        web.stop();
        assertThat(fetchBriefly(outside, HOST_ADDRESS, 8080)).isEmpty();
    }

    @Test
    void removesStaleSandboxes() throws Exception {
        run("lost", publishing("bridge", "80/tcp", "8080"));
        Path sandboxes = engine.runDirectory().resolve("netns");
        assertThat(in(host, "ip", "-o", "link")).contains("veth", "skep0");
        assertThat(in(host, "nft", "list", "ruleset")).contains("dport 8080");
        assertThat(sandboxes).isNotEmptyDirectory();
        engine.restart(NetworkSettings.DEFAULT);
        assertThat(in(host, "ip", "-o", "link")).doesNotContain("veth", "skep0");
        assertThat(ruleset()).isEmpty();
        assertThat(sandboxes).isEmptyDirectory();
    }

    private static NetworkSettings with(NetworkSettings.DefaultBridge bridge) {
        return new NetworkSettings(
                List.of(),
                bridge,
                NetworkSettings.Forwarding.CONTAINERS,
                List.of("192.0.2.7", "2001:db8::7"),
                Map.of("bridge", Map.of("com.docker.network.driver.mtu", "1400")),
                List.of("192.0.2.53"),
                List.of("shop.example"),
                List.of("ndots:2"),
                NetworkSettings.Ipv6Relay.ALL_CLIENTS);
    }

    private static NetworkSettings.DefaultBridge externalBridge(String link) {
        return new NetworkSettings.DefaultBridge(
                link, NetworkSettings.Addresses.DEFAULT, Optional.empty(), 0, true, true, "");
    }

    @Test
    void appliesDefaultBridgeSettings() throws Exception {
        engine.restart(with(new NetworkSettings.DefaultBridge(
                "",
                new NetworkSettings.Addresses("172.30.0.1/16", "172.30.4.0/24", "172.30.0.9"),
                Optional.of(new NetworkSettings.Addresses("", "fd00:7::/64", "")),
                1400,
                false,
                true,
                HOST_ADDRESS)));
        TestContainer app = run(
                "app",
                publishing("bridge", "80/tcp", "8080").toBuilder()
                        .addExtraHosts("up:host-gateway")
                        .build());
        assertThat(in(app.namespace(), "ip", "-o", "address"))
                .contains("inet 172.30.4.0/16 brd 172.30.255.255", "inet6 fd00:7::2/64")
                .doesNotContain("inet 172.30.0.");
        assertThat(in(app.namespace(), "ip", "link")).contains("mtu 1400");
        assertThat(in(app.namespace(), "ip", "route")).contains("default via 172.30.0.9 ");
        assertThat(in(app.namespace(), "ip", "-6", "route")).contains("default via fd00:7::1 ");
        assertThat(in(host, "ip", "-o", "address")).contains("inet 172.30.0.1/16", "inet6 fd00:7::1/64");
        assertThat(in(host, "bridge", "-d", "link")).contains("isolated on");
        assertThat(in(host, "nft", "list", "ruleset")).contains("ip daddr " + HOST_ADDRESS + " tcp dport 8080");
        Path files = engine.directory(app.id());
        assertThat(Files.readString(files.resolve("resolv.conf")))
                .isEqualTo("nameserver 192.0.2.53\nsearch shop.example\noptions ndots:2\n");
        assertThat(Files.readString(files.resolve("hosts"))).contains("192.0.2.7\tup\n2001:db8::7\tup\n");
    }

    @Test
    void defaultBridgeCanBeExternalOrDisabled() throws Exception {
        assertThatThrownBy(() -> engine.restart(with(externalBridge("br7"))))
                .hasMessage("configured bridge br7 not found; create it first");
        in(host, "ip", "link", "add", "br7", "type", "bridge");
        in(host, "ip", "address", "add", "172.29.9.5/24", "dev", "br7");
        String addresses = in(host, "ip", "-4", "-o", "address", "show", "br7");
        engine.restart(with(externalBridge("br7")));
        EndpointSettings endpoint =
                run("one", HostConfig.getDefaultInstance()).record().getEndpointsOrThrow("bridge");
        assertThat(endpoint.getIpAddress()).isEqualTo("172.29.9.1");
        assertThat(endpoint.getGateway()).isEqualTo("172.29.9.5");
        assertThat(in(host, "bridge", "link")).contains("master br7");
        engine.shutDown();
        assertThat(in(host, "ip", "-4", "-o", "address", "show", "br7")).isEqualTo(addresses);
        in(host, "ip", "link", "delete", "br7");

        engine.restart(with(externalBridge(NetworkSettings.DefaultBridge.DISABLED)));
        assertThat(run("two", HostConfig.getDefaultInstance()).record().getEndpointsMap())
                .containsOnlyKeys("none");
        engine.shutDown();
        engine.restart(NetworkSettings.DEFAULT);
        assertThat(address(run("three", HostConfig.getDefaultInstance()), "bridge"))
                .isEqualTo("172.24.0.2");
    }

    @Test
    void rejectsInvalidContainerSettings() {
        engine.networks().create(network("shop").build());
        Map.of(
                        "host_config {extra_hosts: 'name'}", "bad format for add-host",
                        "host_config {dns: 'name'}", "invalid DNS server: name",
                        "config {exposed_ports: '80/icmp'}", "unknown protocol",
                        "config {exposed_ports: '90-80/tcp'}", "invalid port specification",
                        "host_config {network_mode: 'container:web' publish_all_ports: true}", "conflicting options",
                        "host_config {network_mode: 'none'} endpoints {key: 'shop' value {}}",
                                "private (none) or host mode",
                        "endpoints {key: 'bridge' value {aliases: 'web'}}",
                                "only for containers in user defined networks",
                        "endpoints {key: 'bridge' value {ipam_config {ipv4_address: '172.24.0.9'}}}",
                                "user defined networks only",
                        "endpoints {key: 'shop' value {mac_address: '02:42'}}", "invalid MAC address")
                .forEach((record, message) -> assertThatThrownBy(
                                () -> engine.create(TextFormat.parse(record, ContainerRecord.class).toBuilder()))
                        .isInstanceOfSatisfying(
                                EngineException.class,
                                e -> assertThat(e.kind()).isEqualTo(EngineException.Kind.INVALID))
                        .hasMessageContaining(message));
    }

    @Test
    void publishesPortRangesAndExposedPorts() throws Exception {
        ContainerRecord.Builder record = ContainerRecord.newBuilder()
                .setName("web")
                .setHostConfig(publishing("bridge", "79-81/tcp", "9079-9081").toBuilder()
                        .setPublishAllPorts(true));
        record.getConfigBuilder().addExposedPorts("53/udp");
        TestContainer web = engine.create(record);
        web.start();
        web.serve();
        assertThat(web.record().getPortsMap()).containsOnlyKeys("79/tcp", "80/tcp", "81/tcp", "53/udp");
        assertThat(web.record().getPortsOrThrow("81/tcp").getBindings(0).getHostPort())
                .isEqualTo("9081");
        assertThat(fetch(outside, HOST_ADDRESS, 9080)).isEqualTo("web");
    }

    @Test
    void linkAliasResolvesOnlyInTheLinkingContainer() throws Exception {
        engine.networks().create(network("shop").build());
        TestContainer db = run("db", mode("shop"));
        TestContainer web = engine.create(ContainerRecord.newBuilder()
                .setName("web")
                .setHostConfig(mode("shop"))
                .putEndpoints(
                        "shop",
                        EndpointSettings.newBuilder().addLinks("db:database").build()));
        web.start();
        assertThat(in(web.namespace(), "busybox", "nslookup", "database", "127.0.0.11"))
                .contains(address(db, "shop"));
        assertThat(in(db.namespace(), "busybox", "nslookup", "database", "127.0.0.11"))
                .doesNotContain(address(db, "shop"));
    }

    @Test
    void sharesTheNamespaceOfARunningContainer() throws Exception {
        TestContainer web = run("web", HostConfig.getDefaultInstance());
        run("agent", mode("host"));
        for (String reference : List.of("web", web.id(), web.id().substring(0, 4))) {
            assertThat(run("sidecar", mode("container:" + reference)).record().getSandboxKey())
                    .isEqualTo(web.record().getSandboxKey());
        }
        assertThat(run("sidecar", mode("container:agent")).record().getSandboxKey())
                .isEqualTo("/proc/1/ns/net");
        web.stop();
        assertRejected(
                EngineException.Kind.CONFLICT,
                "non running container: web",
                () -> run("sidecar", mode("container:web")));
    }
}
