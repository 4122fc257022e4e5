package io.skep.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.json.JsonView;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class ApiClientTest {
    private final Path directory;
    private final List<SocketChannel> accepted = new ArrayList<>();

    /** Written to each new connection. */
    private String firstResponse = response(200, "{\"ID\":\"a\"}");

    ApiClientTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @AfterEach
    void close() throws IOException {
        for (SocketChannel channel : accepted) {
            channel.close();
        }
    }

    @Test
    void reusesItsConnectionEvenAfterAnErrorStatus() throws IOException {
        try (ApiClient api = client(Duration.ofHours(1))) {
            assertThat(api.get("/a").text("ID")).isEqualTo("a");
            respond(response(404, "missing"));
            assertThat(api.find("/b")).isEqualTo(JsonView.EMPTY);
            respond(response(503, "no leader"));
            assertThatThrownBy(() -> api.deleteIfExists("/c"))
                    .isInstanceOf(ApiStatusException.class)
                    .hasMessage("DELETE /c: no leader");
            respond(response(200, ""));
            assertThat(api.exists("/d")).isTrue();
            respond(response(404, ""));
            assertThat(api.exists("/e")).isFalse();
        }
        assertThat(accepted).hasSize(1);
    }

    @Test
    void waitingForASettingWarnsButNeverFails() {
        ApiClient api = client(Duration.ZERO);
        firstResponse = response(
                200,
                "{'Pending':[{'Node':'a','Reason':'x'},{'Node':'b','Reason':'y'},{'Node':'c','Reason':'x'}]}"
                        .replace('\'', '"'));
        assertThat(PendingSettings.await(api, "proxy"))
                .containsExactly("the change is pending on a, c: x", "the change is pending on b: y");
        firstResponse = response(200, "{\"Certificates\":[{\"Name\":\"a.example\",\"Reason\":\"x\"}]}");
        assertThat(PendingSettings.await(api, "proxy"))
                .containsExactly("a certificate is pending for a.example: x; see \"skep proxy status\"");

        firstResponse = response(503, "no leader");
        assertThat(PendingSettings.await(api, "proxy"))
                .containsExactly(
                        "the change is stored, but waiting for the nodes failed: GET /skep/pending/proxy: no leader");
    }

    @Test
    void closesEachConnectionIfNoneMayBeIdle() throws IOException {
        ApiClient api = client(Duration.ZERO);
        api.send(ApiRequest.post("/a", Map.of("Name", "é")).withRegistryAuth("login"));
        assertThat(receivedUntilClosed())
                .isEqualTo(
                        "POST /a HTTP/1.1;host: engine;Skep-Wait-Notices: 1;Skep-Feature-Level: 9;content-type: application/json;content-length: 13;"
                                + "X-Registry-Auth: login;;{\"Name\":\"é\"}");
        api.get("/" + ApiRequest.encode("a b/+"));
        assertThat(receivedUntilClosed())
                .isEqualTo("GET /a%20b%2F%2B HTTP/1.1;host: engine;Skep-Wait-Notices: 1;Skep-Feature-Level: 9;;");
    }

    @Test
    void replacesAConnectionThatWasIdleForTooLong() throws IOException {
        try (ApiClient api = client(Duration.ofNanos(1))) {
            api.get("/a");
            api.get("/a");
        }
        assertThat(accepted).hasSize(2);
    }

    @Test
    void replacesAConnectionThatTheDaemonHasClosed() throws IOException {
        try (ApiClient api = client(Duration.ofHours(1))) {
            api.get("/a");
            accepted.getLast().shutdownOutput();
            assertThat(api.post("/a", Map.of()).text("ID")).isEqualTo("a");
        }
        assertThat(accepted).hasSize(2);
    }

    @Test
    void readsPastWaitNoticesAndKeepsTheConnection() throws IOException {
        firstResponse = "HTTP/1.1 102 Processing\r\nSkep-Waiting-For: a%20move\r\n\r\n".repeat(3) + firstResponse;
        try (ApiClient api = client(Duration.ofHours(1))) {
            assertThat(api.delete("/a").text("ID")).isEqualTo("a");
            respond(response(404, ""));
            assertThat(api.exists("/a")).isFalse();
        }
        assertThat(accepted).hasSize(1);
    }

    @Test
    void reconnectsAfterATimeout() throws IOException {
        try (ApiClient api = client(Duration.ofHours(1))) {
            api.get("/a");
            assertThatThrownBy(() -> api.get("/slow", Duration.ofMillis(50)))
                    .isInstanceOf(ApiExchange.UnreachableException.class);
            assertThat(api.get("/a").text("ID")).isEqualTo("a");
        }
        assertThat(accepted).hasSize(2);
    }

    @Test
    void onlyAStreamMayExceedTheSizeLimit() throws IOException {
        String body = "x".repeat(20_000);
        firstResponse = response(200, body);
        ApiClient api = client(Duration.ZERO);
        assertThatThrownBy(() -> api.get("/a")).hasMessage("the daemon's response is larger than 100 bytes");
        try (EngineConnection connection = api.connect()) {
            assertThat(api.stream(connection, ApiRequest.get("/a")).bodyStream())
                    .hasContent(body);
        }
    }

    private ApiClient client(Duration idleMax) {
        return new ApiClient(
                this::dial,
                new ApiClient.Limits(100, Duration.ofMinutes(1), idleMax),
                (request, status, error) -> new ApiStatusException(status, request + ": " + error.message()));
    }

    private EngineConnection dial() throws IOException {
        Path socket = directory.resolve(accepted.size() + ".sock");
        try (ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            listener.bind(UnixDomainSocketAddress.of(socket));
            EngineConnection connection = SocketEngineConnection.open(socket);
            accepted.add(listener.accept());
            respond(firstResponse);
            return connection;
        }
    }

    private void respond(String text) throws IOException {
        accepted.getLast().write(UTF_8.encode(text));
    }

    private String receivedUntilClosed() throws IOException {
        return new String(Channels.newInputStream(accepted.getLast()).readAllBytes(), UTF_8).replace("\r\n", ";");
    }

    private static String response(int status, String body) {
        return "HTTP/1.1 " + status + " Status\r\nContent-Length: " + body.length() + "\r\n\r\n" + body;
    }
}
