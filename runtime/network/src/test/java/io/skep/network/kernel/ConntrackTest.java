package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests, against the real kernel, traffic that changes an entry between its selection and its deletion. */
@Timeout(60)
@Tag("privileged")
final class ConntrackTest {
    private static final InetSocketAddress CLIENT = new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 40_000);
    private static final InetSocketAddress PUBLISHED = new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 8080);
    private static final InetAddress OLD_TASK = InetAddress.ofLiteral("127.0.0.2");
    private static final InetAddress NEW_TASK = InetAddress.ofLiteral("127.0.0.3");

    @TempDir
    private Path directory;

    private NetworkNamespace host;

    @BeforeEach
    void createHost() throws IOException {
        host = NetworkNamespace.create(directory.resolve("host"));
        publish(OLD_TASK);
    }

    @AfterEach
    void deleteHost() throws IOException {
        NetworkNamespace.delete(directory.resolve("host"));
    }

    @Test
    void keepsNewConnectionThatReusesClientPortOfSelectedEntry() throws IOException {
        try (ServerSocket _ = host.run(() -> new ServerSocket(80));
                Socket first = clientSocket();
                Socket second = clientSocket()) {
            connect(first);
            reset(first);
            publish(NEW_TASK);
            assertThat(backends()).containsExactly(OLD_TASK);

            deleteDuring(flow -> flow.replySource().equals(OLD_TASK), () -> connect(second));

            assertThat(backends()).containsExactly(NEW_TASK);
        }
    }

    @Test
    void keepsUnrepliedEntryThatGetsItsReply() throws IOException {
        try (DatagramSocket server = host.run(() -> new DatagramSocket(80, OLD_TASK));
                DatagramSocket client = host.run(() -> new DatagramSocket(CLIENT))) {
            client.send(new DatagramPacket(new byte[1], 1, PUBLISHED));
            DatagramPacket request = new DatagramPacket(new byte[1], 1);
            server.receive(request);

            deleteDuring(flow -> !flow.hasReply(), () -> {
                server.send(request);
                client.receive(new DatagramPacket(new byte[1], 1));
            });

            assertThat(backends()).containsExactly(OLD_TASK);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void anExpectedReplyMayArriveRightAfterTheEntryWasReadAgain(boolean arrives) throws IOException {
        try (DatagramSocket server = host.run(() -> new DatagramSocket(80, OLD_TASK));
                DatagramSocket client = host.run(() -> new DatagramSocket(CLIENT))) {
            client.send(new DatagramPacket(new byte[1], 1, PUBLISHED));
            DatagramPacket request = new DatagramPacket(new byte[1], 1);
            server.receive(request);

            deleteDuring(2, flow -> !flow.hasReply(), _ -> true, () -> {
                if (arrives) {
                    server.send(request);
                    client.receive(new DatagramPacket(new byte[1], 1));
                }
            });

            assertThat(backends()).isEqualTo(arrives ? List.of(OLD_TASK) : List.of());
        }
    }

    @Test
    void deletesEntriesOfEachKindOfZone() throws IOException {
        try (DatagramSocket _ = host.run(() -> new DatagramSocket(80, OLD_TASK));
                DatagramSocket client = host.run(() -> new DatagramSocket(CLIENT))) {
            for (String zone : List.of("zone set 0", "zone set 7", "original zone set 7", "reply zone set 7")) {
                replaceChain("raw", "type filter hook output priority raw; ct " + zone);
                client.send(new DatagramPacket(new byte[1], 1, PUBLISHED));
                assertThat(backends()).as(zone).containsExactly(OLD_TASK);

                Conntrack.delete(host, flow -> !flow.hasReply());

                assertThat(backends()).as(zone).isEmpty();
            }
        }
    }

    /** Deletes the selected entries, and sends the traffic as soon as the first one is selected. */
    private void deleteDuring(Predicate<Conntrack.Flow> selected, NetworkDiff.Step traffic) throws IOException {
        deleteDuring(1, selected, _ -> false, traffic);
    }

    /** Sends the traffic at the given selection: 1 is in the dump, and 2 when the entry is read again. */
    private void deleteDuring(
            int selection,
            Predicate<Conntrack.Flow> selected,
            Predicate<Conntrack.Flow> expectsReply,
            NetworkDiff.Step traffic)
            throws IOException {
        AtomicInteger selections = new AtomicInteger();
        Predicate<Conntrack.Flow> sending = flow -> {
            boolean matches = selected.test(flow);
            if (matches && selections.incrementAndGet() == selection) {
                try {
                    traffic.run();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
            return matches;
        };
        try (Netlink netlink = host.run(Netlink::openForNetfilter)) {
            Conntrack.delete(netlink, Conntrack.ANY_FAMILY, sending, expectsReply);
        }
        assertThat(selections).hasValueGreaterThanOrEqualTo(selection);
    }

    private List<InetAddress> backends() throws IOException {
        List<InetAddress> backends = new ArrayList<>();
        Conntrack.delete(host, flow -> {
            backends.add(flow.replySource());
            return false;
        });
        return backends;
    }

    private Socket clientSocket() throws IOException {
        return host.run(() -> {
            Socket socket = new Socket();
            // Creates the descriptor, in this namespace.
            socket.setSoLinger(true, 0);
            return socket;
        });
    }

    private static void connect(Socket socket) throws IOException {
        socket.bind(CLIENT);
        socket.connect(PUBLISHED);
    }

    /** Without lingering, closing frees the port at once. */
    private static void reset(Socket socket) throws IOException {
        socket.close();
    }

    private void publish(InetAddress task) throws IOException {
        replaceChain(
                "nat",
                "type nat hook output priority -100; meta l4proto { tcp, udp } th dport 8080 dnat to "
                        + task.getHostAddress() + ":80");
    }

    private void replaceChain(String table, String chain) throws IOException {
        String rules = "table ip %1$s\ndelete table ip %1$s\ntable ip %1$s { chain output { %2$s; }; }\n"
                .formatted(table, chain);
        var _ = NamespaceCommands.run(host, rules, "nft", "-f", "-");
    }
}
