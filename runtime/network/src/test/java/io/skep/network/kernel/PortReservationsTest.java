package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.network.Subnet;
import java.io.IOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(20)
@Tag("privileged")
final class PortReservationsTest {
    private static final int PORT = 8080;

    @TempDir
    private Path directory;

    @Test
    void namesProcessThatUsesPort() throws IOException {
        InetAddress loopback = Subnet.address("127.0.0.1");
        PortReservations reservations = new PortReservations(NetworkNamespace.ofProcess());
        try (ServerSocket other = new ServerSocket(0, 1, loopback)) {
            int port = other.getLocalPort();
            assertThatThrownBy(() -> reservations.reserve("tcp", List.of(loopback), port, port))
                    .hasMessage("failed to bind host port 127.0.0.1:" + port
                            + "/tcp: address already in use by a container or service on this node that publishes it");
        }
    }

    @Test
    void reservedPortIsExclusiveAndRefusesClientsUntilListening() throws IOException {
        Path file = directory.resolve("host");
        NetworkNamespace host = NetworkNamespace.create(file);
        InetAddress loopback = Subnet.address("127.0.0.1");
        try {
            var _ = NamespaceCommands.run(host, "", "ip", "link", "set", "lo", "up");
            PortReservations.Reservation held = new PortReservations(host)
                    .reserve("tcp", List.of(Subnet.address("0.0.0.0")), PORT, PORT)
                    .getFirst();
            assertThatThrownBy(() -> host.run(() -> new Socket(loopback, PORT))).isInstanceOf(ConnectException.class);
            assertThatThrownBy(() -> host.run(() -> {
                        ServerSocket other = new ServerSocket();
                        other.setReuseAddress(true);
                        other.bind(new InetSocketAddress(PORT));
                        return other;
                    }))
                    .isInstanceOf(BindException.class);
            held.listen();
            try (Socket client = host.run(() -> new Socket(loopback, PORT))) {
                assertThat(client.isConnected()).isTrue();
            }
            held.close();
        } finally {
            NetworkNamespace.delete(file);
        }
    }
}
