package io.skep.notify;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.skep.common.json.JsonView;
import io.skep.linux.HostCertificates;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Sends to a server on loopback. The API's tests send to a real ntfy and SMTP server. */
@Timeout(60)
final class NotificationSenderTest {
    private static final Notification MESSAGE = Notification.newBuilder()
            .setId("hook-1")
            .setEvent(Notification.Event.PROBLEM)
            .setSeverity(Notification.Severity.CRITICAL)
            .setTitle("node \"pi\" is down")
            .setBody("first\nsecond")
            .build();

    private record Request(String line, @Nullable String authorization, JsonView body) {}

    private final NotificationSender sender = new NotificationSender(new HostCertificates(Map.of()));
    private final List<Request> requests = new CopyOnWriteArrayList<>();
    private HttpServer server;
    private volatile int status = 200;

    @BeforeEach
    void start() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            try (exchange) {
                byte[] body = exchange.getRequestBody().readAllBytes();
                requests.add(new Request(
                        exchange.getRequestMethod() + " " + exchange.getRequestURI(),
                        exchange.getRequestHeaders().getFirst("Authorization"),
                        body.length == 0 ? JsonView.EMPTY : JsonView.read(body)));
                exchange.getResponseHeaders().add("Location", "/elsewhere");
                exchange.sendResponseHeaders(status, -1);
            }
        });
        server.start();
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    @ParameterizedTest
    @CsvSource({"WEBHOOK, POST /base/private, body", "NTFY, POST /base/, message"})
    void postsTheMessageAsJson(ChannelSettings.Type type, String line, String bodyField) throws InterruptedException {
        assertThat(send(type)).isEmpty();
        assertThat(requests).singleElement().satisfies(request -> {
            assertThat(request.line()).isEqualTo(line);
            assertThat(request.authorization()).isEqualTo("Bearer honey");
            assertThat(request.body().text("title")).isEqualTo(MESSAGE.getTitle());
            assertThat(request.body().text(bodyField)).isEqualTo(MESSAGE.getBody());
        });
    }

    @ParameterizedTest
    @CsvSource({"302, redirects are not followed", "403, check the token", "429, rate limit", "500, HTTP status 500"})
    void aRejectionNamesItsCauseButNoSecret(int code, String advice) throws InterruptedException {
        status = code;
        assertThat(send(ChannelSettings.Type.HEARTBEAT))
                .startsWith("failed to send to http://127.0.0.1:")
                .contains(advice)
                .doesNotContain("private", "honey");
        assertThat(requests).extracting(Request::line).containsExactly("GET /base/private");
    }

    private String send(ChannelSettings.Type type) throws InterruptedException {
        return sender.send(
                        ChannelSettings.newBuilder()
                                .setType(type)
                                .setUrl("http://127.0.0.1:"
                                        + server.getAddress().getPort() + "/base/private")
                                .setToken("honey")
                                .build(),
                        MESSAGE)
                .error();
    }
}
