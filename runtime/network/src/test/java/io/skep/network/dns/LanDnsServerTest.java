package io.skep.network.dns;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortUserLookup;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.BindException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Type;

/** Tests the LAN DNS server on loopback addresses. */
@Timeout(60)
@Tag("privileged")
final class LanDnsServerTest {
    /** Not 127.0.0.1, where the connections of other tests take ports at any time. */
    private static final InetAddress HERE = Subnet.address("127.0.53.1");

    private static final InetAddress ROUTER = Subnet.address("127.0.53.2");
    private static final InetAddress OUTSIDE = Subnet.address("127.0.53.3");
    private static final byte[] ELSEWHERE = {(byte) 192, 0, 2, 7};

    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
    private final FakeUpstreamSources sources = new FakeUpstreamSources();
    private int port;
    private LanDnsServer server;

    @BeforeEach
    void start() throws IOException {
        port = freePort();
        server = new LanDnsServer("home", List.of(), sources, executor, port);
        server.setZone(new LanDnsZone(
                List.of(new LanDnsZone.Node("ant", List.of(Subnet.address("192.168.1.11")), true, true, true)),
                List.of(),
                List.of()));
        server.listen(List.of(HERE));
    }

    /** The server listens only if it gets the port for both TCP and UDP. */
    private static int freePort() throws IOException {
        while (true) {
            try (ServerSocket tcp = new ServerSocket(0, 1, HERE)) {
                try (DatagramSocket udp = new DatagramSocket(tcp.getLocalPort(), HERE)) {
                    return udp.getLocalPort();
                } catch (BindException e) {
                    // Try another one.
                }
            }
        }
    }

    @AfterEach
    void stop() {
        server.close();
        executor.shutdownNow();
    }

    private static byte[] question(String name, int type) {
        ByteBuffer message = ByteBuffer.allocate(512);
        message.put(new byte[] {7, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0});
        for (String label : name.split("\\.", -1)) {
            message.put((byte) label.length()).put(label.getBytes(StandardCharsets.US_ASCII));
        }
        message.put(new byte[] {0, 0, (byte) type, 0, 1});
        return Arrays.copyOf(message.array(), message.position());
    }

    private byte[] ask(String name, int type) throws IOException {
        return ask(HERE, question(name, type));
    }

    private byte[] ask(InetAddress from, byte[] question) throws IOException {
        // The router asks from a virtual thread, and earlier tests may have left its carrier in their namespace.
        try (DatagramSocket client = NetworkNamespace.ofProcess().run(() -> new DatagramSocket(0, from))) {
            client.setSoTimeout(30_000);
            client.send(new DatagramPacket(question, question.length, HERE, port));
            DatagramPacket answer = new DatagramPacket(new byte[512], 512);
            client.receive(answer);
            return Arrays.copyOf(answer.getData(), answer.getLength());
        }
    }

    private static int code(byte[] answer) {
        return answer[3] & 0xf;
    }

    /** Starts an upstream server that responds to each query with one address or NXDOMAIN. */
    private DatagramSocket resolver(AtomicInteger asked) throws IOException {
        DatagramSocket socket = new DatagramSocket(port, OUTSIDE);
        executor.execute(() -> {
            DatagramPacket packet = new DatagramPacket(new byte[512], 512);
            try {
                while (true) {
                    socket.receive(packet);
                    DnsQuestion question = DnsQuestion.parse(Arrays.copyOf(packet.getData(), packet.getLength()))
                            .orElseThrow();
                    if (question.type() == Type.A) {
                        asked.incrementAndGet();
                    }
                    byte[] answer = question.name().startsWith("www")
                            ? question.addressResponse(List.of(InetAddress.getByAddress(ELSEWHERE)), 3600, true)
                            : question.emptyResponse(Rcode.NXDOMAIN);
                    socket.send(new DatagramPacket(answer, answer.length, packet.getSocketAddress()));
                }
            } catch (IOException e) {
                // The test is over.
            }
        });
        return socket;
    }

    @Test
    void resolvesNodeWithAndWithoutDomain() throws IOException {
        assertThat(ask("ant.home", Type.A)).endsWith(0, 5, 0, 4, 192, 168, 1, 11);
        assertThat(ask("Ant", Type.A)).endsWith(192, 168, 1, 11);
        byte[] six = ask("ant.home", Type.AAAA);
        assertThat(code(six)).isEqualTo(Rcode.NOERROR);
        assertThat(six).as("says for how long that may be kept").endsWith(0, 0, 0, 5);
        assertThat(new String(ask("11.1.168.192.in-addr.arpa", Type.PTR), StandardCharsets.ISO_8859_1))
                .endsWith("\3ant\4home\0");
    }

    @Test
    void servesSameResponseOverTcp() throws IOException {
        try (Socket client = new Socket(HERE, port)) {
            byte[] question = question("ant.home", Type.A);
            client.getOutputStream()
                    .write(ByteBuffer.allocate(question.length + 2)
                            .putShort((short) question.length)
                            .put(question)
                            .array());
            DataInputStream in = new DataInputStream(client.getInputStream());
            assertThat(in.readNBytes(in.readUnsignedShort())).endsWith(192, 168, 1, 11);
        }
    }

    @Test
    void forwardsOtherNamesUpstream() throws IOException {
        AtomicInteger asked = new AtomicInteger();
        sources.configured = List.of(OUTSIDE);
        try (DatagramSocket _ = resolver(asked)) {
            assertThat(ask("www.example.org", Type.A)).endsWith(ELSEWHERE);
            assertThat(ask("www.home", Type.A)).endsWith(ELSEWHERE);
            byte[] nothing = ask("new.home", Type.A);
            assertThat(code(nothing)).isEqualTo(Rcode.NXDOMAIN);
            assertThat(nothing).as("it may be there soon").endsWith(0, 0, 0, 5);
            assertThat(asked).hasValue(3);
        }
    }

    /** Starts a router that forwards to the server under test, and drops the queries of other types. */
    private DatagramSocket router(int type, AtomicInteger passed) throws IOException {
        DatagramSocket socket = new DatagramSocket(port, ROUTER);
        executor.execute(() -> {
            DatagramPacket packet = new DatagramPacket(new byte[512], 512);
            try {
                while (true) {
                    socket.receive(packet);
                    byte[] query = Arrays.copyOf(packet.getData(), packet.getLength());
                    if (DnsQuestion.parse(query).orElseThrow().type() == type) {
                        passed.incrementAndGet();
                        byte[] answer = ask(ROUTER, query);
                        socket.send(new DatagramPacket(answer, answer.length, packet.getSocketAddress()));
                    }
                }
            } catch (IOException e) {
                // The test is over.
            }
        });
        return socket;
    }

    @Test
    void preventsForwardingLoops() throws IOException {
        sources.configured = List.of(HERE);
        assertThat(code(ask("www.example.org", Type.A)))
                .as("the server itself is the only resolver")
                .isEqualTo(Rcode.SERVFAIL);

        sources.configured = List.of(ROUTER);
        AtomicInteger passed = new AtomicInteger();
        try (DatagramSocket _ = router(Type.A, passed)) {
            assertThat(code(ask("www.example.org", Type.A))).isEqualTo(Rcode.SERVFAIL);
        }
        assertThat(passed).hasValue(1);
    }

    @Test
    void bypassesARouterThatForwardsBackToIt() throws IOException {
        try (DatagramSocket _ = resolver(new AtomicInteger());
                DatagramSocket _ = router(Type.TXT, new AtomicInteger())) {
            sources.configured = List.of(OUTSIDE);
            assertThat(server.checkUpstreams()).isEmpty();

            sources.configured = List.of(ROUTER);
            assertThat(server.checkUpstreams()).isEmpty();

            assertThat(ask("www.example.org", Type.A)).endsWith(ELSEWHERE);
        }
    }

    @Test
    void releasesPortBeforeListenReturns() throws IOException {
        // Repeated, because a socket outlives its close only while a thread is still blocked on it.
        for (int i = 0; i < 200; i++) {
            assertThat(ask("ant.home", Type.A)).endsWith(192, 168, 1, 11);

            server.listen(List.of());

            new ServerSocket(port, 1, HERE).close();
            new DatagramSocket(port, HERE).close();
            server.listen(List.of(HERE));
        }
    }

    @Test
    void listensOnlyOnceTcpPortIsFreeToo() throws IOException {
        server.listen(List.of());
        try (ServerSocket _ = new ServerSocket(port, 1, HERE)) {
            assertThat(server.listen(List.of(HERE))).isEmpty();
            assertThat(server.listen(List.of(HERE)).orElseThrow())
                    .startsWith("the LAN DNS cannot listen on 127.0.53.1: port " + port + "/tcp is in use by");
            assertThat(PortUserLookup.find("udp", new InetSocketAddress(HERE, port)))
                    .isEmpty();
        }

        server.listen(List.of(HERE));

        assertThat(ask("ant.home", Type.A)).endsWith(192, 168, 1, 11);
    }

    @Test
    void namesProcessThatUsesPort() throws IOException {
        Optional<String> holder = PortUserLookup.find("udp", new InetSocketAddress(HERE, port));
        assertThat(holder).contains("a container or service on this node that publishes it");
        server.listen(List.of());
        assertThat(PortUserLookup.find("udp", new InetSocketAddress(HERE, port)))
                .isEmpty();
        Process other = new ProcessBuilder("busybox", "httpd", "-f", "-p", HERE.getHostAddress() + ":" + port).start();
        try {
            Optional<String> found = Optional.empty();
            while (found.isEmpty() && other.isAlive()) {
                found = PortUserLookup.find("tcp", new InetSocketAddress(HERE, port));
            }
            assertThat(found).contains("busybox (process " + other.pid() + ")");
        } finally {
            other.destroyForcibly();
        }
    }
}
