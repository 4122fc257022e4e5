package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.EngineException;
import io.skep.common.network.NetworkSettings;
import io.skep.containerd.ContainerdTasks;
import io.skep.engine.record.Config;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.NetworkingConfig;
import io.skep.engine.record.PortBinding;
import io.skep.engine.record.PortBindings;
import io.skep.engine.runtime.Runtimes;
import io.skep.linux.AtomicFiles;
import io.skep.network.LocalNetworking;
import io.skep.network.NetworkFiles;
import io.skep.network.Networks;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/**
 * Real containers on local networks: what their processes see, and what their records say. The host is a network
 * namespace, and a second one reaches it at 192.0.2.1.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(180)
@Tag("privileged")
final class ContainerNetworkingTest {
    private static final String HOST_ADDRESS = "192.0.2.1";
    private static final String OUTSIDE_ADDRESS = "192.0.2.100";

    private TestEngine engine;
    private Path namespaces;
    private NetworkNamespace host;
    private NetworkNamespace outside;

    @SuppressWarnings("NullAway.Init") // created at each start of the engine
    private Networks networks;

    @SuppressWarnings("NullAway.Init")
    private LocalNetworking networking;

    private String before;

    @BeforeAll
    void start() throws Exception {
        namespaces = Files.createTempDirectory(Path.of("/var/tmp"), "skep-network-test");
        host = NetworkNamespace.create(namespaces.resolve("host"));
        outside = NetworkNamespace.create(namespaces.resolve("outside"));
        in(host, "ip", "link", "add", "uplink", "type", "veth", "peer", "name", "toward");
        Process process = new ProcessBuilder(
                        "nsenter",
                        "--net=" + namespaces.resolve("host"),
                        "ip",
                        "link",
                        "set",
                        "toward",
                        "netns",
                        namespaces.resolve("outside").toString())
                .inheritIO()
                .start();
        assertThat(process.waitFor()).isZero();
        in(host, "ip", "address", "add", HOST_ADDRESS + "/24", "dev", "uplink");
        in(host, "ip", "link", "set", "uplink", "up");
        in(outside, "ip", "address", "add", OUTSIDE_ADDRESS + "/24", "dev", "toward");
        in(outside, "ip", "link", "set", "toward", "up");
        engine = new TestEngine(Config.newBuilder().addCmd("sh").build(), (directory, executor, events) -> {
            Path root = engineRoot();
            networks = new Networks(
                    root.resolve("networks"),
                    root.resolve("run"),
                    host,
                    NetworkSettings.DEFAULT,
                    InstantSource.system(),
                    events);
            networking = new LocalNetworking(
                    networks,
                    root.resolve("run/netns"),
                    new NetworkFiles(directory, NetworkSettings.DEFAULT),
                    executor);
            return networking;
        });
    }

    private Path engineRoot() {
        return namespaces.resolve("engine");
    }

    @AfterAll
    void stop() throws Exception {
        engine.close();
        NetworkNamespace.delete(namespaces.resolve("host"));
        NetworkNamespace.delete(namespaces.resolve("outside"));
        AtomicFiles.deleteTree(namespaces);
    }

    @BeforeEach
    void recordHostState() throws Exception {
        before = hostState();
    }

    /** After each test the host is as it was before it. */
    @AfterEach
    void assertNothingLeaked() throws Exception {
        assertThat(networking.differences(List.of())).isEmpty();
        engine.clear();
        networks.prune(_ -> true);
        networks.close();
        assertThat(hostState()).isEqualTo(before);
    }

    private String hostState() throws Exception {
        StringBuilder hostState = new StringBuilder();
        hostState.append(in(host, "ip", "-o", "link").replaceAll(" state \\S+| qlen \\d+", ""));
        hostState.append(in(host, "ip", "-o", "address").replaceAll("(?m) tentative| *\\\\ *valid_lft.*$", ""));
        hostState.append(in(host, "ip", "route"));
        // DOCKER-USER and the FORWARD policy stay in iptables' tables, as with Docker.
        hostState.append(
                in(host, "nft", "list", "ruleset").replaceAll("(?s)table ip6? filter \\{(?:(?!SKEP).)*?\n}\n", ""));
        if (Files.exists(engineRoot().resolve("run"))) {
            try (var files = Files.walk(engineRoot().resolve("run"))) {
                hostState.append(files.filter(each -> !Files.isDirectory(each))
                        .map(Path::toString)
                        .collect(Collectors.joining("\n")));
            }
        }
        return hostState.toString();
    }

    private static String in(NetworkNamespace namespace, String... command) throws IOException {
        Process process = namespace.run(
                () -> new ProcessBuilder(command).redirectErrorStream(true).start());
        return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    /** Returns a server's greeting, and waits long for it. */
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

    private static NetworkNamespace of(Container container) {
        return NetworkNamespace.at(Path.of(container.record().getSandboxKey()));
    }

    private static String address(Container container, String network) {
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

    private Container create(String name, CreateContainer request) {
        return engine.containers().create(name, request, "");
    }

    private Container sleeper(String name, HostConfig host) throws Exception {
        Container container = create(name, TestEngine.createRequest(host, "sleep", "100000"));
        container.start();
        return container;
    }

    /** Starts a container that sends its name to each client of port 80. */
    private Container server(String name, HostConfig host) throws Exception {
        Container container = create(
                name,
                TestEngine.createRequest(
                        host,
                        "sh",
                        "-c",
                        "echo 'echo " + name + "' > /tmp/say; chmod 755 /tmp/say; "
                                + "busybox nc -ll -p 80 -e sh /tmp/say & while ! grep -q ':0050 ' /proc/net/tcp6"
                                + " /proc/net/tcp; do sleep 0.01; done; echo up; wait"));
        container.start();
        TestEngine.awaitLine(container, "up");
        return container;
    }

    @Test
    void providesNetworkFilesAndContainerNetworkMode() throws Exception {
        assertThat(engine.run(TestEngine.createRequest(
                        "sh", "-c", "cat /etc/hosts | grep 172.24; cat /etc/hostname; echo $HOSTNAME")))
                .hasSize(3)
                .first()
                .asString()
                .startsWith("172.24.0.2");
        Container one = sleeper("one", HostConfig.getDefaultInstance());
        assertThat(engine.run(TestEngine.createRequest(
                        mode("container:one"),
                        "sh",
                        "-c",
                        "busybox ip -o -4 address show eth0; grep -c 172.24.0.2 /etc/hosts")))
                .hasSize(2)
                .anySatisfy(line -> assertThat(line).contains("172.24.0.2/16"))
                .contains("1");
        assertThat(engine.run(TestEngine.createRequest(mode("none"), "sh", "-c", "busybox ip -o link | busybox wc -l")))
                .containsExactly("1");
        assertThat(engine.run(TestEngine.createRequest(
                        HostConfig.newBuilder().putTmpfs("/etc", "").build(),
                        "sh",
                        "-c",
                        "grep -c 172.24 /etc/hosts; ls /etc")))
                .as("what is mounted over /etc does not hide the files in it")
                .containsExactly("1", "hostname", "hosts", "resolv.conf");
        Container early = create("early", TestEngine.createRequest("true"));
        Container late = create("late", TestEngine.createRequest(mode("container:early"), "true"));
        assertRejected(
                EngineException.Kind.CONFLICT,
                "cannot join network of a non running container: " + early.id(),
                late::start);
        // Not NOT_FOUND, on which clients pull an image.
        assertRejected(
                EngineException.Kind.INVALID,
                "No such container: missing",
                () -> create("", TestEngine.createRequest(mode("container:missing"), "true")));
        assertRejected(
                EngineException.Kind.INVALID,
                "network nowhere not found",
                () -> create("", TestEngine.createRequest(mode("nowhere"), "true")));
        Container ofHost = sleeper("ofhost", mode("host"));
        assertThat(networks.inspect("host").getContainersMap()).containsKey(ofHost.id());
        assertThat(one.record().getSandboxKey()).isNotEmpty();
    }

    @Test
    void recordFollowsTheSandbox() throws Exception {
        Container web = sleeper("web", publishing("bridge", "80/tcp", "8080"));
        assertThat(address(web, "bridge")).isEqualTo("172.24.0.2");
        assertThat(web.record().getPortsOrThrow("80/tcp").getBindings(0).getHostPort())
                .isEqualTo("8080");
        Container second =
                create("second", TestEngine.createRequest(publishing("bridge", "80/tcp", "8080"), "sleep", "100"));
        assertRejected(EngineException.Kind.INTERNAL, "port is already allocated", second::start);
        assertThat(second.record().getState().getError()).contains("on endpoint second (");

        web.stop("KILL", null);
        assertThat(address(web, "bridge")).isEmpty();
        assertThat(web.record().getSandboxKey()).isEmpty();
        assertThat(web.record().getPortsMap()).isEmpty();
        second.start();
        assertThat(address(second, "bridge"))
                .as("the failed start has released its address")
                .isEqualTo("172.24.0.2");
    }

    @Test
    void connectsDisconnectsAndRenamesContainer() throws Exception {
        networks.create(network("shop").build());
        networks.create(network("backend").build());
        Container app = create(
                "app",
                TestEngine.createRequest(mode("shop"), "sleep", "100000").toBuilder()
                        .setNetworkingConfig(NetworkingConfig.newBuilder()
                                .putEndpointsConfig(
                                        "shop",
                                        EndpointSettings.newBuilder()
                                                .addAliases("client")
                                                .build()))
                        .build());
        app.start();
        assertThat(engine.run(TestEngine.createRequest(mode("shop"), "busybox", "ping", "-c1", "-W3", "client")))
                .anySatisfy(line -> assertThat(line).contains("1 packets received"));
        engine.containers().rename(app, "worker");
        assertThat(in(of(app), "busybox", "nslookup", "worker", "127.0.0.11")).contains(address(app, "shop"));

        app.connections().connect("backend", EndpointSettings.getDefaultInstance());
        assertThat(app.record().getEndpointsMap()).containsOnlyKeys("shop", "backend");
        app.connections().disconnect("shop");
        assertThat(app.record().getEndpointsMap()).containsOnlyKeys("backend");
        app.connections().connect("shop", EndpointSettings.getDefaultInstance());
        app.stop("KILL", null);
        app.connections().disconnect("backend");
        app.start();
        assertThat(app.record().getEndpointsMap()).containsOnlyKeys("shop");
    }

    private static HostConfig linked(String... links) {
        return HostConfig.newBuilder().addAllLinks(List.of(links)).build();
    }

    @Test
    void legacyLinksWorkOnDefaultBridge() throws Exception {
        CreateContainer.Builder request = TestEngine.createRequest("sleep", "100000").toBuilder();
        request.getConfigBuilder().addEnv("KEY=value").addEnv("PATH=/bin").addExposedPorts("80/tcp");
        request.getConfigBuilder()
                .addExposedPorts("53/udp")
                .addExposedPorts("81/tcp")
                .addExposedPorts("82/tcp");
        Container one = create("one", request.build());
        Container two = create("two", TestEngine.createRequest(linked("one:my-db", "one"), "sleep", "100000"));
        assertThat(two.record().getHostConfig().getLinksList()).containsExactly("/one:/two/my-db", "/one:/two/one");
        assertRejected(
                EngineException.Kind.CONFLICT,
                "Cannot link to a non running container: /one AS /two/my-db",
                two::start);
        one.start();
        two.start();
        String shortId = one.id().substring(0, 12);
        Path hosts =
                engine.fixture.directory.resolve("containers").resolve(two.id()).resolve("hosts");
        assertThat(hosts)
                .content()
                .contains("172.24.0.2\tmy-db " + shortId + " one\n172.24.0.2\tone " + shortId + "\n172.24.0.3\t");
        assertThat(two.record().getLinkEnvironmentList())
                .contains(
                        "MY_DB_NAME=/two/my-db",
                        "MY_DB_PORT=udp://172.24.0.2:53",
                        "MY_DB_PORT_53_UDP_PROTO=udp",
                        "MY_DB_PORT_80_TCP=tcp://172.24.0.2:80",
                        "MY_DB_PORT_80_TCP_ADDR=172.24.0.2",
                        "MY_DB_PORT_80_TCP_PORT=80",
                        "MY_DB_PORT_80_TCP_END=tcp://172.24.0.2:82",
                        "MY_DB_ENV_KEY=value",
                        "ONE_ENV_KEY=value")
                .doesNotContain("MY_DB_ENV_PATH=/bin");
        assertThat(Files.readString(Path.of("/proc", two.record().getState().getPid() + "", "environ")))
                .contains("MY_DB_PORT_80_TCP=tcp://172.24.0.2:80\0");

        one.stop("KILL", null);
        Container between = sleeper("between", HostConfig.getDefaultInstance());
        assertThat(address(between, "bridge")).isEqualTo("172.24.0.2");
        one.start();
        assertThat(hosts)
                .content()
                .contains("172.24.0.4\tmy-db " + shortId + " one\n")
                .doesNotContain("172.24.0.2");

        assertRejected(
                EngineException.Kind.INVALID,
                "could not get container for nobody: No such container: nobody",
                () -> create("", TestEngine.createRequest(linked("nobody:x"), "true")));
        assertRejected(
                EngineException.Kind.INVALID,
                "host type networking can't be used with links",
                () -> create(
                        "",
                        TestEngine.createRequest(
                                linked("one").toBuilder().setNetworkMode("host").build(), "true")));
    }

    @Test
    void removesSingleLink() throws Exception {
        sleeper("db", HostConfig.getDefaultInstance());
        Container web = sleeper("web", linked("db:one", "db:two"));
        Path hosts =
                engine.fixture.directory.resolve("containers").resolve(web.id()).resolve("hosts");
        engine.containers().removeLink("web/one");
        assertThat(web.record().getHostConfig().getLinksList()).containsExactly("/db:/web/two");
        assertThat(hosts).content().contains("\ttwo ").doesNotContain("\tone ");
        // The link stays removed when the linked container restarts.
        Container db = engine.containers().require("db");
        db.stop("KILL", null);
        db.start();
        assertThat(hosts).content().contains("\ttwo ").doesNotContain("\tone ");
        assertRejected(
                EngineException.Kind.NOT_FOUND,
                "No such container: web/one",
                () -> engine.containers().removeLink("web/one"));
        assertRejected(
                EngineException.Kind.CONFLICT,
                "Conflict, cannot remove the default link name of the container",
                () -> engine.containers().removeLink("web"));
    }

    @Test
    void restoresEndpointsAfterCrash() throws Exception {
        networks.create(network("shop").build());
        Container web = server("web", publishing("shop", "80/tcp", "8080"));
        Container gone = sleeper("gone", HostConfig.getDefaultInstance());
        String address = address(web, "shop");
        // One container exits while the engine is down.
        networking.closeSockets();
        engine.instance.close();
        new ContainerdTasks(engine.fixture.containerd, Runtimes.CALL_TIMEOUT)
                .kill(gone.id(), "", SignalNames.KILL, true);
        engine.restart();
        Container again = engine.containers().require("web");
        assertThat(fetch(outside, HOST_ADDRESS, 8080)).isEqualTo("web");
        Container app = sleeper("app", mode("shop"));
        assertThat(address(app, "shop")).isNotEqualTo(address);
        assertThat(in(of(app), "busybox", "nslookup", "web", "127.0.0.11")).contains(address);
        assertThat(in(of(again), "busybox", "nslookup", "app", "127.0.0.11")).contains(address(app, "shop"));
        Container second =
                create("second", TestEngine.createRequest(publishing("bridge", "80/tcp", "8080"), "sleep", "100"));
        assertRejected(
                EngineException.Kind.INTERNAL,
                "Bind for 0.0.0.0:8080 failed: port is already allocated",
                second::start);
        again.stop("KILL", null);
        assertThat(fetchBriefly(outside, HOST_ADDRESS, 8080)).isEmpty();
    }
}
