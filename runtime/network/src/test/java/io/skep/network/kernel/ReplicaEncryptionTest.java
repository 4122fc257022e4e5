package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.ReplicaEncryption.Pair;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Checks the keys that all releases must derive, and which connections pass if the kernel supports ESP. */
@Timeout(120)
@Tag("privileged")
final class ReplicaEncryptionTest {
    private static final InetAddress ONE = Subnet.address("192.168.56.11");
    private static final InetAddress OTHER = Subnet.address("192.168.56.12");
    private static final String SECRET = "0123456789abcdef".repeat(3);
    private static final int PORT = 7803;
    private static final Pair PAIR = new Pair(ONE, OTHER, PORT, SECRET);

    private Path directory;
    private NetworkNamespace one;
    private NetworkNamespace other;

    @BeforeEach
    void createHosts(@TempDir Path temporary) throws IOException {
        directory = temporary;
        one = NetworkNamespace.create(directory.resolve("one"));
        other = NetworkNamespace.create(directory.resolve("other"));
    }

    @AfterEach
    void deleteHosts() throws IOException {
        NetworkNamespace.delete(directory.resolve("one"));
        NetworkNamespace.delete(directory.resolve("other"));
    }

    @Test
    void keysAreDerivedForEachDirection() {
        IpsecTest.assertSent(
                PAIR.outbound().request(),
                Xfrm.NEW_STATE,
                "0*56 c0a8380c 0*12 db633bba 32000000 c0a8380b 0*12 " + IpsecTest.UNLIMITED
                        // The reqid, and no replay window
                        + " 0*80 7b1ee05c 02000000 0*8"
                        // cbc(aes)
                        + " 58000200 6362632861657329 0*56 80000000 69d6326b5aa5eccbcb9448b7778c6c8c"
                        // hmac(sha256), truncated to 128 bits
                        + " 6c001400 686d61632873686132353629 0*52 00010000 80000000"
                        + " 838435358c2196124cccfeb1151d17ebb44350da8b5c83e6f4e339c17de298c5"
                        // The sequence number may wrap.
                        + " 08001800 02000000");
        assertThat(PAIR.inbound().state().spi()).isEqualTo(0xe276a863);
        assertThat(new Pair(OTHER, ONE, PORT, SECRET).inbound().request().finish(1))
                .isEqualTo(PAIR.outbound().request().finish(1));
    }

    @Test
    void kernelsThatWouldStopSendingAreNotSupported() {
        assertThat(List.of("4.19.0", "5.6.0-1-amd64", "5.8.18", "5.9.0", "5.10.0-28-arm64", "6.6.51+rpt", "10.0"))
                .filteredOn(ReplicaEncryption::letsSequenceWrap)
                .containsExactly("5.9.0", "5.10.0-28-arm64", "6.6.51+rpt", "10.0");
    }

    @Test
    void addressFamiliesMustMatch() {
        assertThatThrownBy(() ->
                        new ReplicaEncryption(one).protect(new Pair(ONE, Subnet.address("fd00::2"), PORT, SECRET)))
                .hasMessage("cannot encrypt TCP port 7803 between 192.168.56.11 and fd00::2;"
                        + " advertise both nodes with IPv4, or both with IPv6");
    }

    @Test
    void protectingSucceedsExactlyIfSupported() throws IOException {
        ReplicaEncryption encryption = new ReplicaEncryption(one);
        encryption.remove(PORT);
        if (encryption.isSupported()) {
            encryption.protect(PAIR);
            assertThat(encryption.isProtected(PAIR)).isTrue();
        } else {
            assertThatThrownBy(() -> encryption.protect(PAIR))
                    .hasMessageStartingWith("failed to encrypt TCP port 7803")
                    .hasMessageNotContaining(SECRET);
        }
    }

    @Test
    void onlyThePeerConnectsOverIpv4() throws IOException {
        onlyThePeerConnects("192.168.56.", "/24");
    }

    @Test
    void onlyThePeerConnectsOverIpv6() throws IOException {
        onlyThePeerConnects("fd00:56::", "/64 nodad");
    }

    private void onlyThePeerConnects(String prefix, String suffix) throws IOException {
        ReplicaEncryption here = new ReplicaEncryption(one);
        ReplicaEncryption there = new ReplicaEncryption(other);
        assumeTrue(here.isSupported(), "the kernel lacks ESP");
        ip(one, "link add u0 type veth peer name u0 netns " + directory.resolve("other"));
        ip(one, "address add " + prefix + "11" + suffix + " dev u0");
        ip(one, "address add " + prefix + "13" + suffix + " dev u0");
        ip(other, "address add " + prefix + "12" + suffix + " dev u0");
        ip(one, "link set u0 up");
        ip(other, "link set u0 up");
        InetAddress local = Subnet.address(prefix + "11");
        InetAddress peer = Subnet.address(prefix + "12");
        InetAddress third = Subnet.address(prefix + "13");
        Pair pair = new Pair(local, peer, PORT, SECRET);
        assertThat(connects(local, peer, PORT, 10_000)).as("in clear").isTrue();

        there.protect(new Pair(peer, local, PORT, SECRET));
        assertThat(connects(local, peer, PORT, 500))
                .as("in clear to a protected port")
                .isFalse();
        assertThat(connects(third, peer, PORT, 500)).as("from another host").isFalse();
        assertThat(connects(local, peer, PORT + 1, 10_000))
                .as("to another port")
                .isTrue();
        here.protect(new Pair(local, peer, PORT, "another secret"));
        assertThat(connects(local, peer, PORT, 500)).as("with another secret").isFalse();
        assertThat(here.isProtected(pair)).isFalse();
        here.protect(pair);
        here.protect(pair);
        assertThat(connects(local, peer, PORT, 10_000)).as("encrypted").isTrue();
        assertThat(NamespaceCommands.run(one, "", "ip", "xfrm", "state", "count"))
                .contains("count 2");

        new Ipsec(one).apply(new Ipsec.Config(local, 4789, List.of(), Set.of(), Set.of()), true);
        here.remove(PORT + 1);
        assertThat(here.isProtected(pair))
                .as("after others have removed their state")
                .isTrue();

        // As in a reboot, the sequence numbers of one side restart.
        ip(one, "xfrm state flush");
        assertThat(here.isProtected(pair)).isFalse();
        here.protect(pair);
        assertThat(connects(local, peer, PORT, 10_000)).as("with new SAs").isTrue();

        here.remove(PORT);
        there.remove(PORT);
        assertThat(connects(local, peer, PORT, 10_000)).as("in clear again").isTrue();
        assertThat(NamespaceCommands.run(one, "", "ip", "xfrm", "state")).isBlank();
        assertThat(NamespaceCommands.run(one, "", "ip", "xfrm", "policy")).isBlank();
    }

    private static void ip(NetworkNamespace host, String arguments) throws IOException {
        var _ = NamespaceCommands.run(host, "", ("ip " + arguments).split(" ", -1));
    }

    private boolean connects(InetAddress from, InetAddress to, int port, int timeoutMillis) throws IOException {
        try (ServerSocket _ = other.run(() -> new ServerSocket(port, 1, to));
                Socket client = one.run(() -> {
                    Socket socket = new Socket();
                    socket.bind(new InetSocketAddress(from, 0));
                    return socket;
                })) {
            client.connect(new InetSocketAddress(to, port), timeoutMillis);
            return true;
        } catch (SocketTimeoutException e) {
            return false;
        }
    }
}
