package io.skep.api.auth;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.ApiServer;
import io.skep.api.ApiServerTest;
import io.skep.api.EngineFixture;
import io.skep.api.FakeCluster;
import io.skep.api.FakeNode;
import io.skep.api.ListenAddress;
import io.skep.api.SocketApi;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.common.label.StackLabels;
import io.skep.store.Kind;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Command;
import io.skep.wire.LogStream;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.UpdateAccess;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the requests of Traefik, Portainer and Dozzle over a scoped socket with the viewer role. */
@Tag("privileged")
class ViewerSocketClientsTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final AccessRule RULE = AccessRule.newBuilder()
            .setSubject("socket:proxy")
            .setRole(Role.VIEWER)
            .build();

    /** Each client's requests, with a part of the response that it depends on. */
    private static final String NEEDED = """
            Traefik GET /_ping -> OK
            Traefik GET /version -> "ApiVersion"
            Traefik GET /services -> "traefik.enable":"true"
            Traefik GET /networks?filters={"scope":{"swarm":true}} -> shop_net
            Traefik GET /tasks?filters={"service":{"SERVICE":true},"desired-state":{"running":true}} -> "State":"running"
            Traefik GET /nodes/NODE -> "Addr":"10.0.0.
            Traefik GET /events?since=1&until=2&filters={"type":{"container":true}} ->
            Portainer GET /info -> "ControlAvailable":true
            Portainer GET /nodes -> "NanoCPUs"
            Portainer GET /containers/json?all=1 -> [
            Portainer GET /networks -> shop_net
            Portainer GET /tasks -> "Slot":1
            Portainer GET /secrets -> [
            Portainer GET /configs -> [
            Dozzle GET /info -> "NodeID"
            Dozzle GET /containers/json?all=1&filters={"label":{"team=shop":true}} -> [
            Dozzle GET /containers/CONTAINER/json -> "/shop_web.1.
            Dozzle GET /containers/CONTAINER/logs?stdout=1&stderr=1&timestamps=1&tail=100&since=1 -> hello
            Dozzle GET /events?since=1&until=2 ->
            """;

    private static final String FORBIDDEN = """
            Portainer GET /images/json
            Portainer GET /volumes
            Portainer GET /swarm
            Portainer GET /system/df
            Portainer POST /services/create
            Portainer POST /services/SERVICE/update?version=1
            Portainer DELETE /services/SERVICE
            Portainer POST /containers/create
            Portainer DELETE /containers/CONTAINER
            Portainer POST /secrets/create
            Portainer GET /containers/CONTAINER/top
            Dozzle POST /containers/CONTAINER/start
            Dozzle POST /containers/CONTAINER/stop
            Dozzle POST /containers/CONTAINER/restart
            Dozzle POST /containers/CONTAINER/attach?stream=1&stdin=1&stdout=1
            Dozzle POST /containers/CONTAINER/exec
            """;

    @TempDir
    Path directory;

    @Test
    void allowsReadRequestsAndDeniesOthersWithReason() throws Exception {
        FakeNode node = new FakeNode();
        try (EngineFixture served = new EngineFixture("");
                FakeCluster cluster = FakeCluster.start(
                        RootCertificateAuthority.create(Instant.now()).certificatePem());
                ApiServer server = new ApiServer(ApiServerTest.engine(directory), node, served.engine)) {
            node.manage(cluster, FakeCluster.MANAGER_ID, "10.0.0.1");
            // Mark the nodes as Docker Engines, because requests for Skep nodes would need real nodes to respond.
            cluster.submit(change ->
                    cluster.localState().nodes().values().forEach(each -> change.put(Kind.NODE, stock(each))));
            Path administrators = directory.resolve("api.sock");
            server.listen(new ListenAddress.Unix(administrators, ""));
            SocketApi administrator = new SocketApi(administrators);
            String label = "\"Labels\": {\"" + StackLabels.NAMESPACE + "\": \"shop\", \"traefik.enable\": \"true\"}";
            administrator.send(
                    "POST",
                    "/networks/create",
                    "{\"Name\": \"shop_net\", \"Driver\": \"overlay\", " + label + "}",
                    PATIENCE);
            administrator.send("POST", "/services/create", "{\"Name\": \"shop_web\", " + label + """
                    , "TaskTemplate": {"Networks": [{"Target": "shop_net"}],
                     "LogDriver": {"Name": "splunk", "Options": {"splunk-token": "PASSWORD"}},
                     "ContainerSpec": {"Image": "web:1", "Env": ["PASSWORD=hidden"],
                      "Mounts": [{"Type": "volume", "Source": "films", "Target": "/films", "VolumeOptions":
                       {"DriverConfig": {"Options": {"type": "cifs", "o": "username=u,password=PASSWORD"}}}}]}}}""", PATIENCE);
            var _ = cluster.execute(Command.newBuilder()
                    .setUpdateAccess(UpdateAccess.newBuilder().setGrant(RULE))
                    .build());
            Task task = cluster.read().tasks().values().iterator().next();
            cluster.addLog(task, LogStream.LOG_STREAM_STDOUT, "hello\n");
            Path socket = directory.resolve("proxy/docker.sock");
            server.listen(new ListenAddress.Scoped(socket, RULE.getSubject()));
            SocketApi proxy = new SocketApi(socket);

            for (String line : NEEDED.lines().toList()) {
                String[] parts = line.split(" ->", 2);
                SocketApi.Response answer = ask(proxy, parts[0], task);
                assertThat(answer.status()).as(line + ": " + answer).isEqualTo(200);
                assertThat(answer.body()).as(line).contains(parts[1].strip()).doesNotContain("PASSWORD");
            }
            for (String line : FORBIDDEN.lines().toList()) {
                SocketApi.Response answer = ask(proxy, line, task);
                assertThat(answer.status()).as(line + ": " + answer).isEqualTo(403);
                assertThat(answer.body()).as(line).contains("socket:proxy may not perform this operation: ");
            }
        }
    }

    private static Node stock(Node node) {
        Node.Builder stock = node.toBuilder();
        stock.getDescriptionBuilder().getEngineBuilder().removeLabels("io.skep.version");
        return stock.build();
    }

    private static SocketApi.Response ask(SocketApi proxy, String line, Task task) throws Exception {
        List<String> words = List.of(line.split(" ", 3));
        String path = words.get(2)
                .replace("SERVICE", task.getServiceId())
                .replace("NODE", task.getNodeId())
                .replace("CONTAINER", "c-" + task.getId());
        int filters = path.indexOf("filters=") + "filters=".length();
        if (filters >= "filters=".length()) {
            path = path.substring(0, filters) + URLEncoder.encode(path.substring(filters), StandardCharsets.UTF_8);
        }
        return proxy.send(words.get(1), path, words.get(1).equals("GET") ? "" : "{}", PATIENCE);
    }
}
