package io.skep.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.network.NetworkSettings;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.NetworkIpam;
import io.skep.engine.record.NetworkIpamConfig;
import io.skep.engine.record.PortBinding;
import io.skep.engine.record.PortBindings;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Isolation on local networks, in the real kernel. The end-to-end tests cover overlay networks. */
@Timeout(120)
@Tag("privileged")
final class SandboxIsolationTest {
    private TestEngineHost engine;

    private record Route(NetworkNamespace from, String address, int port) {
        void connect(int timeoutMillis) throws IOException {
            try (SocketChannel channel = from.run(SocketChannel::open)) {
                channel.socket().connect(new InetSocketAddress(address, port), timeoutMillis);
            }
        }

        void assertOpen() throws IOException {
            connect(30_000);
        }

        void assertClosed() throws Exception {
            TestHosts.await("the neighbour is known", () -> TestHosts.pings(from, address));
            assertThatThrownBy(() -> connect(200), toString()).isInstanceOf(SocketTimeoutException.class);
        }
    }

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        engine = new TestEngineHost(directory);
        engine.networks()
                .create(CreateNetwork.newBuilder()
                        .setName("shared")
                        .setEnableIpv6(true)
                        .build());
    }

    @AfterEach
    void stop() throws IOException {
        try (TestEngineHost _ = engine) {
            engine.shutDown();
        }
    }

    private static HostConfig.Builder on(String network) {
        return HostConfig.newBuilder().setNetworkMode(network);
    }

    private TestContainer isolated(String name, String stack, HostConfig.Builder host) throws IOException {
        engine.networks().isolation().isolate(name, new SandboxIsolation.Peers(stack, Map.of(), List.of()));
        return run(name, host);
    }

    private TestContainer run(String name, HostConfig.Builder host) throws IOException {
        TestContainer container =
                engine.create(ContainerRecord.newBuilder().setName(name).setHostConfig(host));
        container.start();
        container.serve();
        return container;
    }

    private static EndpointSettings shared(TestContainer container) {
        return container.record().getEndpointsOrThrow("shared");
    }

    @Test
    void admitsOnlyItsStackUntilLiftedByTheNextDaemon() throws Exception {
        PortBindings port = PortBindings.newBuilder()
                .addBindings(PortBinding.newBuilder().setHostPort("8080"))
                .build();
        TestContainer db = isolated("db", "shop", on("shared").putPortBindings("80/tcp", port));
        TestContainer web = isolated("web", "shop", on("shared"));
        TestContainer blog = isolated("blog", "blog", on("shared"));
        TestContainer plain = run("plain", on("shared"));
        assertThat(engine.networking().differences(List.of())).isEmpty();
        engine.restart(NetworkSettings.DEFAULT, db, web, blog, plain);

        String four = shared(db).getIpAddress();
        String six = shared(db).getGlobalIpv6Address();
        new Route(web.namespace(), four, 80).assertOpen();
        new Route(web.namespace(), six, 80).assertOpen();
        new Route(db.namespace(), "127.0.0.1", 80).assertOpen();
        new Route(db.namespace(), shared(plain).getIpAddress(), 80).assertOpen();
        assertThat(TestHosts.sh(web.namespace(), "busybox nslookup -type=a db 127.0.0.11"))
                .contains(four);
        List<Route> outside = List.of(
                new Route(blog.namespace(), four, 80),
                new Route(plain.namespace(), six, 80),
                new Route(engine.host(), four, 80),
                new Route(engine.outside(), "192.0.2.1", 8080));
        for (Route route : outside) {
            route.assertClosed();
        }

        engine.networks().isolation().lift("db");
        for (Route route : outside) {
            route.assertOpen();
        }
    }

    @Test
    void aStoppedPeersAddressIsClosed() throws Exception {
        TestContainer db = isolated("db", "shop", on("shared"));
        TestContainer web = isolated("web", "shop", on("shared"));
        String address = shared(web).getIpAddress();
        web.stop();

        TestContainer next = run("next", on("shared"));
        assertThat(shared(next).getIpAddress()).isEqualTo(address);
        new Route(next.namespace(), shared(db).getIpAddress(), 80).assertClosed();
    }

    @Test
    void dropsDatagramsFromTheLanOnAMacvlanNetwork() throws Exception {
        engine.networks()
                .create(CreateNetwork.newBuilder()
                        .setName("lan")
                        .setDriver("macvlan")
                        .putOptions("parent", "u0")
                        .setIpam(NetworkIpam.newBuilder()
                                .addConfig(NetworkIpamConfig.newBuilder()
                                        .setSubnet("192.0.2.0/24")
                                        .setIpRange("192.0.2.53/32")))
                        .build());
        TestContainer dns = isolated("dns", "dns", on("lan"));
        InetSocketAddress address = new InetSocketAddress("192.0.2.53", 5353);
        try (DatagramSocket server = dns.namespace().run(() -> new DatagramSocket(address));
                DatagramSocket client = engine.outside().run(DatagramSocket::new)) {
            client.send(new DatagramPacket(new byte[] {1}, 1, address));
            new Route(engine.outside(), "192.0.2.53", 80).assertClosed();
            engine.networks().isolation().lift("dns");
            client.send(new DatagramPacket(new byte[] {2}, 1, address));

            DatagramPacket first = new DatagramPacket(new byte[1], 1);
            server.setSoTimeout(30_000);
            server.receive(first);
            assertThat(first.getData()).containsExactly(2);
        }
    }

    @Test
    void doesNotStartOnTheHostNetwork() {
        assertThatThrownBy(() -> isolated("web", "shop", on("host"))).hasMessageContaining("its stack is isolated");
    }
}
