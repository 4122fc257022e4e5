package io.skep.network.dns;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.NamespaceCommands;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the embedded DNS server in a real network namespace. */
@Timeout(60)
@Tag("privileged")
final class EmbeddedDnsServerTest {
    private static class OneName implements EmbeddedDnsServer.Resolver {
        @Override
        public Optional<List<InetAddress>> addresses(String name) {
            return Optional.of(List.of(Subnet.address("10.0.0.9")));
        }

        @Override
        public Optional<String> name(InetAddress address) {
            return Optional.empty();
        }
    }

    private static byte[] ask(DatagramSocket client) throws IOException {
        byte[] question = {7, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, 'a', 0, 0, 1, 0, 1};
        client.send(new DatagramPacket(question, question.length, new InetSocketAddress("127.0.0.11", 53)));
        DatagramPacket answer = new DatagramPacket(new byte[512], 512);
        client.receive(answer);
        return Arrays.copyOf(answer.getData(), answer.getLength());
    }

    @Test
    void keepsServingAfterSendFailure(@TempDir Path directory) throws IOException {
        NetworkNamespace container = NetworkNamespace.create(directory.resolve("container"));
        try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
                EmbeddedDnsServer _ = new EmbeddedDnsServer(container, new OneName(), List::of, false, executor);
                DatagramSocket client = container.run(() -> new DatagramSocket(0, Subnet.address("127.0.0.1")))) {
            var _ = NamespaceCommands.run(container, """
                    table ip held {
                     chain output {
                      type filter hook output priority 0; policy accept;
                      udp dport %d drop
                     }
                    }
                    """.formatted(client.getLocalPort()), "nft", "-f", "-");
            client.setSoTimeout(200);
            assertThatThrownBy(() -> ask(client)).isInstanceOf(SocketTimeoutException.class);
            var _ = NamespaceCommands.run(container, "", "nft", "delete", "table", "ip", "held");
            client.setSoTimeout(10_000);
            assertThat(ask(client)).endsWith(10, 0, 0, 9);
        } finally {
            NetworkNamespace.delete(directory.resolve("container"));
        }
    }

    @Test
    void aClientThatKeepsItsSocketIsNotRefusedAndReachesTheNextServer(@TempDir Path directory) throws IOException {
        NetworkNamespace container = NetworkNamespace.create(directory.resolve("container"));
        try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
                DatagramSocket client = container.run(() -> new DatagramSocket(0, Subnet.address("127.0.0.1")))) {
            client.connect(new InetSocketAddress("127.0.0.11", 53));
            client.setSoTimeout(10_000);
            try (var _ = new EmbeddedDnsServer(container, new OneName(), List::of, false, executor)) {
                assertThat(ask(client)).endsWith(10, 0, 0, 9);
            }
            client.setSoTimeout(200);
            assertThatThrownBy(() -> ask(client)).isInstanceOf(SocketTimeoutException.class);
            try (var next = new EmbeddedDnsServer(container, new OneName(), List::of, false, executor)) {
                next.redirectExistingFlows();
                client.setSoTimeout(10_000);
                assertThat(ask(client)).endsWith(10, 0, 0, 9);
            }
        } finally {
            NetworkNamespace.delete(directory.resolve("container"));
        }
    }

    @Test
    void aQueryWaitsForANameThatIsStillMissingAfterARestart(@TempDir Path directory) throws IOException {
        EmbeddedDnsServer.Resolver late = new OneName() {
            private final AtomicInteger lookups = new AtomicInteger();

            @Override
            public Optional<List<InetAddress>> addresses(String name) {
                return lookups.incrementAndGet() < 4 ? Optional.empty() : super.addresses(name);
            }

            @Override
            public boolean isCatchingUp() {
                return true;
            }
        };
        NetworkNamespace container = NetworkNamespace.create(directory.resolve("container"));
        try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
                EmbeddedDnsServer _ = new EmbeddedDnsServer(container, late, List::of, true, executor);
                DatagramSocket client = container.run(() -> new DatagramSocket(0, Subnet.address("127.0.0.1")))) {
            client.setSoTimeout(10_000);
            assertThat(ask(client)).endsWith(10, 0, 0, 9);
        } finally {
            NetworkNamespace.delete(directory.resolve("container"));
        }
    }
}
