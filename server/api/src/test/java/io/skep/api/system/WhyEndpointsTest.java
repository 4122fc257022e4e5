package io.skep.api.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.ApiServer;
import io.skep.api.ApiServerTest;
import io.skep.api.FakeCluster;
import io.skep.api.FakeNode;
import io.skep.api.ListenAddress;
import io.skep.api.SocketApi;
import io.skep.certs.swarm.RootCertificateAuthority;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WhyEndpointsTest {
    private static final Duration PATIENCE = Duration.ofSeconds(20);

    @TempDir
    Path directory;

    private final FakeNode node = new FakeNode();
    private FakeCluster cluster;
    private ApiServer server;
    private SocketApi api;

    @BeforeEach
    void start() throws IOException {
        cluster =
                FakeCluster.start(RootCertificateAuthority.create(Instant.now()).certificatePem());
        node.manage(cluster, FakeCluster.MANAGER_ID, "10.0.0.1");
        server = new ApiServer(ApiServerTest.engine(directory), node, null);
        Path socket = directory.resolve("api.sock");
        server.listen(new ListenAddress.Unix(socket, ""));
        api = new SocketApi(socket);
    }

    @AfterEach
    void stop() throws Exception {
        server.close();
        cluster.close();
    }

    private String get(String path) throws IOException {
        return api.send("GET", path, "", PATIENCE).body();
    }

    @Test
    void aServiceATaskAndANodeAreFoundByName() throws IOException {
        api.send("POST", "/services/create", """
                {"Name": "web", "TaskTemplate": {"ContainerSpec": {"Image": "nginx:1"},
                 "Placement": {"Constraints": ["node.hostname==board7"]}}}""", PATIENCE);

        assertThat(get("/tasks")).contains("\"WaitingReason\":\"no_suitable_node\"");
        assertThat(get("/skep/why/web"))
                .contains("\"Code\":\"task_waiting\",\"WaitingReason\":\"no_suitable_node\"")
                .contains("\"Kind\":\"service\"", "\"Name\":\"web\",\"Summary\":\"0/1 tasks running\"")
                .contains("\"Subjects\":[\"web.1\"],\"More\":0,\"Text\":\"pending: no suitable node\"")
                .contains("\"Reasons\":[\"constraint node.hostname==board7 not satisfied\"]")
                .contains("did you mean node.hostname==board1?\",\"Command\":\"skep service update --constraint-rm");
        assertThat(get("/skep/why/web.1"))
                .contains("\"Kind\":\"task\"", "constraint node.hostname==board7 not satisfied");
        assertThat(get("/skep/why/board1"))
                .contains("\"Kind\":\"node\"", "constraint node.hostname==board7 not satisfied");
    }

    @Test
    void aStackIsExplainedByItsServices() throws IOException {
        api.send("POST", "/services/create", """
                {"Name": "shop_web", "Labels": {"com.docker.stack.namespace": "shop"},
                 "TaskTemplate": {"ContainerSpec": {"Image": "nginx:1"},
                  "Placement": {"Constraints": ["node.hostname==board7"]}}}""", PATIENCE);

        assertThat(get("/skep/why/shop"))
                .contains("\"Kind\":\"stack\"", "shop_web 0/1 tasks running", "node.hostname==board7 not satisfied");
    }

    @Test
    void unknownNameSuggestsClosestMatch() throws IOException {
        assertThat(api.send("GET", "/skep/why/borad1", "", PATIENCE))
                .isEqualTo(
                        new SocketApi.Response(
                                404,
                                "{\"message\":\"no such app, service, task or node: borad1; did you mean board1?\",\"code\":\"not_found\"}"));
        assertThat(api.send("GET", "/skep/why/board1?type=service", "", PATIENCE)
                        .status())
                .isEqualTo(404);
        assertThat(get("/skep/why/board1?type=thing"))
                .contains("expected service, task, node, route, project or stack");
    }
}
