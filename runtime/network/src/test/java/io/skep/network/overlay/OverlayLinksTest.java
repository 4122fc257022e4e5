package io.skep.network.overlay;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import io.skep.network.TestHosts;
import io.skep.network.kernel.Ipsec;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.kernel.VxlanLinks;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests an overlay network across two network namespaces that are connected by a veth pair. */
@Timeout(60)
@Tag("privileged")
final class OverlayLinksTest {
    private static final OverlayNetwork NETWORK = new OverlayNetwork(
            "n1",
            "web",
            List.of(
                    new OverlayNetwork.Segment(
                            4097, List.of(Subnet.parse("10.0.1.1/24"), Subnet.parse("fd00:9::1/64"))),
                    new OverlayNetwork.Segment(4098, List.of(Subnet.parse("10.0.2.1/24")))),
            0,
            false,
            false,
            false);

    @TempDir
    private Path directory;

    private NetworkNamespace one;
    private NetworkNamespace other;

    @BeforeEach
    void connectHosts() throws IOException {
        one = NetworkNamespace.create(directory.resolve("one"));
        other = NetworkNamespace.create(directory.resolve("other"));
        run(
                one,
                "ip",
                "link",
                "add",
                "u0",
                "type",
                "veth",
                "peer",
                "name",
                "u0",
                "netns",
                directory.resolve("other").toString());
        run(one, "ip", "address", "add", "192.0.2.1/24", "dev", "u0");
        run(other, "ip", "address", "add", "192.0.2.2/24", "dev", "u0");
        run(one, "ip", "link", "set", "u0", "up");
        run(other, "ip", "link", "set", "u0", "up");
    }

    @AfterEach
    void deleteAll() throws IOException {
        try (var files = Files.list(directory)) {
            for (Path file : files.toList()) {
                NetworkNamespace.delete(file);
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

    private OverlayLinks open(NetworkNamespace host, String name) throws IOException {
        return OverlayLinks.open(host, directory.resolve(name), "skep test", NETWORK, 4789, 1450, false);
    }

    private NetworkNamespace container(OverlayLinks links, String name, String... addresses) throws IOException {
        NetworkNamespace container = NetworkNamespace.create(directory.resolve(name));
        List<Subnet> parsed = List.of(addresses).stream().map(Subnet::parse).toList();
        links.addVeth(container, "veth" + name, "eth0", hardware(name), parsed);
        return container;
    }

    private static String hardware(String name) {
        return "02:42:00:00:00:6" + name;
    }

    private static VxlanLinks.Peer peer(String address, String name, String end) {
        return new VxlanLinks.Peer(Subnet.address(address), hardware(name), Subnet.address(end));
    }

    private static boolean reaches(NetworkNamespace from, String address) throws IOException {
        return run(from, "busybox", "ping", "-c3", "-i0.2", "-W2", address).contains("bytes from");
    }

    @Test
    void containersReachEachOtherOverHostsAndSubnets() throws IOException {
        try (OverlayLinks here = open(one, "here");
                OverlayLinks there = open(other, "there")) {
            NetworkNamespace a = container(here, "a", "10.0.1.2/24", "fd00:9::2/64");
            container(here, "b", "10.0.2.3/24");
            container(there, "c", "10.0.1.4/24", "fd00:9::4/64");
            container(there, "d", "10.0.2.5/24");
            assertThat(reaches(a, "10.0.2.3")).isTrue();

            here.putPeer(peer("10.0.1.4", "c", "192.0.2.2"));
            here.putPeer(peer("fd00:9::4", "c", "192.0.2.2"));
            here.putPeer(peer("10.0.2.5", "d", "192.0.2.2"));
            there.putPeer(peer("10.0.1.2", "a", "192.0.2.1"));
            there.putPeer(peer("fd00:9::2", "a", "192.0.2.1"));
            assertThat(reaches(a, "10.0.1.4")).isTrue();
            assertThat(reaches(a, "10.0.2.5")).isTrue();
            assertThat(reaches(a, "fd00:9::4")).isTrue();
            assertThat(run(a, "ip", "-o", "link", "show", "eth0")).contains("mtu 1450");

            here.removePeer(Subnet.address("10.0.1.4"));
            assertThat(here.peerAddresses()).doesNotContain(Subnet.address("10.0.1.4"));
            run(a, "ip", "neigh", "flush", "all");
            assertThat(reaches(a, "10.0.1.4")).isFalse();
        }
    }

    /** Returns how many UDP packets a host has got for a port that nothing listens on. */
    private static String unexpectedPackets(NetworkNamespace host) throws IOException {
        return TestHosts.sh(host, "awk '/^Udp: [0-9]/ {print $3}' /proc/net/snmp");
    }

    @Test
    void anEncryptedNetworkSendsNothingInTheClearWithoutNftablesOrWithoutPolicies() throws Exception {
        // A tunnel that an earlier release left has the source ports of plain networks.
        NetworkNamespace a;
        try (OverlayLinks plain = open(one, "here")) {
            a = container(plain, "a", "10.0.1.2/24");
            plain.putPeer(peer("10.0.1.4", "c", "192.0.2.2"));
        }
        assertThat(TestHosts.pings(a, "10.0.1.4")).isFalse();
        String before = unexpectedPackets(other);
        assertThat(before.strip()).isNotEqualTo("0");

        Ipsec ipsec = new Ipsec(one);
        Ipsec.Config paths =
                new Ipsec.Config(Subnet.address("192.0.2.1"), 4789, List.of(), Set.of(), Set.of(4097, 4098));
        ipsec.apply(paths, true);
        OverlayNetwork secret = new OverlayNetwork("n1", "web", NETWORK.segments(), 0, false, false, true);
        try (OverlayLinks here =
                OverlayLinks.open(one, directory.resolve("here"), "skep test", secret, 4789, 1424, false)) {
            assertThat(here.peerAddresses()).containsExactly(Subnet.address("10.0.1.4"));
            for (String damage : List.of("nft flush ruleset", "ip xfrm policy flush")) {
                TestHosts.sh(one, damage);
                assertThat(TestHosts.pings(a, "10.0.1.4")).isFalse();
                assertThat(unexpectedPackets(other)).as(damage).isEqualTo(before);
                NetworkDiff differences = NetworkDiff.repairing(Map.of(), true, _ -> true);
                try (NftablesComparison comparison = new NftablesComparison(directory.resolve("drafts"), differences)) {
                    ipsec.compare(comparison, paths);
                }
                assertThat(differences.repairs()).singleElement().returns(null, NetworkDiff.Repair::failure);
            }
            // Control: without both the policies and the rules, cleartext does leave.
            ipsec.apply(new Ipsec.Config(paths.local(), 4789, List.of(), Set.of(), Set.of()), true);
            assertThat(TestHosts.sh(one, "ip xfrm policy; nft list ruleset")).isBlank();
            assertThat(TestHosts.pings(a, "10.0.1.4")).isFalse();
            assertThat(unexpectedPackets(other)).isNotEqualTo(before);
        }
    }

    @Test
    void reopeningKeepsStateAndTraffic() throws IOException {
        NetworkNamespace a;
        try (OverlayLinks here = open(one, "here");
                OverlayLinks there = open(other, "there")) {
            a = container(here, "a", "10.0.1.2/24");
            container(there, "c", "10.0.1.4/24");
            here.putPeer(peer("10.0.1.4", "c", "192.0.2.2"));
            there.putPeer(peer("10.0.1.2", "a", "192.0.2.1"));
        }
        assertThat(reaches(a, "10.0.1.4")).isTrue();
        OverlayLinks again = open(one, "here");
        assertThat(again.peerAddresses()).containsExactly(Subnet.address("10.0.1.4"));
        again.deleteOtherVeths(Set.of("vetha"));
        assertThat(reaches(a, "10.0.1.4")).isTrue();
        again.deleteOtherVeths(Set.of());
        assertThat(run(a, "ip", "-o", "link")).doesNotContain("eth0");
        again.delete();
        assertThat(NetworkNamespace.existsAt(directory.resolve("here"))).isFalse();
        // No leftover state prevents recreating the network.
        open(one, "here").close();
    }
}
