package io.skep.network.probe;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.network.Subnet;
import io.skep.gossip.Gossip;
import io.skep.gossip.GossipNode;
import io.skep.network.kernel.NamespaceCommands;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortReservations;
import io.skep.network.probe.PathProbe.Replies;
import io.skep.network.probe.PathProbe.Reply;
import io.skep.network.service.KernelServiceNetwork;
import io.skep.network.service.ServiceNetwork;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Probes between two hosts in the real kernel, with real gossip, VXLAN, routing mesh and nftables. */
@Timeout(120)
@Tag("privileged")
final class DataPathMonitorTest {
    private static final List<Gossip.Key> KEYS = List.of(new Gossip.Key(ByteString.copyFrom(new byte[16]), 1));
    private static final InetAddress PEER = InetAddress.ofLiteral("192.0.2.2");
    private static final ProbeTargets.Member MEMBER = new ProbeTargets.Member(
            PEER, List.of(InetAddress.ofLiteral("10.0.0.2")), KernelServiceNetwork.probeAddress(PEER), null);

    @TempDir
    private Path directory;

    private final NodeConditions conditions = new NodeConditions(InstantSource.system());
    private final List<AutoCloseable> open = new ArrayList<>();

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable each : open.reversed()) {
            each.close();
        }
    }

    private NetworkNamespace namespace(String name) throws IOException {
        open.add(() -> NetworkNamespace.delete(directory.resolve(name)));
        return NetworkNamespace.create(directory.resolve(name));
    }

    private static void sh(NetworkNamespace where, String script) throws IOException {
        var _ = NamespaceCommands.run(where, script, "sh", "-e");
    }

    /** Returns the host's namespace in the ingress network. */
    private NetworkNamespace join(NetworkNamespace host, int number) throws IOException {
        NetworkNamespace balancer = namespace("balancer" + number);
        sh(host, """
                ip address add 192.0.2.%d/24 dev eth0; ip link set eth0 up
                ip link add gateway type bridge; ip address add 172.18.0.1/16 dev gateway
                sysctl -w net.ipv4.ip_forward=1
                ip link add overlay netns %s type vxlan id 4096 remote 192.0.2.%d dstport 4789
                """.formatted(number, balancer.path(), 3 - number));
        sh(balancer, "ip address add 10.0.0.%d/24 dev overlay; ip link set overlay mtu 1450 up".formatted(number));
        ServiceNetwork mesh = new KernelServiceNetwork(host, new PortReservations(host), conditions);
        open.add(mesh);
        InetAddress other = InetAddress.ofLiteral("192.0.2." + (3 - number));
        mesh.peers(Map.of(other, other));
        mesh.joinIngress(new ServiceNetwork.Ingress(
                Subnet.parse("10.0.0." + number + "/24"),
                InetAddress.ofLiteral("192.0.2." + number),
                4789,
                "gateway",
                balancer));
        return balancer;
    }

    private static final class NoOpListener implements Gossip.Listener {
        @Override
        public void put(Gossip.Entry entry) {}

        @Override
        public void removed(Gossip.Entry entry) {}

        @Override
        public void membersChanged(Map<String, Gossip.Member> byName) {}
    }

    @Test
    void aFirewallIsReportedWithRulesThatOpenIt() throws Exception {
        NetworkNamespace a = namespace("a");
        NetworkNamespace b = namespace("b");
        sh(a, "ip link add eth0 type veth peer name eth0 netns " + b.path());
        ProbeTargets swarm = new ProbeTargets(KEYS, 4789, join(a, 1), List.of(MEMBER));
        var _ = join(b, 2);
        Gossip gossip =
                b.run(() -> new GossipNode("b", new InetSocketAddress(GossipNode.PORT), PEER, new NoOpListener()));
        open.add(gossip);
        gossip.setKeys(KEYS);
        DataPathMonitor monitor = new DataPathMonitor(a, () -> Optional.of(swarm), conditions);
        monitor.managers(List.of(new InetSocketAddress(PEER, 2377)));
        assertThat(monitor.check()).isEmpty();

        sh(b, """
                nft add table inet filter
                nft 'add chain inet filter input { type filter hook input priority 0; policy drop; }'
                nft add rule inet filter input ct state established accept
                nft add rule inet filter input icmp type echo-request accept
                """);
        monitor.round(0);
        assertThat(conditions.all()).isEmpty();
        monitor.round(DataPathMonitor.CONFIRM.toNanos());
        NodeCondition blocked = conditions.all().getFirst().condition();
        assertThat(blocked.message()).contains("192.0.2.2", "2377/tcp", "7946/tcp", "7946/udp", "4789/udp");
        assertThat(blocked.fix()).contains("ufw allow 4789/udp", "--add-port=7946/tcp");
        sh(b, blocked.fix().lines().toList().getLast());
        monitor.round(2 * DataPathMonitor.CONFIRM.toNanos());
        assertThat(conditions.all()).isEmpty();

        sh(b, "nft 'add chain inet filter forward { type filter hook forward priority 0; policy drop; }'");
        NodeCondition notForwarded = monitor.check().getFirst();
        assertThat(notForwarded.message()).startsWith("the routing mesh forwards no traffic");
        sh(b, notForwarded.fix().lines().toList().getLast());
        assertThat(monitor.check()).isEmpty();
    }

    @Test
    void aPathThatDropsLargePacketsInEitherDirectionIsAFault() throws Exception {
        NetworkNamespace a = namespace("a");
        NetworkNamespace b = namespace("b");
        sh(a, "ip link add eth0 type veth peer name eth0 netns " + b.path());
        ProbeTargets swarm = new ProbeTargets(KEYS, 4789, join(a, 1), List.of(MEMBER));
        var _ = join(b, 2);
        Gossip gossip =
                b.run(() -> new GossipNode("b", new InetSocketAddress(GossipNode.PORT), PEER, new NoOpListener()));
        open.add(gossip);
        gossip.setKeys(KEYS);
        DataPathMonitor monitor = new DataPathMonitor(a, () -> Optional.of(swarm), conditions);
        for (NetworkNamespace receiver : List.of(a, b)) {
            sh(receiver, """
                    nft add table ip path
                    nft 'add chain ip path in { type filter hook prerouting priority -500; }'
                    nft add rule ip path in ip length 1500 drop
                    """);
            assertThat(monitor.check())
                    .singleElement()
                    .extracting(NodeCondition::message)
                    .asString()
                    .contains("192.0.2.2 drops large packets", "1450 bytes");
            sh(receiver, "nft delete table ip path");
            assertThat(monitor.check()).isEmpty();
        }
        sh(a, "ip link set eth0 mtu 1400");
        sh(b, "ip link set eth0 mtu 1400");
        assertThat(monitor.check()).as("an MTU that the kernel knows").isEmpty();
    }

    @Test
    void theIngressAddressOfWindowsCountsOnlyOnceItHasAnswered() throws Exception {
        NetworkNamespace a = namespace("a");
        NetworkNamespace b = namespace("b");
        sh(a, "ip link add eth0 type veth peer name eth0 netns " + b.path());
        ProbeTargets.Member windows = new ProbeTargets.Member(PEER, MEMBER.ingress(), null, PEER);
        ProbeTargets swarm = new ProbeTargets(KEYS, 4789, join(a, 1), List.of(windows));
        NetworkNamespace balancer = join(b, 2);
        PathProbe probe = new PathProbe(a);

        List<Reply> replies = new ArrayList<>();
        for (int silent : List.of(1, 0, 1)) {
            sh(balancer, "sysctl -w net.ipv4.icmp_echo_ignore_all=" + silent);
            replies.add(probe.probe(swarm, new PathProbe.Peer(PEER, windows, 0)).overlay());
        }

        assertThat(replies).containsExactly(Reply.SKIPPED, Reply.ANSWERED, Reply.NONE);
    }

    @Test
    void windowsOnAnotherAdapterIsAFault() {
        ProbeTargets.Member windows =
                new ProbeTargets.Member(PEER, List.of(), null, InetAddress.ofLiteral("198.51.100.2"));
        Replies replies = new Replies(
                Reply.ANSWERED, Reply.SKIPPED, Reply.ANSWERED, Reply.ANSWERED, Reply.SKIPPED, Reply.SKIPPED, 0);

        assertThat(PathFault.of(new PathProbe.Peer(PEER, windows, 0), replies, 4789)
                        .orElseThrow()
                        .condition()
                        .message())
                .startsWith("the Windows node 192.0.2.2 uses its address 198.51.100.2");
    }

    private static Optional<PathFault> fault(boolean member, Reply host, Reply tcp, Reply udp, Reply tunnels) {
        return PathFault.of(
                new PathProbe.Peer(PEER, member ? MEMBER : null, 0),
                new Replies(host, Reply.SKIPPED, tcp, udp, tunnels, Reply.SKIPPED, 0),
                4789);
    }

    @Test
    void aNodeThatIsDownOrBusyIsNoFault() {
        // The host is powered off; gossip has or has not noticed.
        assertThat(fault(false, Reply.NONE, Reply.NONE, Reply.NONE, Reply.SKIPPED))
                .isEmpty();
        assertThat(fault(true, Reply.NONE, Reply.NONE, Reply.NONE, Reply.NONE))
                .matches(each -> !each.orElseThrow().certain());
        // Its daemon is stopped; gossip has or has not noticed.
        assertThat(fault(false, Reply.ANSWERED, Reply.REFUSED, Reply.NONE, Reply.SKIPPED))
                .isEmpty();
        assertThat(fault(true, Reply.ANSWERED, Reply.REFUSED, Reply.NONE, Reply.NONE))
                .matches(each -> !each.orElseThrow().certain());
        // Its daemon hangs.
        assertThat(fault(true, Reply.ANSWERED, Reply.CONNECTED, Reply.NONE, Reply.ANSWERED))
                .isEmpty();
        // It ignores ICMP echo on the LAN.
        assertThat(fault(true, Reply.NONE, Reply.ANSWERED, Reply.ANSWERED, Reply.ANSWERED))
                .isEmpty();
    }

    @Test
    void theMessageNamesTheBlockedPortAndTheFixOpensAll() {
        assertThat(fault(true, Reply.NONE, Reply.ANSWERED, Reply.ANSWERED, Reply.NONE)
                        .orElseThrow()
                        .condition()
                        .fix())
                .contains("ufw allow 2377/tcp && ufw allow 7946/tcp && ufw allow 7946/udp && ufw allow 4789/udp");
        assertThat(fault(true, Reply.NONE, Reply.ANSWERED, Reply.NONE, Reply.ANSWERED)
                        .orElseThrow()
                        .condition()
                        .message())
                .endsWith("blocked on 7946/udp (gossip)");
        assertThat(fault(false, Reply.NONE, Reply.REFUSED, Reply.ANSWERED, Reply.SKIPPED)
                        .orElseThrow()
                        .condition()
                        .message())
                .endsWith("blocked on 7946/tcp (gossip)");
        assertThat(fault(true, Reply.NONE, Reply.ANSWERED, Reply.ANSWERED, Reply.NONE)
                        .orElseThrow()
                        .condition()
                        .message())
                .contains("blocked on 4789/udp");
    }
}
