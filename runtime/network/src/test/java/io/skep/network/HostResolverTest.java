package io.skep.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.NetworkSettings;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Sandbox;
import io.skep.network.dns.DnsClient;
import io.skep.network.dns.EmbeddedDnsServer;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the choice of host DNS servers for containers. */
@Timeout(60)
@Tag("privileged")
final class HostResolverTest {
    @TempDir
    private Path directory;

    private NetworkFiles files() {
        ContainerRecords none = new ContainerRecords() {
            @Override
            public Path directory(String id) {
                return directory.resolve(id);
            }

            @Override
            public ContainerRecord read(String id) {
                return ContainerRecord.getDefaultInstance();
            }
        };
        return new NetworkFiles(
                none,
                NetworkSettings.DEFAULT,
                new HostResolver(directory.resolve("resolv.conf"), directory.resolve("uplink")));
    }

    private static final class NoNames implements EmbeddedDnsServer.Resolver {
        @Override
        public Optional<List<InetAddress>> addresses(String name) {
            return Optional.empty();
        }

        @Override
        public Optional<String> name(InetAddress address) {
            return Optional.empty();
        }
    }

    /** Answers every query with its own address. */
    private static DatagramSocket server(NetworkNamespace host, InetAddress address) throws IOException {
        DatagramSocket socket = host.run(() -> new DatagramSocket(53, address));
        Thread.ofPlatform().daemon().start(() -> {
            try {
                while (true) {
                    DatagramPacket packet = new DatagramPacket(new byte[512], 512);
                    socket.receive(packet);
                    ByteBuffer answer = ByteBuffer.wrap(packet.getData())
                            .put(2, (byte) 0x81)
                            .putShort(6, (short) 1)
                            .position(packet.getLength())
                            .put(new byte[] {(byte) 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4})
                            .put(address.getAddress());
                    packet.setLength(answer.position());
                    socket.send(packet);
                }
            } catch (IOException e) {
                // Closed by the test.
            }
        });
        return socket;
    }

    @Test
    void theEmbeddedServerForwardsToTheStubAndFollowsChanges() throws IOException {
        NetworkNamespace host = NetworkNamespace.create(directory.resolve("host"));
        NetworkNamespace container = NetworkNamespace.create(directory.resolve("container"));
        InetAddress stub = InetAddress.ofLiteral("127.0.0.53");
        InetAddress other = InetAddress.ofLiteral("127.0.0.2");
        try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
                DatagramSocket _ = server(host, stub);
                DatagramSocket _ = server(host, other);
                EmbeddedDnsServer _ = new EmbeddedDnsServer(
                        container, new NoNames(), files().upstreams(List.of(), container, host), false, executor);
                DnsClient client = new DnsClient(container)) {
            // Before DHCP there is no file.
            assertThat(client.addresses("example.test")).contains(Set.of());
            Files.writeString(directory.resolve("uplink"), "nameserver 127.0.0.2\n");
            Files.writeString(directory.resolve("resolv.conf"), "nameserver 127.0.0.53\n");
            assertThat(client.addresses("example.test")).contains(Set.of(stub));
            Files.writeString(directory.resolve("resolv.conf"), "nameserver 127.0.0.2\n");
            assertThat(client.addresses("example.test")).contains(Set.of(other));
        } finally {
            NetworkNamespace.delete(directory.resolve("container"));
            NetworkNamespace.delete(directory.resolve("host"));
        }
    }

    @Test
    void onlyContainersInTheHostNetworkGetTheStubInTheirFile() throws IOException {
        Files.writeString(directory.resolve("resolv.conf"), "nameserver 127.0.0.53\n");
        Files.writeString(directory.resolve("uplink"), "nameserver 192.168.1.1\n");
        assertThat(files().resolver(HostConfig.getDefaultInstance()).servers()).containsExactly("192.168.1.1");
        assertThat(files().resolver(
                                HostConfig.newBuilder().setNetworkMode("host").build())
                        .servers())
                .containsExactly("127.0.0.53");
    }

    @Test
    void theOptionsOfTheStubApplyOnlyWhereTheStubAnswers() throws IOException {
        Files.writeString(
                directory.resolve("resolv.conf"), "nameserver 127.0.0.53\noptions edns0 trust-ad\nsearch .\n");
        Files.writeString(directory.resolve("uplink"), "nameserver 192.168.1.1\nsearch .\n");
        HostConfig.Builder host = HostConfig.newBuilder();
        assertThat(files().resolver(host.setNetworkMode("bridge").build()).text())
                .isEqualTo("nameserver 192.168.1.1\nsearch .\n");
        assertThat(files().resolver(host.addDnsSearch(".").build()).search()).isEmpty();
        assertThat(files().resolver(host.setNetworkMode("back").build()).options())
                .containsExactly("edns0", "trust-ad");
    }

    @Test
    void aRunningContainerFollowsTheHostUntilItEditsItsFile() throws IOException {
        Path ofHost = Files.writeString(directory.resolve("resolv.conf"), "nameserver 192.168.100.100\n");
        files().write(ContainerRecord.newBuilder().setId("web").build(), List.of(), false, false, "", List.of());
        LiveSandbox live =
                new LiveSandbox(Sandbox.newBuilder().setContainerId("web").build(), null);
        // Like a bind mount, a hard link shows only changes in place.
        Path mounted = Files.createLink(directory.resolve("mounted"), directory.resolve("web/resolv.conf"));
        assertThat(files().refreshResolvConf(live)).isFalse();

        Files.writeString(ofHost, "nameserver 192.168.1.2\n");
        assertThat(files().refreshResolvConf(live)).isTrue();
        assertThat(mounted).hasContent("nameserver 192.168.1.2\n");

        Files.writeString(mounted, "nameserver 10.64.0.1\n");
        Files.writeString(ofHost, "nameserver 192.168.1.3\n");
        assertThat(files().refreshResolvConf(live)).isFalse();
        assertThat(mounted).hasContent("nameserver 10.64.0.1\n");
    }
}
