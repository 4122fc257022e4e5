package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(20)
@Tag("privileged")
final class InboundConnectionsTest {
    @TempDir
    private Path directory;

    @Test
    void onlyConnectionsWithAListenerCount() throws IOException {
        Path file = directory.resolve("host");
        NetworkNamespace host = NetworkNamespace.create(file);
        InetAddress loopback = Subnet.address("127.0.0.1");
        try {
            assertThat(InboundConnections.areOpen(host)).isFalse();
            ServerSocket server = host.run(() -> new ServerSocket(0, 10, loopback));
            assertThat(InboundConnections.areOpen(host)).isFalse();
            Socket client = host.run(() -> new Socket(loopback, server.getLocalPort()));
            Socket accepted = server.accept();
            assertThat(InboundConnections.areOpen(host)).isTrue();
            server.close();
            // Without the listening socket, the connection looks like an outbound one.
            assertThat(InboundConnections.areOpen(host)).isFalse();
            accepted.close();
            client.close();
        } finally {
            NetworkNamespace.delete(file);
        }
    }

    @Test
    void expectsTheRequestOfAClientWhoseHandshakeHasLostAPacket() throws IOException {
        Path file = directory.resolve("host");
        NetworkNamespace host = NetworkNamespace.create(file);
        InetAddress loopback = Subnet.address("127.0.0.1");
        try (ServerSocket server = host.run(() -> new ServerSocket(80, 10, loopback));
                Socket _ = host.run(() -> new Socket(loopback, 80));
                Socket _ = server.accept()) {
            assertThat(InboundConnections.expectDelayedRequest(host))
                    .as("an idle client")
                    .isFalse();

            String dropFirstReply = """
                    table ip loss { chain input { type filter hook input priority 0
                      tcp sport 80 tcp flags & syn == syn numgen inc mod 1000 == 0 drop; }; }
                    """;
            var _ = NamespaceCommands.run(host, dropFirstReply, "nft", "-f", "-");
            try (Socket client = host.run(() -> new Socket(loopback, 80));
                    Socket accepted = server.accept()) {
                assertThat(InboundConnections.expectDelayedRequest(host)).isTrue();

                client.getOutputStream().write('?');
                assertThat(accepted.getInputStream().read()).isEqualTo('?');
                assertThat(InboundConnections.expectDelayedRequest(host)).isFalse();
            }
        } finally {
            NetworkNamespace.delete(file);
        }
    }
}
