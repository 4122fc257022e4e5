package io.skep.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.wire.ApiCaller;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a listener matches a changed setting as soon as the request that changed it has its response. */
class ConfiguredListenersTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @TempDir
    Path directory;

    private FakeCluster cluster;
    private ApiServer server;

    @BeforeEach
    void start() throws Exception {
        cluster =
                FakeCluster.start(RootCertificateAuthority.create(Instant.now()).certificatePem());
        FakeNode node = new FakeNode();
        node.manage(cluster, FakeCluster.MANAGER_ID, "127.0.0.1");
        server = new ApiServer(ApiServerTest.engine(directory), node, null);
        server.listen(new ListenAddress.Unix(directory.resolve("docker.sock"), ""));
    }

    @AfterEach
    void stop() throws Exception {
        server.close();
        cluster.close();
    }

    @Test
    void theRegistryPortOpensAndCloses() throws IOException {
        int port;
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = free.getLocalPort();
        }

        post("docker.sock", "/skep/registry", "{'Enabled': true, 'Port': " + port + "}");
        connect(port);

        post("docker.sock", "/skep/registry", "{'Enabled': false}");
        assertThatThrownBy(() -> connect(port)).isInstanceOf(ConnectException.class);
    }

    /** A named caller has other routes than the local socket. */
    @ParameterizedTest
    @ValueSource(strings = {"docker.sock", "anna.sock"})
    void aScopedSocketServesRequests(String via) throws IOException {
        var _ = server.listenAs(
                directory.resolve("anna.sock"),
                ApiCaller.newBuilder().setName("anna").build());

        post(via, "/skep/access", "{'Grant': {'Subject': 'socket:wall', 'Role': 'viewer'}}");

        SocketApi wall = new SocketApi(directory.resolve("sockets/wall/docker.sock"));
        assertThat(wall.send("GET", "/nodes", "", TIMEOUT).status()).isEqualTo(200);
    }

    private void post(String socket, String path, String json) throws IOException {
        SocketApi.Response response =
                new SocketApi(directory.resolve(socket)).send("POST", path, json.replace('\'', '"'), TIMEOUT);
        assertThat(response.status()).as(response.body()).isEqualTo(200);
    }

    private static void connect(int port) throws IOException {
        new Socket(InetAddress.getLoopbackAddress(), port).close();
    }
}
