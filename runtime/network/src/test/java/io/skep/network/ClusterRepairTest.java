package io.skep.network;

import static io.skep.network.TestHosts.await;
import static io.skep.network.TestHosts.pings;
import static io.skep.network.TestHosts.sh;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.engine.record.ContainerRecord;
import io.skep.gossip.Gossip;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.overlay.ClusterNetworks;
import io.skep.network.overlay.EndpointAnnouncement;
import io.skep.network.overlay.NodeNetworkConfig;
import io.skep.network.overlay.OverlayEndpoint;
import io.skep.network.overlay.OverlayNetwork;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ForkJoinPool;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Two nodes with real gossip, each with a container in an overlay network, on hosts that change. */
@Timeout(120)
@Tag("privileged")
final class ClusterRepairTest {
    private static final OverlayNetwork WEB = network("web", "10.0.1.1/24", 4097);
    private static final OverlayNetwork INGRESS = network("ingress", "10.0.0.1/24", 4096);
    private static final List<Gossip.Key> KEYS = LongStream.rangeClosed(1, 3)
            .mapToObj(time -> new Gossip.Key(ByteString.copyFromUtf8("0123456789abcde" + time), time))
            .toList();

    @TempDir
    private Path directory;

    private TestHosts hosts;
    private Node one;
    private Node other;

    private static OverlayNetwork network(String name, String gateway, int identifier) {
        var segments = List.of(new OverlayNetwork.Segment(identifier, List.of(Subnet.parse(gateway))));
        return new OverlayNetwork(name, name, segments, 0, false, name.equals("ingress"), false);
    }

    private final class Node implements ContainerRecords {
        final int number;
        final NetworkNamespace host;
        final Networks networks;
        final LocalNetworking networking;
        final NetworkNamespace container;

        Node(int number, NetworkNamespace host) throws IOException {
            this.number = number;
            this.host = host;
            Path run = directory.resolve("run" + number);
            NetworkSettings usual = NetworkSettings.DEFAULT;
            networks = new Networks(run.resolve("networks"), run, host, usual, InstantSource.system(), _ -> {});
            networking = new LocalNetworking(
                    networks, run.resolve("netns"), new NetworkFiles(this, usual), ForkJoinPool.commonPool());
            networking.reconcileHost();
            networking.recover(Set.of());
            container = NetworkNamespace.create(run.resolve("container"));
            place("192.0.2." + number);
            Subnet address = Subnet.parse("10.0.1.1" + number + "/24");
            String name = "c" + number;
            String hardware = ClusterNetworks.macAddress(address.address());
            networks.cluster()
                    .join(WEB, new OverlayEndpoint(name, name, "veth", "eth0", hardware, List.of(address)), container);
            networks.cluster().announce(WEB.id(), name, EndpointAnnouncement.ofContainer(name, Set.of()));
        }

        void place(String address) throws IOException {
            InetAddress at = Subnet.address(address);
            NodeNetworkConfig place = new NodeNetworkConfig(
                    "node" + number,
                    Subnet.address("0.0.0.0"),
                    at,
                    at,
                    0,
                    KEYS,
                    List.of(),
                    number == 1 ? List.of() : List.of(Subnet.address("192.0.2.1")),
                    networks.gatewayBridgeLink(),
                    INGRESS,
                    Subnet.parse("10.0.0.1" + number + "/24"));
            // The sockets and the thread of gossip belong to the namespace of the caller.
            host.run(() -> {
                networks.cluster().configure(place);
                return true;
            });
        }

        @Override
        public Path directory(String id) {
            return directory;
        }

        @Override
        public ContainerRecord read(String id) throws IOException {
            throw new IOException("no container " + id);
        }
    }

    @BeforeEach
    void start() throws Exception {
        hosts = TestHosts.in(directory);
        one = new Node(1, hosts.one());
        other = new Node(2, hosts.other());
        await("the containers reach each other", () -> pings(one.container, "10.0.1.12"));
    }

    @AfterEach
    void stop() throws IOException {
        one.networking.close();
        other.networking.close();
        hosts.close();
    }

    @Test
    void theNamespaceOfAnOverlayNetworkIsRepaired() throws Exception {
        NetworkNamespace overlay = NetworkNamespace.at(directory.resolve("run1/cluster-networks/overlay-web"));
        for (String damage : List.of(
                "ip link delete vxlan0",
                "ip link delete br0",
                "bridge fdb delete 02:42:0a:00:01:0c dev vxlan0 dst 192.0.2.2",
                "ip link delete veth")) {
            sh(overlay, damage);
            await(
                    "repair of: " + damage,
                    () -> one.networking.differences(List.of()).isEmpty());
            await("traffic after: " + damage, () -> pings(one.container, "10.0.1.12"));
        }
    }

    @Test
    void aNodeMovesToANewAddressWhileItsContainersRun() throws Exception {
        // Other nodes must prefer the new entries although the old ones have a later time.
        for (int i = 0; i < 20; i++) {
            other.networks
                    .cluster()
                    .announce(WEB.id(), "c2", EndpointAnnouncement.ofContainer("c2", Set.of("old" + i)));
        }
        await(
                "the last name is known",
                () -> !one.networks.cluster().addresses(WEB.id(), "old19").isEmpty());
        sh(other.host, "ip address delete 192.0.2.2/24 dev u0; ip address add 192.0.2.22/24 dev u0");
        other.place("192.0.2.22");
        other.networks.cluster().announce(WEB.id(), "c2", EndpointAnnouncement.ofContainer("c2", Set.of("moved")));

        await("the containers reach each other", () -> pings(one.container, "10.0.1.12"));
        await(
                "the new name is known",
                () -> !one.networks.cluster().addresses(WEB.id(), "moved").isEmpty());
        await(
                "the mesh has moved",
                () -> sh(one.host, "bridge fdb show dev skep-mesh").contains("dst 192.0.2.22 "));
        assertThat(sh(other.host, "ip link show skep-mesh")).contains("02:5b:c0:00:02:16");
        assertThat(other.networks.cluster().addresses(WEB.id(), "c1")).containsExactly(Subnet.address("10.0.1.11"));
        await("nothing differs", () -> other.networking.differences(List.of()).isEmpty());
    }
}
