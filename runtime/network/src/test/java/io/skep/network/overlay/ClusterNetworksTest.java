package io.skep.network.overlay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.network.Subnet;
import io.skep.gossip.Gossip;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.service.ServiceNetwork.Backend;
import io.skep.network.service.ServiceNetwork.Location;
import io.skep.network.service.ServiceNetwork.Port;
import io.skep.network.service.ServiceNetwork.Task;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests two cluster nodes in network namespaces that are connected by a veth pair. */
@Timeout(60)
@Tag("privileged")
final class ClusterNetworksTest {
    private static final OverlayNetwork WEB = network("web0000000000000000000000", "web", "10.0.1.1/24", 4097, false);
    private static final OverlayNetwork INGRESS =
            network("ingress000000000000000000", "ingress", "10.0.0.1/24", 4096, true);
    private static final InetAddress VIRTUAL = Subnet.address("10.0.1.100");

    @TempDir
    private Path directory;

    private final GossipHub hub = new GossipHub();
    private final RecordingServiceNetwork servicesOfOne = new RecordingServiceNetwork();
    private final RecordingServiceNetwork servicesOfOther = new RecordingServiceNetwork();
    private final Set<InetAddress> dead = ConcurrentHashMap.newKeySet();
    private final Map<InetAddress, Integer> asked = new ConcurrentHashMap<>();
    private NetworkNamespace hostOne;
    private NetworkNamespace hostOther;
    private ClusterNetworks one;
    private ClusterNetworks other;

    private static OverlayNetwork network(String id, String name, String gateway, int identifier, boolean ingress) {
        return new OverlayNetwork(
                id,
                name,
                List.of(new OverlayNetwork.Segment(identifier, List.of(Subnet.parse(gateway)))),
                0,
                false,
                ingress,
                false);
    }

    @BeforeEach
    void connectHosts() throws IOException {
        hostOne = NetworkNamespace.create(directory.resolve("one"));
        hostOther = NetworkNamespace.create(directory.resolve("other"));
        String end = directory.resolve("other").toString();
        run(hostOne, "ip", "link", "add", "u0", "mtu", "1400", "type", "veth", "peer", "name", "u0", "netns", end);
        run(hostOne, "ip", "address", "add", "192.0.2.1/24", "dev", "u0");
        run(hostOther, "ip", "address", "add", "192.0.2.2/24", "dev", "u0");
        run(hostOne, "ip", "link", "set", "u0", "up");
        run(hostOther, "ip", "link", "set", "u0", "up");
        one = node(hostOne, "a", servicesOfOne);
        other = node(hostOther, "b", servicesOfOther);
    }

    @AfterEach
    void deleteAll() throws IOException {
        one.close();
        other.close();
        for (String each : List.of("", "a", "b")) {
            try (var files = Files.list(directory.resolve(each))) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    NetworkNamespace.delete(file);
                }
            }
        }
    }

    private static String run(NetworkNamespace namespace, String... command) throws IOException {
        return namespace.run(() -> {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        });
    }

    private ClusterNetworks node(NetworkNamespace host, String name, RecordingServiceNetwork services)
            throws IOException {
        return new ClusterNetworks(
                host, directory.resolve(name), "skep test", services, hub::open, new FakePinger(dead, asked));
    }

    private static NodeNetworkConfig place(String id, String address, @Nullable OverlayNetwork ingress, String own) {
        InetAddress at = Subnet.address(address);
        return new NodeNetworkConfig(
                id, at, at, at, 0, List.of(), List.of(), List.of(), "docker_gwbridge", ingress, Subnet.parse(own));
    }

    private static OverlayEndpoint endpoint(String name, String... addresses) {
        List<Subnet> at = Stream.of(addresses).map(Subnet::parse).toList();
        String hardware = ClusterNetworks.macAddress(at.getFirst().address());
        return new OverlayEndpoint(name, name, "veth" + name, "eth0", hardware, at);
    }

    private NetworkNamespace container(String name) throws IOException {
        return NetworkNamespace.create(directory.resolve(name));
    }

    private static EndpointAnnouncement task(String name, @Nullable InetAddress outside, Port... ports) {
        return new EndpointAnnouncement(
                "shop." + name,
                Set.of(name),
                "shop",
                "s1",
                Set.of("store"),
                VIRTUAL,
                List.of(ports),
                outside == null ? null : new Location.Local(outside));
    }

    private static boolean reaches(NetworkNamespace from, String address) throws IOException {
        return run(from, "busybox", "ping", "-c3", "-i0.2", "-W2", address).contains("bytes from");
    }

    @Test
    void anMtuTooSmallForIpv6IsNamedWithOneThatWorks() throws IOException {
        List<Subnet> gateways = List.of(Subnet.parse("10.0.1.1/24"), Subnet.parse("fd00:1::1/64"));
        OverlayNetwork dual = new OverlayNetwork(
                WEB.id(), "dual", List.of(new OverlayNetwork.Segment(4097, gateways)), 0, false, false, false);
        OverlayEndpoint endpoint = endpoint("x", "10.0.1.2/24", "fd00:1::2/64");
        NetworkNamespace x = container("x");
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));

        run(hostOne, "ip", "link", "set", "u0", "mtu", "1280");
        assertThatThrownBy(() -> one.join(dual, endpoint, x))
                .hasMessage("network dual cannot use IPv6, which needs an MTU of 1280: the MTU of the interface with"
                        + " the address 192.0.2.1 is 1280, and encapsulation leaves 1230; raise it to 1330, or create"
                        + " the network without --ipv6");

        run(hostOne, "ip", "link", "set", "u0", "mtu", "1330");
        one.join(dual, endpoint, x);
        assertThat(run(x, "ip", "address", "show", "eth0")).contains("mtu 1280", "fd00:1::2/64");
    }

    /** Joins a container on each node, and returns the gossip deliveries that are held back from then on. */
    private List<Runnable> joinBothAndDelayGossip() throws IOException {
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", null, "10.0.0.3/24"));
        one.join(WEB, endpoint("x", "10.0.1.2/24"), container("x"));
        other.join(WEB, endpoint("y", "10.0.1.3/24"), container("y"));
        List<Runnable> delayed = new ArrayList<>();
        hub.delivery = delayed::add;
        return delayed;
    }

    @Test
    void announcementCompletesOnceOtherNodesKnowTheTask() throws IOException {
        List<Runnable> delayed = joinBothAndDelayGossip();
        ClusterNetworks owner = other;

        // The lock keeps the announcement's timeout from running.
        synchronized (owner) {
            var announced = owner.announce(WEB.id(), "y", task("y", null));
            var withdrawn = owner.withdraw(WEB.id(), "y").orElseThrow();
            assertThat(announced).isNotDone();

            delayed.removeFirst().run();
            assertThat(servicesOfOne.backends.get(VIRTUAL))
                    .containsExactly(new Backend(Subnet.address("10.0.1.3"), true));
            assertThat(announced).isCompleted();
            assertThat(withdrawn).isNotDone();

            delayed.removeFirst().run();
            assertThat(withdrawn).isCompleted();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void forgetsAContainerThatLeavesWhileItsRulesAreInstalled(boolean namespaceIsGone) throws IOException {
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        servicesOfOne.duringAttach = () -> {
            one.leave(WEB.id(), "x");
            if (namespaceIsGone) {
                throw new IOException("no such file or directory");
            }
        };

        one.join(WEB, endpoint("x", "10.0.1.2/24"), container("x"));

        assertThat(servicesOfOne.attached).isEmpty();
    }

    @Test
    void announcementGivesUpOnASilentNode() throws IOException {
        var _ = joinBothAndDelayGossip();

        assertThat(other.announce(WEB.id(), "y", task("y", null))).succeedsWithin(Duration.ofSeconds(60));
    }

    @Test
    void announcementDoesNotWaitForDockerEngines() throws IOException {
        hub.meta = "";
        var _ = joinBothAndDelayGossip();

        assertThat(other.announce(WEB.id(), "y", task("y", null))).isCompleted();
    }

    @Test
    void containersOfAllNodesReachEachOtherByNameUntilTheyLeave() throws IOException {
        assertThatThrownBy(() -> one.join(WEB, endpoint("x", "10.0.1.2/24"), container("early")))
                .hasMessageContaining("not part of");
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", null, "10.0.0.3/24"));
        NetworkNamespace x = container("x");
        one.join(WEB, endpoint("x", "10.0.1.2/24"), x);
        other.join(WEB, endpoint("y", "10.0.1.3/24"), container("y"));
        assertThat(reaches(x, "10.0.1.3")).isTrue();
        assertThat(run(x, "ip", "-o", "link", "show", "eth0")).contains("mtu 1350");

        assertThat(one.addresses(WEB.id(), "shop")).isEmpty();
        one.announce(WEB.id(), "x", task("x", null));
        other.announce(WEB.id(), "y", task("y", null));
        InetAddress atOther = Subnet.address("10.0.1.3");
        for (ClusterNetworks each : List.of(one, other)) {
            assertThat(each.addresses(WEB.id(), "shop")).containsExactly(VIRTUAL);
            assertThat(each.addresses(WEB.id(), "store")).containsExactly(VIRTUAL);
            assertThat(each.addresses(WEB.id(), "tasks.shop"))
                    .containsExactlyInAnyOrder(Subnet.address("10.0.1.2"), atOther);
            assertThat(each.addresses(WEB.id(), "y")).containsExactly(atOther);
            assertThat(each.name(WEB.id(), atOther)).contains("shop.y");
        }
        assertThat(servicesOfOne.backends.get(VIRTUAL))
                .containsExactlyInAnyOrder(new Backend(Subnet.address("10.0.1.2"), true), new Backend(atOther, true));

        other.withdraw(WEB.id(), "y");
        assertThat(one.addresses(WEB.id(), "y")).isEmpty();
        assertThat(one.addresses(WEB.id(), "tasks.shop")).containsExactly(Subnet.address("10.0.1.2"));
        assertThat(servicesOfOne.backends.get(VIRTUAL)).contains(new Backend(atOther, false));
        other.leave(WEB.id(), "y");
        assertThat(servicesOfOne.backends.get(VIRTUAL)).containsExactly(new Backend(Subnet.address("10.0.1.2"), true));
        one.leave(WEB.id(), "x");
        assertThat(servicesOfOne.backends).isEmpty();
        assertThat(directory.resolve("a")).isEmptyDirectory();
        assertThat(directory.resolve("b")).isEmptyDirectory();
    }

    @Test
    void gossipsTaskOnceRoutableAndDrainsBeforeStop() throws IOException {
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", INGRESS, "10.0.0.3/24"));
        other.join(INGRESS, endpoint("p", "10.0.0.4/24"), container("p"));
        servicesOfOther.isBusy = true;
        other.announce(INGRESS.id(), "p", task("p", Subnet.address("172.18.0.2"), new Port("tcp", 8080, 80)));
        assertThat(servicesOfOne.published).isEmpty();
        servicesOfOther.finish();
        assertThat(servicesOfOne.published).containsKey("s1");

        servicesOfOne.isBusy = true;
        var nothingNewComes = other.withdraw(INGRESS.id(), "p").orElseThrow();
        assertThat(nothingNewComes).isNotDone();
        servicesOfOne.finish();
        assertThat(nothingNewComes).isDone();
    }

    @Test
    void aTaskDoesNotStopWhileTheMeshOfAnEarlierDaemonLeadsToIt() throws IOException {
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", INGRESS, "10.0.0.3/24"));
        other.join(INGRESS, endpoint("p", "10.0.0.4/24"), container("p"));
        other.announce(INGRESS.id(), "p", task("p", Subnet.address("172.18.0.2"), new Port("tcp", 8080, 80)));
        run(hostOne, "nft", "add", "table", "ip", "skep_mesh");
        one.close();
        one = node(hostOne, "a", servicesOfOne);
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));

        var nothingNewComes = other.withdraw(INGRESS.id(), "p").orElseThrow();
        assertThat(nothingNewComes).isNotDone();
        assertThat(nothingNewComes).succeedsWithin(10, TimeUnit.SECONDS);
    }

    @Test
    void boundPortsReachOtherNodesButAreNoIngressPorts() throws IOException {
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", INGRESS, "10.0.0.3/24"));
        other.join(INGRESS, endpoint("p", "10.0.0.4/24"), container("p"));
        Port open = new Port("tcp", 8080, 80);
        Port bound = new Port("udp", 53, 5353, Subnet.address("::1"));
        EndpointAnnouncement announcement = task("p", Subnet.address("172.18.0.2"), open, bound);
        other.announce(INGRESS.id(), "p", announcement);

        assertThat(servicesOfOne.ports.get("s1")).containsExactly(List.of(open, bound));
        assertThat(announcement.record(List.of(Subnet.address("10.0.0.4"))).getIngressPortsList())
                .singleElement()
                .satisfies(port -> assertThat(port.getPublishedPort()).isEqualTo(8080));
    }

    @Test
    void knowsWhoIsAnnouncedOnTheIngressNetworkButResolvesNoName() throws IOException {
        InetAddress address = Subnet.address("10.0.0.4");
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", INGRESS, "10.0.0.3/24"));
        other.join(INGRESS, endpoint("p", "10.0.0.4/24"), container("p"));
        assertThat(one.isUnannounced(INGRESS.id(), address)).isTrue();
        assertThat(one.isUnannounced(WEB.id(), address)).isFalse();

        other.announce(INGRESS.id(), "p", task("p", Subnet.address("172.18.0.2")));
        assertThat(one.isUnannounced(INGRESS.id(), address)).isFalse();
        assertThat(one.names(INGRESS.id())).isEmpty();
    }

    @Test
    void aliasesChangeWhileATaskServesAndOutliveItsDaemon() throws IOException {
        InetAddress hostOfOther = Subnet.address("192.0.2.2");
        InetAddress y = Subnet.address("10.0.1.3");
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", null, "10.0.0.3/24"));
        one.join(WEB, endpoint("x", "10.0.1.2/24"), container("x"));
        other.join(WEB, endpoint("y", "10.0.1.3/24"), container("y"));
        other.setAliases(WEB.id(), "y", Set.of("API.internal"));
        assertThat(other.isServing(WEB.id(), "y")).isFalse();
        assertThat(one.addresses(WEB.id(), "api.internal")).isEmpty();

        other.announce(WEB.id(), "y", task("y", null));
        assertThat(other.isServing(WEB.id(), "y")).isTrue();
        for (ClusterNetworks each : List.of(one, other)) {
            assertThat(each.addresses(WEB.id(), "api.internal")).containsExactly(VIRTUAL);
            assertThat(each.addresses(WEB.id(), "tasks.api.internal")).containsExactly(y);
        }
        other.setAliases(WEB.id(), "y", Set.of("api"));
        assertThat(one.addresses(WEB.id(), "api.internal")).isEmpty();
        assertThat(one.name(WEB.id(), y)).contains("shop.y");

        one.setAliases(WEB.id(), "x", Set.of("cache"));
        one.announce(
                WEB.id(), "x", new EndpointAnnouncement("c.1", Set.of(), "c", "s2", Set.of(), null, List.of(), null));
        assertThat(other.addresses(WEB.id(), "cache")).containsExactly(Subnet.address("10.0.1.2"));
        one.withdraw(WEB.id(), "x");
        assertThat(one.isServing(WEB.id(), "x")).isFalse();
        assertThat(other.addresses(WEB.id(), "cache")).isEmpty();

        until(() -> asked.getOrDefault(hostOfOther, 0) > 1);
        hub.kill(hostOfOther);
        assertThat(one.addresses(WEB.id(), "api")).containsExactly(VIRTUAL);
        dead.add(hostOfOther);
        until(() -> one.addresses(WEB.id(), "api").isEmpty());
    }

    @Test
    void aStartingTaskServesOnlyWhileItsServiceHasNoOther() throws IOException {
        InetAddress x = Subnet.address("10.0.1.2");
        InetAddress y = Subnet.address("10.0.1.3");
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", null, "10.0.0.3/24"));
        one.join(WEB, endpoint("x", "10.0.1.2/24"), container("x"));
        other.join(WEB, endpoint("y", "10.0.1.3/24"), container("y"));

        other.announceStarting(WEB.id(), "y", task("y", null));
        assertThat(other.isServing(WEB.id(), "y")).isFalse();
        assertServedBy(y, Set.of(new Backend(y, true)));

        one.announce(WEB.id(), "x", task("x", null));
        // A disabled backend keeps its connections.
        assertServedBy(x, Set.of(new Backend(x, true), new Backend(y, false)));

        one.withdraw(WEB.id(), "x");
        assertServedBy(y, Set.of(new Backend(x, false), new Backend(y, true)));

        other.withdraw(WEB.id(), "y");
        assertThat(one.addresses(WEB.id(), "tasks.shop")).isEmpty();
        assertThat(servicesOfOne.backends).containsEntry(VIRTUAL, Set.of(new Backend(x, false)));
        assertThat(servicesOfOther.backends).isEqualTo(servicesOfOne.backends);

        other.announceStarting(WEB.id(), "y", task("y", null));
        other.announce(WEB.id(), "y", task("y", null));
        assertServedBy(y, Set.of(new Backend(x, false), new Backend(y, true)));
        other.withdraw(WEB.id(), "y");
        assertThat(one.addresses(WEB.id(), "tasks.shop")).isEmpty();
    }

    @Test
    void aTaskStaysReachableWhileItsAnnouncementIsDelayed() throws IOException {
        InetAddress y = Subnet.address("10.0.1.3");
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", null, "10.0.0.3/24"));
        one.join(WEB, endpoint("x", "10.0.1.2/24"), container("x"));
        other.join(WEB, endpoint("y", "10.0.1.3/24"), container("y"));
        other.announceStarting(WEB.id(), "y", task("y", null));
        List<Runnable> delayed = new ArrayList<>();
        hub.delivery = delayed::add;

        other.announce(WEB.id(), "y", task("y", null));
        assertServedBy(y, Set.of(new Backend(y, true)));

        hub.delivery = Runnable::run;
        delayed.forEach(Runnable::run);
        assertServedBy(y, Set.of(new Backend(y, true)));
        assertThat(hub.keys(Gossip.ENDPOINTS)).containsExactly("y");
    }

    private void assertServedBy(InetAddress task, Set<Backend> backends) {
        for (ClusterNetworks each : List.of(one, other)) {
            assertThat(each.addresses(WEB.id(), "store")).containsExactly(VIRTUAL);
            assertThat(each.addresses(WEB.id(), "tasks.shop")).containsExactly(task);
        }
        assertThat(servicesOfOne.backends).containsEntry(VIRTUAL, backends);
        assertThat(servicesOfOther.backends).containsEntry(VIRTUAL, backends);
    }

    private static void until(BooleanSupplier condition) {
        // The test has a time limit.
        while (!condition.getAsBoolean()) {
            LockSupport.parkNanos(1_000_000);
        }
    }

    @Test
    void disablesTasksOnUnreachableHostUnlessLast() throws IOException {
        InetAddress hostOfOther = Subnet.address("192.0.2.2");
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", INGRESS, "10.0.0.3/24"));
        one.join(WEB, endpoint("x", "10.0.1.2/24"), container("x"));
        one.announce(WEB.id(), "x", task("x", null));
        other.join(WEB, endpoint("y", "10.0.1.3/24"), container("y"));
        other.announce(WEB.id(), "y", task("y", null));
        other.join(INGRESS, endpoint("p", "10.0.0.4/24"), container("p"));
        other.announce(INGRESS.id(), "p", task("p", Subnet.address("172.18.0.2"), new Port("tcp", 8080, 80)));
        Backend here = new Backend(Subnet.address("10.0.1.2"), true);
        InetAddress y = Subnet.address("10.0.1.3");

        until(() -> asked.getOrDefault(hostOfOther, 0) > 1);
        dead.add(hostOfOther);
        until(() -> Set.of(here, new Backend(y, false)).equals(servicesOfOne.backends.get(VIRTUAL)));
        until(() -> servicesOfOne.silent.contains(y));
        // There is no other task for the published port: one that may answer is better than none.
        assertThat(servicesOfOne.published.get("s1"))
                .containsExactly(new Task(Subnet.address("10.0.0.4"), true, new Location.SkepNode(hostOfOther)));

        dead.clear();
        until(() -> Set.of(here, new Backend(y, true)).equals(servicesOfOne.backends.get(VIRTUAL)));
    }

    @Test
    void resetsTheConnectionsWithALostHostUnlessItsAddressIsInUseAgain() throws IOException {
        InetAddress hostOfOther = Subnet.address("192.0.2.2");
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", null, "10.0.0.3/24"));
        one.join(WEB, endpoint("x", "10.0.1.2/24"), container("x"));
        other.join(WEB, endpoint("y", "10.0.1.3/24"), container("y"));
        other.announce(WEB.id(), "y", task("y", null));
        other.join(WEB, endpoint("fixed", "10.0.1.4/24"), container("fixed"));
        until(() -> asked.getOrDefault(hostOfOther, 0) > 1);

        hub.kill(hostOfOther);
        one.join(WEB, endpoint("moved", "10.0.1.4/24"), container("moved"));
        dead.add(hostOfOther);

        until(() -> servicesOfOne.reset.equals(Set.of(VIRTUAL, Subnet.address("10.0.1.3"))));
    }

    @Test
    void tasksOutliveTheirDaemonButNotTheirHost() throws IOException {
        InetAddress hostOfOther = Subnet.address("192.0.2.2");
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", INGRESS, "10.0.0.3/24"));
        one.join(WEB, endpoint("x", "10.0.1.2/24"), container("x"));
        one.announce(WEB.id(), "x", task("x", null));
        NetworkNamespace y = container("y");
        other.join(WEB, endpoint("y", "10.0.1.3/24"), y);
        other.announce(WEB.id(), "y", task("y", null));
        other.join(INGRESS, endpoint("p", "10.0.0.4/24"), container("p"));
        other.announce(INGRESS.id(), "p", task("p", Subnet.address("172.18.0.2"), new Port("tcp", 8080, 80)));
        Backend ofX = new Backend(Subnet.address("10.0.1.2"), true);
        InetAddress atY = Subnet.address("10.0.1.3");
        until(() -> asked.getOrDefault(hostOfOther, 0) > 1);

        hub.kill(hostOfOther);
        other.close();
        // The orphaned task keeps its connections. New ones go to tasks with a running daemon, if there are any.
        assertThat(servicesOfOne.backends.get(VIRTUAL)).containsExactlyInAnyOrder(ofX, new Backend(atY, false));
        assertThat(one.addresses(WEB.id(), "tasks.shop")).containsExactly(ofX.address());
        assertThat(servicesOfOne.peers).containsExactly(hostOfOther);
        assertThat(servicesOfOne.published.get("s1"))
                .containsExactly(new Task(Subnet.address("10.0.0.4"), true, new Location.SkepNode(hostOfOther)));
        one.leave(WEB.id(), "x");
        assertThat(directory.resolve("a/overlay-web000000000")).doesNotExist();

        NetworkNamespace z = container("z");
        other = node(hostOther, "b", servicesOfOther);
        other.adopt(WEB, endpoint("y", "10.0.1.3/24"), y);
        other.configure(place("b", "192.0.2.2", INGRESS, "10.0.0.3/24"));
        other.announce(WEB.id(), "y", task("y", null));
        one.join(WEB, endpoint("z", "10.0.1.4/24"), z);
        assertThat(servicesOfOne.backends.get(VIRTUAL)).containsExactly(new Backend(atY, true));

        hub.kill(hostOfOther);
        assertThat(one.addresses(WEB.id(), "y")).containsExactly(atY);
        assertThat(servicesOfOne.backends.get(VIRTUAL)).containsExactly(new Backend(atY, true));
        dead.add(hostOfOther);
        until(() ->
                servicesOfOne.backends.isEmpty() && servicesOfOne.published.isEmpty() && servicesOfOne.peers.isEmpty());
        assertThat(one.addresses(WEB.id(), "shop")).isEmpty();
    }

    @Test
    void reportsExternalDamage() throws IOException {
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", null, "10.0.0.3/24"));
        NetworkNamespace x = container("x");
        one.join(WEB, endpoint("x", "10.0.1.2/24"), x);
        other.join(WEB, endpoint("y", "10.0.1.3/24"), container("y"));
        one.announce(WEB.id(), "x", task("x", null));
        other.announce(WEB.id(), "y", task("y", null));
        AllocatedAddress ofX = new AllocatedAddress(WEB.id(), Subnet.address("10.0.1.2"), "shop.1", true);
        AllocatedAddress ofY = new AllocatedAddress(WEB.id(), Subnet.address("10.0.1.3"), "shop.2", true);
        assertThat(differences(ofX, ofY)).isEmpty();
        assertThat(differences()).isEmpty();
        AllocatedAddress ofEndedTask = new AllocatedAddress(WEB.id(), ofX.address(), "job.1", false);
        assertThat(differences(ofEndedTask, ofX, ofY)).isEmpty();

        NetworkNamespace web = NetworkNamespace.at(directory.resolve("a/overlay-web000000000"));
        run(web, "bridge", "fdb", "delete", "02:42:0a:00:01:03", "dev", "vxlan0", "dst", "192.0.2.2");
        run(web, "ip", "link", "add", "left", "type", "bridge");
        run(x, "ip", "address", "delete", "10.0.1.2/24", "dev", "eth0");
        NetworkNamespace.create(directory.resolve("a/overlay-gone"));
        assertThat(differences(ofX, new AllocatedAddress(WEB.id(), Subnet.address("10.0.1.4"), "shop.3", true)))
                .containsExactlyInAnyOrder(
                        "10.0.1.3 is unreachable: no neighbor or FDB entry points to node 192.0.2.2",
                        "interface left is stale: no container uses it",
                        "interface eth0 is missing address 10.0.1.2/24",
                        "stale namespace of a network without local containers (" + directory + "/a/overlay-gone)",
                        "DNS resolves shop.y (10.0.1.3), which is unknown to the managers",
                        "shop.3 (10.0.1.4) is running, but its node has not announced it: it is missing from DNS and"
                                + " load balancing");
    }

    private List<String> differences(AllocatedAddress... given) throws IOException {
        NetworkDiff differences = new NetworkDiff(Map.of());
        try (NftablesComparison comparison = new NftablesComparison(directory.resolve("drafts"), differences)) {
            one.compare(comparison, List.of(given));
        }
        return differences.found().stream().map(NetworkDiff.Difference::problem).toList();
    }

    @Test
    void containersOfAllNodesReachEachOtherByIpv6() throws IOException {
        OverlayNetwork both = new OverlayNetwork(
                "both000000000000000000000",
                "both",
                List.of(new OverlayNetwork.Segment(
                        4098, List.of(Subnet.parse("10.0.1.1/24"), Subnet.parse("fd00:1::1/64")))),
                0,
                false,
                false,
                false);
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", null, "10.0.0.3/24"));
        NetworkNamespace x = container("x");
        one.join(both, endpoint("x", "10.0.1.2/24", "fd00:1::2/64"), x);
        other.join(both, endpoint("y", "10.0.1.3/24", "fd00:1::3/64"), container("y"));
        assertThat(reaches(x, "fd00:1::3")).isTrue();
        other.announce(both.id(), "y", task("y", null));
        InetAddress task = Subnet.address("fd00:1::3");
        InetAddress virtual = Subnet.address("fd00:1::ffff:a00:164");
        assertThat(one.addresses(both.id(), "y")).containsExactly(Subnet.address("10.0.1.3"), task);
        assertThat(one.addresses(both.id(), "shop")).containsExactly(VIRTUAL, virtual);
        assertThat(one.name(both.id(), task)).contains("shop.y");
        assertThat(servicesOfOne.backends)
                .containsEntry(virtual, Set.of(new Backend(task, true)))
                .containsKey(VIRTUAL);
        other.leave(both.id(), "y");
        assertThat(servicesOfOne.backends).isEmpty();
    }

    @Test
    void nodeLocalNetworkResolvesNamesAcrossNodes() throws IOException {
        OverlayNetwork lan = OverlayNetwork.nodeLocal("lan0000000000000000000000", "lan");
        one.joinDnsOnly(lan, endpoint("x", "192.168.1.64/24"));
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", null, "10.0.0.3/24"));
        other.joinDnsOnly(lan, endpoint("y", "192.168.1.80/24"));
        EndpointAnnouncement dns =
                new EndpointAnnouncement("dns.2", Set.of(), "dns", "s1", Set.of(), null, List.of(), null);
        other.announce(lan.id(), "y", dns);
        InetAddress y = Subnet.address("192.168.1.80");
        assertThat(one.addresses(lan.id(), "dns")).containsExactly(y);
        assertThat(one.addresses(lan.id(), "tasks.dns")).containsExactly(y);
        assertThat(one.name(lan.id(), y)).contains("dns.2");
        assertThat(differences(new AllocatedAddress(WEB.id(), y, "other", false)))
                .isEmpty();
        other.leave(lan.id(), "y");
        assertThat(one.addresses(lan.id(), "dns")).isEmpty();
        assertThat(directory.resolve("a")).isEmptyDirectory();
    }

    @Test
    void encryptedNetworkRequiresKeysAndEsp() throws IOException {
        OverlayNetwork secret =
                new OverlayNetwork("secret0000000000000000000", "secret", WEB.segments(), 0, false, false, true);
        one.configure(place("a", "192.0.2.1", null, "10.0.0.2/24"));
        NetworkNamespace x = container("x");
        assertThatThrownBy(() -> one.join(secret, endpoint("x", "10.0.1.2/24"), x))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("encrypted");
        assertThat(directory.resolve("a")).isEmptyDirectory();
        one.join(WEB, endpoint("x", "10.0.1.2/24"), x);
        assertThat(differences()).isEmpty();
    }

    @Test
    void publishedPortsReachTasksOnAnyNode() throws IOException {
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", INGRESS, "10.0.0.3/24"));
        assertThat(servicesOfOne.inIngress).isTrue();
        assertThat(servicesOfOne.peers).containsExactly(Subnet.address("192.0.2.2"));
        assertThat(reaches(NetworkNamespace.at(directory.resolve("a/balancer")), "10.0.0.3"))
                .isTrue();

        one.join(INGRESS, endpoint("x", "10.0.0.4/24"), container("x"));
        one.announce(INGRESS.id(), "x", task("x", Subnet.address("172.18.0.2"), new Port("tcp", 8080, 80)));
        assertThat(one.addresses(INGRESS.id(), "shop")).isEmpty();
        InetAddress task = Subnet.address("10.0.0.4");
        assertThat(servicesOfOne.published.get("s1"))
                .containsExactly(new Task(task, true, new Location.Local(Subnet.address("172.18.0.2"))));
        assertThat(servicesOfOther.published.get("s1"))
                .containsExactly(new Task(task, true, new Location.SkepNode(Subnet.address("192.0.2.1"))));
        one.leave(INGRESS.id(), "x");
        assertThat(servicesOfOther.published).isEmpty();

        one.leaveCluster();
        assertThat(servicesOfOne.inIngress).isFalse();
        assertThat(servicesOfOther.peers).isEmpty();
        assertThat(directory.resolve("a")).isEmptyDirectory();
    }

    @Test
    void anAdoptedContainerThatLeavesBeforeAManagerAnswersLeavesOnlyTheIngressNetwork() throws IOException {
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));
        NetworkNamespace x = container("x");
        NetworkNamespace published = container("published");
        one.join(WEB, endpoint("x", "10.0.1.2/24"), x);
        one.join(INGRESS, endpoint("published", "10.0.0.9/24"), published);
        one.close();

        one = node(hostOne, "a", servicesOfOne);
        one.adopt(WEB, endpoint("x", "10.0.1.2/24"), x);
        one.adopt(INGRESS, endpoint("published", "10.0.0.9/24"), published);
        one.deleteOthers();
        one.leave(WEB.id(), "x");
        one.leave(INGRESS.id(), "published");

        assertThat(directory.resolve("a"))
                .isDirectoryNotContaining("glob:**/overlay-*")
                .isDirectoryContaining("glob:**/ingress-*");
    }

    @Test
    void restartAdoptsContainersWithoutInterruptingTraffic() throws IOException {
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));
        other.configure(place("b", "192.0.2.2", INGRESS, "10.0.0.3/24"));
        NetworkNamespace x = container("x");
        one.join(WEB, endpoint("x", "10.0.1.2/24"), x);
        one.join(WEB, endpoint("gone", "10.0.1.9/24"), container("gone"));
        NetworkNamespace published = container("published");
        one.join(INGRESS, endpoint("published", "10.0.0.9/24"), published);
        NetworkNamespace y = container("y");
        other.join(WEB, endpoint("y", "10.0.1.3/24"), y);
        one.close();
        assertThat(reaches(x, "10.0.1.3")).isTrue();

        one = node(hostOne, "a", servicesOfOne);
        one.adopt(WEB, endpoint("x", "10.0.1.2/24"), x);
        one.adopt(INGRESS, endpoint("published", "10.0.0.9/24"), published);
        one.deleteOthers();
        assertThat(reaches(y, "10.0.1.2")).isTrue();
        one.configure(place("a", "192.0.2.1", INGRESS, "10.0.0.2/24"));
        assertThat(reaches(x, "10.0.1.3")).isTrue();
        assertThat(run(NetworkNamespace.at(directory.resolve("gone")), "ip", "-o", "link"))
                .doesNotContain("eth0");
        assertThat(reaches(NetworkNamespace.at(directory.resolve("a/balancer")), "10.0.0.9"))
                .isTrue();
        one.announce(WEB.id(), "x", EndpointAnnouncement.ofContainer("x", Set.of("box")));
        assertThat(other.addresses(WEB.id(), "box")).containsExactly(Subnet.address("10.0.1.2"));
        one.leave(WEB.id(), "x");
        assertThat(directory.resolve("a/overlay-web000000000")).doesNotExist();
    }
}
