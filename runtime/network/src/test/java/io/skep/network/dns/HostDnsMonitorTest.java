package io.skep.network.dns;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.NodeConditions;
import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.xbill.DNS.Rcode;

@Tag("privileged")
@Timeout(60)
final class HostDnsMonitorTest {
    private static final List<InetAddress> SERVERS = List.of(Subnet.address("127.0.0.2"));
    private static final int NO_SUCH_NAME = 3;

    private final NodeConditions conditions = new NodeConditions(InstantSource.system());
    private final Path directory;
    private final NetworkNamespace host;
    private HostDnsMonitor monitor;
    private Duration now = Duration.ZERO;
    private volatile int responseCode = NO_SUCH_NAME;

    HostDnsMonitorTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        host = NetworkNamespace.create(directory.resolve("host"));
        monitor = new HostDnsMonitor(host, directory.resolve("state"), conditions);
    }

    @AfterEach
    void close() throws IOException {
        NetworkNamespace.delete(directory.resolve("host"));
    }

    private DatagramSocket serve() throws IOException {
        DatagramSocket socket = host.run(() -> new DatagramSocket(53, SERVERS.getFirst()));
        Thread.ofPlatform().daemon().start(() -> {
            try {
                while (true) {
                    DatagramPacket packet = new DatagramPacket(new byte[512], 512);
                    socket.receive(packet);
                    packet.getData()[2] = (byte) 0x81;
                    packet.getData()[3] = (byte) responseCode;
                    socket.send(packet);
                }
            } catch (IOException _) {
                // Closed by the test.
            }
        });
        return socket;
    }

    private String after(int seconds, List<InetAddress> servers) {
        for (int i = 0; i < seconds; i += 5) {
            now = now.plusSeconds(5);
            monitor.check(servers, now);
        }
        return conditions.all().stream().map(each -> each.condition().message()).collect(Collectors.joining());
    }

    @Test
    void aHostThatNeverHadAResolverOrTheInternetIsNotReported() throws IOException {
        monitor.recordFailure();
        assertThat(after(120, List.of())).isEmpty();
        assertThat(after(120, SERVERS)).isEmpty();
        responseCode = Rcode.REFUSED;
        try (DatagramSocket _ = serve()) {
            assertThat(after(120, SERVERS)).isEmpty();
        }
        assertThat(after(60, SERVERS)).contains("127.0.0.2");
    }

    @Test
    void aFailedQueryOnlyTriggersAProbe() throws IOException {
        try (DatagramSocket _ = serve()) {
            for (int i = 0; i < 10; i++) {
                monitor.recordFailure();
                assertThat(after(5, SERVERS)).isEmpty();
            }
            responseCode = Rcode.SERVFAIL;
            monitor.recordFailure();
            assertThat(after(20, SERVERS)).isEmpty();
            assertThat(after(5, SERVERS)).contains("no longer resolve names");
            responseCode = NO_SUCH_NAME;
            assertThat(after(5, SERVERS)).isEmpty();

            assertThat(after(120, List.of())).isEmpty();
            monitor.recordFailure();
            assertThat(after(25, List.of())).contains("no longer has a DNS server");
        }
    }

    @Test
    void aWrongServerIsReportedAfterARestart() throws IOException {
        try (DatagramSocket _ = serve()) {
            assertThat(after(5, SERVERS)).isEmpty();
            monitor = new HostDnsMonitor(host, directory.resolve("state"), conditions);
            InetAddress wrong = Subnet.address("127.0.0.3");
            assertThat(after(25, List.of(wrong))).contains("127.0.0.3");
            assertThat(after(5, List.of(wrong, SERVERS.getFirst()))).isEmpty();
        }
    }
}
