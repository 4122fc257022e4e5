package io.skep.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.skep.api.InProcessNodes.Started;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.system.EventBuffer;
import io.skep.api.system.SettingProgressEndpoints;
import io.skep.common.json.JsonView;
import io.skep.control.model.Lookups;
import io.skep.node.ClusterSetting;
import io.skep.node.SettingChecks;
import io.skep.node.SettingChecks.Progress;
import io.skep.wire.Cluster;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a manager waits until a real worker has applied a setting, or says why it has not. */
@Tag("slow")
@Timeout(120)
class SettingProgressTest {
    @TempDir
    Path directory;

    private final InProcessNodes nodes = new InProcessNodes();
    private Started manager;
    private String token;
    private Router api;

    @BeforeEach
    void start() throws Exception {
        manager = nodes.start(directory.resolve("manager"));
        token = manager.init().getWorker();
        api = Routes.of(ApiServerTest.engine(manager.root()), manager.node(), new EventBuffer(), null);
    }

    @AfterEach
    void stop() {
        nodes.close();
    }

    @Test
    void aWorkersListenersMatchTheSettings() throws Exception {
        Started worker = joinWorker();
        try (ApiServer _ = new ApiServer(ApiServerTest.engine(worker.root()), worker.node(), null)) {
            int port;
            try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
                port = other.getLocalPort();
                send("POST", "/skep/registry", "{'Enabled': true, 'Port': " + port + "}");
                assertThat(reasons("registry"))
                        .singleElement()
                        .asString()
                        .startsWith("failed to listen on localhost:" + port);
            }
            assertThat(reasons("registry")).isEmpty();
            connect(port);

            send("POST", "/skep/registry", "{'Enabled': false}");
            assertThat(reasons("registry")).isEmpty();
            assertThatThrownBy(() -> connect(port)).isInstanceOf(ConnectException.class);

            send("POST", "/skep/access", "{'Grant': {'Subject': 'socket:wall', 'Role': 'viewer'}}");
            assertThat(reasons("access")).isEmpty();
            assertThat(ApiServerTest.engine(worker.root()).dataRoot().resolve("sockets/wall/docker.sock"))
                    .exists();
        }
    }

    @Test
    void aSlowWorkerIsAskedAgainAndGetsNoOtherField() throws Exception {
        List<Cluster> asked = new CopyOnWriteArrayList<>();
        joinWorker().node().settingChecks().add(ClusterSetting.PROXY, wanted -> {
            asked.add(wanted);
            return asked.size() < 3 ? Progress.NOT_APPLIED : Progress.IN_EFFECT;
        });

        assertThat(reasons("proxy")).isEmpty();
        assertThat(asked)
                .hasSize(3)
                .allSatisfy(wanted ->
                        assertThat(wanted.toBuilder().clearProxy().build()).isEqualTo(Cluster.getDefaultInstance()));
    }

    @Test
    void aWorkerGetsOnlyTheClockOfTheKeysAndIsNotAskedAboutTheAddress() throws Exception {
        List<Cluster> asked = new CopyOnWriteArrayList<>();
        SettingChecks checks = joinWorker().node().settingChecks();
        checks.add(ClusterSetting.ADDRESS, _ -> Progress.finished("asked"));
        checks.add(ClusterSetting.KEYS, wanted -> Progress.of(asked.add(wanted)));

        send("POST", "/skep/network/rotate-keys", "{}");

        assertThat(reasons("keys")).isEmpty();
        long newest = Lookups.requireCluster(
                        Objects.requireNonNull(manager.node().cluster()).read())
                .getNetworkBootstrapKeysList()
                .getLast()
                .getLamportTime();
        assertThat(asked)
                .containsExactly(Cluster.newBuilder()
                        .setEncryptionKeyLamportClock(newest)
                        .build());
        assertThat(reasons("address")).isEmpty();
    }

    @Test
    void namesTheCertificatesThatAreNotIssuedOrNotServed() throws Exception {
        joinWorker().node().settingChecks().setCertificateCheck(_ -> false);
        send("POST", "/skep/proxy", "{'LANDomain': 'home'}");
        send("POST", "/skep/dashboard", "{'Name': 'skep.home'}");
        api = new Router();
        // No runner issues certificates here.
        new SettingProgressEndpoints(manager.node(), Duration.ofMillis(200)).addTo(api);

        JsonView response = send("GET", "/skep/pending/proxy", "");

        assertThat(response.list("Certificates"))
                .extracting(each -> each.text("Name") + ": " + each.text("Reason"))
                .containsExactly("skep.home: the leader has not issued it yet");
        assertThat(response.list("Pending"))
                .extracting(each -> each.text("Reason"))
                .containsExactly("the node does not serve the current certificates yet");
    }

    @Test
    void theWaitEndsWithWhatIsStillPending() throws Exception {
        manager.node().settingChecks().add(ClusterSetting.PROXY, _ -> Progress.pending("it is starting"));
        api = new Router();
        new SettingProgressEndpoints(manager.node(), Duration.ofMillis(200)).addTo(api);

        assertThat(reasons("proxy")).containsExactly("it is starting");
        assertThat(reasons("registry")).isEmpty();
    }

    @Test
    void aNodeThatIsDownIsNotAwaited() throws Exception {
        joinWorker().node().close();
        api = new Router();
        new SettingProgressEndpoints(manager.node(), Duration.ofDays(1)).addTo(api);

        assertThat(reasons("access")).containsExactly("the node is down");
    }

    private Started joinWorker() throws Exception {
        return nodes.start(directory.resolve("worker")).join(manager, token);
    }

    private List<String> reasons(String setting) throws IOException {
        return send("GET", "/skep/pending/" + setting, "").list("Pending").stream()
                .map(each -> each.text("Reason"))
                .toList();
    }

    private JsonView send(String method, String path, String json) throws IOException {
        Reply.Buffered reply = (Reply.Buffered) api.handle(
                method,
                path,
                new DefaultHttpHeaders().add("Content-Type", "application/json"),
                ByteString.copyFromUtf8(json.replace('\'', '"')));
        assertThat(reply.status()).as(reply.body().toStringUtf8()).isEqualTo(200);
        return JsonView.read(reply.body().toByteArray());
    }

    private static void connect(int port) throws IOException {
        new Socket(InetAddress.getLoopbackAddress(), port).close();
    }
}
