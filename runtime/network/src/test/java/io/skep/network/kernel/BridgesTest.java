package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.network.Subnet;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests bridges and veth pairs against the real kernel, with a network namespace as the host. */
@Timeout(60)
@Tag("privileged")
final class BridgesTest {
    @TempDir
    private Path directory;

    private NetworkNamespace host;
    private Bridges bridges;

    @BeforeEach
    void createHost() throws IOException {
        host = NetworkNamespace.create(directory.resolve("host"));
        bridges = new Bridges(host, "skep test");
    }

    @AfterEach
    void deleteHost() throws IOException {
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

    private NetworkNamespace plugged(String name, String address, String address6, boolean apart) throws IOException {
        NetworkNamespace container = NetworkNamespace.create(directory.resolve(name));
        bridges.addVeth(
                container,
                new Bridges.VethPair(
                        "skep0",
                        "veth" + name,
                        "eth0",
                        "02:42:00:00:00:6" + name,
                        List.of(Subnet.parse(address), Subnet.parse(address6)),
                        apart,
                        1400));
        return container;
    }

    /** Creates the LAN behind the host's uplink, with an address in VLAN 50 if the kernel supports VLANs. */
    private NetworkNamespace lan() throws IOException {
        NetworkNamespace lan = NetworkNamespace.create(directory.resolve("lan"));
        String end = directory.resolve("lan").toString();
        run(host, "ip", "link", "add", "uplink", "type", "veth", "peer", "name", "u0", "netns", end);
        run(host, "ip", "address", "add", "192.0.2.1/24", "dev", "uplink");
        run(host, "ip", "link", "set", "uplink", "up");
        run(lan, "ip", "address", "add", "192.0.2.9/24", "dev", "u0");
        run(lan, "ip", "link", "set", "u0", "up");
        run(lan, "ip", "link", "add", "link", "u0", "name", "u0.50", "type", "vlan", "id", "50");
        run(lan, "ip", "address", "add", "10.50.0.9/24", "dev", "u0.50");
        run(lan, "ip", "link", "set", "u0.50", "up");
        return lan;
    }

    @Test
    void derivesParentFromVlanName() {
        assertThat(Bridges.parentOfVlan("eth0.50")).contains("eth0");
        assertThat(Bridges.parentOfVlan("eth0.10.4094")).contains("eth0.10");
        for (String other : List.of("eth0", "eth0.", ".50", "eth0.0", "eth0.050", "eth0.4095", "eth0.x")) {
            assertThat(Bridges.parentOfVlan(other)).as(other).isEmpty();
        }
    }

    @Test
    void createsAndDeletesVlan() throws IOException {
        NetworkNamespace lan = lan();
        bridges.ensureVlan("uplink");
        assertThatThrownBy(() -> bridges.ensureVlan("eth7.50")).hasMessageContaining("eth7");
        if (!run(lan, "ip", "-o", "link").contains("u0.50")) {
            assertThatThrownBy(() -> bridges.ensureVlan("uplink.50")).hasMessageContaining("no VLAN support");
            return;
        }
        bridges.ensureVlan("uplink.50");
        NetworkNamespace container = NetworkNamespace.create(directory.resolve("container"));
        List<Subnet> addresses = List.of(Subnet.parse("10.50.0.2/24"));
        SubInterfaces.add(
                host,
                container,
                new SubInterfaces.SubInterface("uplink.50", SubInterfaces.MACVLAN, 4, 0, "eth0", "", addresses, 0));
        assertThat(run(container, "busybox", "ping", "-c1", "-W3", "10.50.0.9")).contains("bytes from");
        bridges.deleteVlan("uplink");
        bridges.deleteVlan("uplink.50");
        assertThat(run(host, "ip", "-o", "link")).contains("uplink@").doesNotContain("uplink.50");
    }

    @Test
    void ipvlanForwardsByAddress() throws IOException {
        NetworkNamespace lan = lan();
        NetworkNamespace container = NetworkNamespace.create(directory.resolve("container"));
        List<Subnet> addresses = List.of(Subnet.parse("10.60.0.2/24"));
        SubInterfaces.SubInterface branch =
                new SubInterfaces.SubInterface("uplink", SubInterfaces.IPVLAN, 1, 0, "eth0", "", addresses, 0);
        run(host, "ip", "link", "add", "link", "uplink", "name", "probe", "type", "ipvlan", "mode", "l3");
        if (!run(host, "ip", "-o", "link").contains("probe")) {
            assertThatThrownBy(() -> SubInterfaces.add(host, container, branch))
                    .hasMessageContaining("no ipvlan support");
            return;
        }
        run(host, "ip", "link", "delete", "probe");
        SubInterfaces.add(host, container, branch);
        Bridges.setGateways(container, List.of(Subnet.address("10.60.0.1")), "eth0");
        run(lan, "ip", "route", "add", "10.60.0.0/24", "via", "192.0.2.1");
        assertThat(run(lan, "busybox", "ping", "-c1", "-W3", "10.60.0.2")).contains("bytes from");
    }

    @Test
    void rejectsBridgePortAsParent() throws IOException {
        lan();
        run(host, "ip", "link", "add", "br0", "type", "bridge");
        run(host, "ip", "link", "set", "uplink", "master", "br0");
        NetworkNamespace container = NetworkNamespace.create(directory.resolve("container"));
        SubInterfaces.SubInterface branch =
                new SubInterfaces.SubInterface("uplink", SubInterfaces.MACVLAN, 4, 0, "eth0", "", List.of(), 0);
        assertThatThrownBy(() -> SubInterfaces.add(host, container, branch))
                .hasMessageContaining("cannot use uplink as macvlan parent: it is a bridge port");
    }

    @Test
    void containersReachEachOtherAndHostUnlessIsolated() throws IOException {
        bridges.ensure("skep0", List.of(Subnet.parse("172.24.0.1/16"), Subnet.parse("fd00:5::1/64")), 1400, true);
        NetworkNamespace a = plugged("a", "172.24.0.2/16", "fd00:5::2/64", false);
        plugged("b", "172.24.0.3/16", "fd00:5::3/64", false);
        NetworkNamespace c = plugged("c", "172.24.0.4/16", "fd00:5::4/64", true);
        plugged("d", "172.24.0.5/16", "fd00:5::5/64", true);
        Bridges.setGateways(a, List.of(Subnet.address("172.24.0.1"), Subnet.address("fd00:5::1")), "eth0");

        assertThat(run(a, "ip", "-o", "link", "show", "eth0")).contains("mtu 1400", "02:42:00:00:00:6a", "UP");
        assertThat(run(a, "ip", "route")).contains("default via 172.24.0.1 dev eth0");
        assertThat(run(a, "ip", "-6", "route")).contains("default via fd00:5::1 dev eth0");
        assertThat(run(a, "busybox", "ping", "-c1", "-W2", "172.24.0.1")).contains("1 packets received");
        assertThat(run(a, "busybox", "ping", "-c1", "-W2", "172.24.0.3")).contains("1 packets received");
        assertThat(run(a, "busybox", "ping", "-c1", "-W2", "fd00:5::3")).contains("1 packets received");
        assertThat(run(c, "busybox", "ping", "-c1", "-W2", "172.24.0.1")).contains("1 packets received");
        assertThat(run(c, "busybox", "ping", "-c1", "-W1", "172.24.0.5")).contains("0 packets received");

        Bridges.setGateways(a, List.of(), "eth0");
        assertThat(run(a, "ip", "route")).doesNotContain("default");
        assertThat(bridges.subnetsInUse(Set.of())).contains(Subnet.parse("172.24.0.0/16"));
        assertThat(bridges.subnetsInUse(Set.of("skep0"))).doesNotContain(Subnet.parse("172.24.0.0/16"));
    }

    @Test
    void restartedEngineChangesOnlyItsOwnLinks() throws IOException {
        run(host, "ip", "link", "add", "other0", "type", "bridge");
        bridges.ensure("skep0", List.of(Subnet.parse("172.24.0.1/16")), 0, true);
        plugged("a", "172.24.0.2/16", "fd00:5::2/64", false);
        // The engine restarts with different addresses.
        bridges.ensure("skep0", List.of(Subnet.parse("172.25.0.1/16")), 0, true);
        assertThat(run(host, "ip", "-4", "-o", "address", "show", "skep0"))
                .contains("172.25.0.1/16")
                .doesNotContain("172.24.0.1");
        assertThatThrownBy(() -> bridges.ensure("other0", List.of(), 0, true))
                .hasMessageContaining("other0")
                .hasMessageContaining("was not created by Skep");
        bridges.delete("other0");
        bridges.deleteOthers(Set.of("skep0"));
        assertThat(bridges.linkNames()).containsExactlyInAnyOrder("lo", "other0", "skep0");
        bridges.delete("skep0");
        assertThat(bridges.linkNames()).containsExactlyInAnyOrder("lo", "other0");
    }

    @Test
    void detectsDeletedNamespace() throws IOException {
        Path file = directory.resolve("a");
        NetworkNamespace.create(file);
        assertThat(NetworkNamespace.existsAt(file)).isTrue();
        NetworkNamespace.delete(file);
        NetworkNamespace.delete(file);
        Files.createFile(file);
        assertThat(NetworkNamespace.existsAt(file)).isFalse();
        assertThat(NetworkNamespace.existsAt(directory.resolve("never"))).isFalse();
    }
}
