package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.common.network.Subnet;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the XFRM messages equal those that iproute2 sends for a Docker Engine's states and policies, and that two
 * hosts communicate with them if the kernel supports ESP.
 */
@Timeout(120)
@Tag("privileged")
final class IpsecTest {
    private static final InetAddress ONE = Subnet.address("192.168.56.11");
    private static final InetAddress OTHER = Subnet.address("192.168.56.12");
    private static final Ipsec.Key KEY = new Ipsec.Key(ByteString.fromHex("000102030405060708090a0b0c0d0e0f"), 1001);
    private static final int PORT = 4789;

    private static final String SELECTOR = "c0a8380c 0*12 c0a8380b 0*12 12b5ffff 0*4 02002020 11 0*11";
    static final String UNLIMITED = "ffffffffffffffff ffffffffffffffff ffffffffffffffff ffffffffffffffff";

    /** Reads bytes as text, where {@code 0*12} stands for twelve zeros. */
    private static byte[] bytes(String text) {
        StringBuilder all = new StringBuilder();
        for (String word : text.split("\\s+", -1)) {
            all.append(word.startsWith("0*") ? "00".repeat(Integer.parseInt(word.substring(2))) : word);
        }
        return HexFormat.of().parseHex(all);
    }

    static void assertSent(NetlinkMessage message, int type, String expected) {
        byte[] sent = message.finish(1);
        assertThat(sent[4]).isEqualTo((byte) type);
        assertThat(HexFormat.of().formatHex(Arrays.copyOfRange(sent, 16, sent.length)))
                .isEqualTo(HexFormat.of().formatHex(bytes(expected)));
    }

    @Test
    void bothPeersDeriveSameSpi() {
        assertThat(Ipsec.spi(ONE, OTHER, 1001)).isEqualTo(0xa63a5b4c);
        assertThat(Ipsec.spi(OTHER, ONE, 1001)).isEqualTo(0xed4f4c34);
    }

    @Test
    void middleKeyIsPrimary() {
        Ipsec.Key old = new Ipsec.Key(ByteString.EMPTY, 1);
        Ipsec.Key now = new Ipsec.Key(ByteString.EMPTY, 2);
        Ipsec.Key next = new Ipsec.Key(ByteString.EMPTY, 3);
        assertThat(Ipsec.primaryFirst(List.of(next, old, now))).containsExactly(now, old, next);
    }

    @Test
    void xfrmMessagesMatchDockerEngine() {
        Xfrm.SecurityAssociation state = Ipsec.state(ONE, OTHER, KEY);
        assertSent(
                Ipsec.add(state, KEY),
                Xfrm.NEW_STATE,
                "0*56 c0a8380c 0*12 a63a5b4c 32000000 c0a8380b 0*12 " + UNLIMITED
                        + " 0*80 e3c4d000 02000000 0*8"
                        // rfc4106(gcm(aes)), a 160-bit key including the salt, a 64-bit ICV
                        + " 60001200 72666334313036 2867636d286165732929 0*47 a0000000 40000000"
                        + " 000102030405060708090a0b0c0d0e0f a63a5b4c");
        assertSent(
                Ipsec.policy(state, PORT),
                Xfrm.PUT_POLICY,
                SELECTOR + " " + UNLIMITED + " 0*72 01 0*7"
                        + " 44000500 c0a8380c 0*12 a63a5b4c 32000000 02000000 c0a8380b 0*12 e3c4d000 0*4"
                        + " ffffffff ffffffff ffffffff 0c001500 e3c4d000 ffffffff");
        assertSent(Xfrm.delete(state), Xfrm.DELETE_STATE, "c0a8380c 0*12 a63a5b4c 02003200");
        assertSent(
                Ipsec.deletePolicy(ONE, OTHER, PORT),
                Xfrm.DELETE_POLICY,
                SELECTOR + " 0*4 01000000 0c001500 e3c4d000 ffffffff");
    }

    private static Ipsec.Config paths(InetAddress local, InetAddress peer, Integer... networks) {
        return new Ipsec.Config(local, PORT, List.of(KEY), Set.of(peer), Set.of(networks));
    }

    private static byte[] packet(int network) {
        return new byte[] {8, 0, 0, 0, (byte) (network >> 16), (byte) (network >> 8), (byte) network, 0};
    }

    /** Sends a packet with a VXLAN header, and returns whether it arrives. */
    private static boolean arrives(DatagramSocket from, DatagramSocket to, int network) throws IOException {
        from.send(new DatagramPacket(packet(network), 8, new InetSocketAddress(OTHER, PORT)));
        try {
            to.receive(new DatagramPacket(new byte[100], 100));
            return true;
        } catch (SocketTimeoutException e) {
            return false;
        }
    }

    @Test
    void theMeshOfAnEncryptedIngressNetworkSendsFromTheProtectedPorts(@TempDir Path directory) throws IOException {
        NetworkNamespace host = NetworkNamespace.create(directory.resolve("host"));
        Subnet address = Subnet.parse("250.0.0.2/24");
        HostVxlanLink.Spec kind = new HostVxlanLink.Spec(7, PORT, "02:5b:00:00:00:01", address, 1424, false);
        try (HostVxlanLink _ = HostVxlanLink.open(host, "mesh", kind, List.of(address), true)) {
            assertThat(NamespaceCommands.run(host, "", "ip", "-d", "link", "show", "mesh"))
                    .contains("srcport 768 1023");
        } finally {
            NetworkNamespace.delete(directory.resolve("host"));
        }
    }

    @Test
    void encryptedNetworksAreNeverInTheClear(@TempDir Path directory) throws Exception {
        NetworkNamespace one = NetworkNamespace.create(directory.resolve("one"));
        NetworkNamespace other = NetworkNamespace.create(directory.resolve("other"));
        try {
            String end = directory.resolve("other").toString();
            var _ = NamespaceCommands.run(
                    one, "", "ip", "link", "add", "u0", "type", "veth", "peer", "name", "u0", "netns", end);
            var _ = NamespaceCommands.run(one, "", "ip", "address", "add", "192.168.56.11/24", "dev", "u0");
            var _ = NamespaceCommands.run(other, "", "ip", "address", "add", "192.168.56.12/24", "dev", "u0");
            var _ = NamespaceCommands.run(one, "", "ip", "link", "set", "u0", "up");
            var _ = NamespaceCommands.run(other, "", "ip", "link", "set", "u0", "up");
            try (DatagramSocket from = one.run(() -> new DatagramSocket(0, ONE));
                    DatagramSocket to = other.run(() -> new DatagramSocket(PORT, OTHER))) {
                to.setSoTimeout(500);
                assertThat(arrives(from, to, 4097)).isTrue();
                // As on a node that does not know the other yet.
                Ipsec.Config toNobody = new Ipsec.Config(ONE, PORT, List.of(KEY), Set.of(), Set.of(4097));
                new Ipsec(other).apply(toNobody, true);
                assertThat(arrives(from, to, 4097)).as("in the clear").isFalse();
                assertThat(arrives(from, to, 4098)).as("of another network").isTrue();
                new Ipsec(other).apply(new Ipsec.Config(OTHER, PORT, List.of(KEY), Set.of(), Set.of()), true);
                assertThat(arrives(from, to, 4097))
                        .as("when the network is gone")
                        .isTrue();
                new Ipsec(one).apply(toNobody, true);
                assertThatThrownBy(() -> arrives(from, to, 4097))
                        .as("sent without a key")
                        .isInstanceOf(IOException.class);
                assertThat(arrives(from, to, 4098)).as("of another network").isTrue();
                if (!Ipsec.isSupported(one)) {
                    assertThatThrownBy(() -> new Ipsec(one).apply(paths(ONE, OTHER, 4097), true))
                            .isInstanceOf(IOException.class);
                    return;
                }
                new Ipsec(other).apply(paths(OTHER, ONE, 4097), true);
                new Ipsec(one).apply(paths(ONE, OTHER, 4097), true);
                assertThat(arrives(from, to, 4097)).as("encrypted").isTrue();
                assertThat(NamespaceCommands.run(one, "", "ip", "-s", "xfrm", "state"))
                        .contains("0xa63a5b4c", "0xed4f4c34", "rfc4106(gcm(aes))");
                // Applying a configuration is idempotent, and one without peers removes everything.
                new Ipsec(one).apply(paths(ONE, OTHER, 4097), true);
                new Ipsec(one).apply(new Ipsec.Config(ONE, PORT, List.of(KEY), Set.of(), Set.of()), true);
                assertThat(NamespaceCommands.run(one, "", "ip", "xfrm", "state"))
                        .isBlank();
                assertThat(NamespaceCommands.run(one, "", "ip", "xfrm", "policy"))
                        .doesNotContain("192.168.56");
            }
        } finally {
            NetworkNamespace.delete(directory.resolve("one"));
            NetworkNamespace.delete(directory.resolve("other"));
        }
    }
}
