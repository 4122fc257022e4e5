package io.skep.api.status;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.sun.net.httpserver.HttpServer;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;
import io.skep.api.ApiServerTest;
import io.skep.api.FakeCluster;
import io.skep.api.FakeNode;
import io.skep.api.NotificationServers;
import io.skep.api.NotificationServers.Received;
import io.skep.api.Routes;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.system.EventBuffer;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.common.SupportedReleases;
import io.skep.control.command.NotificationCommands;
import io.skep.control.status.notification.NotificationText;
import io.skep.linux.HostCertificates;
import io.skep.notify.NotificationSender;
import io.skep.store.Kind;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Node;
import io.skep.wire.Notification;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Configures channels through the API, and delivers to real servers. */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class NotificationEndpointsTest {
    private static final String CHANNEL = "/skep/notifications/one";

    private final FakeNode node = new FakeNode();
    private final FakeCluster cluster =
            FakeCluster.start(RootCertificateAuthority.create(Instant.now()).certificatePem());
    private NotificationServers servers;
    private Router router;
    private String certificate = "";

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        servers = new NotificationServers(directory, "127.0.0.1");
        certificate = Files.readString(servers.certificateFile());
        node.manage(cluster, FakeCluster.MANAGER_ID, "10.0.0.1");
        cluster.submit(transaction -> {
            Node.Builder manager =
                    Objects.requireNonNull(transaction.state().nodes().get(FakeCluster.MANAGER_ID)).toBuilder();
            manager.getDescriptionBuilder().setFeatureLevel(SupportedReleases.LEVEL);
            transaction.put(Kind.NODE, manager.build());
        });
        router = Routes.of(ApiServerTest.engine(directory), node, new EventBuffer(), null);
    }

    @AfterEach
    void removeChannel() {
        request("DELETE", CHANNEL, Map.of());
    }

    @AfterAll
    void stop() throws Exception {
        servers.close();
        cluster.close();
    }

    private String request(String method, String path, Map<String, Object> json) {
        HttpHeaders headers = new DefaultHttpHeaders().set("Content-Type", "application/json");
        Reply.Buffered reply =
                (Reply.Buffered) router.handle(method, path, headers, ByteString.copyFromUtf8(JsonOut.tree(json)));
        return (reply.status() + " " + reply.body().toStringUtf8()).strip();
    }

    /** Returns working settings, with the given keys and values changed. */
    private Map<String, Object> channel(String type, String url, Object... changes) {
        Map<String, Object> json = new HashMap<>(Map.of("Type", type, "URL", url, "CACert", certificate));
        json.putAll(Map.of("Username", NotificationServers.USER, "Password", NotificationServers.PASSWORD));
        if (type.equals("smtp")) {
            json.putAll(Map.of("From", "skep@example.org", "To", List.of("a@example.org", "b@example.org")));
        }
        for (int i = 0; i < changes.length; i += 2) {
            json.put((String) changes[i], changes[i + 1]);
        }
        return json;
    }

    private String test(String type, String url, Object... changes) {
        assertThat(request("PUT", CHANNEL, channel(type, url, changes))).startsWith("200");
        String response = request("POST", CHANNEL + "/test", Map.of());
        assertThat(response).doesNotContain(NotificationServers.TOPIC, NotificationServers.PASSWORD);
        return response;
    }

    private void send(Notification message) throws InterruptedException {
        ChannelSettings settings =
                NotificationCommands.require(cluster.read(), "one").getSettings();
        assertThat(new NotificationSender(new HostCertificates(Map.of()))
                        .send(settings, message)
                        .error())
                .isEmpty();
    }

    @Test
    void comparesCredentialsWithoutReturningThem() {
        Map<String, Object> first = channel("ntfy", servers.ntfyUrl());
        Map<String, Object> second = channel("ntfy", servers.ntfyUrl(), "Password", "other");
        assertThat(request("PUT", CHANNEL + "?dryRun=true", first)).contains("created");
        assertThat(request("DELETE", CHANNEL, Map.of())).startsWith("404");
        assertThat(request("PUT", CHANNEL, first)).contains("created");
        assertThat(request("PUT", CHANNEL + "?dryRun=true", second)).contains("updated");
        assertThat(request("PUT", CHANNEL, first)).contains("unchanged");
        assertThat(request("GET", "/skep/notifications", Map.of()))
                .contains("https://127.0.0.1:", "\"DelaySeconds\":120")
                .doesNotContain(NotificationServers.TOPIC, NotificationServers.PASSWORD);
    }

    @Test
    void rejectsInvalidSettingsWithoutQuotingSecrets() {
        String url = servers.ntfyUrl();
        Map.of(
                        "the type must be", channel(url, "ntfy"),
                        "must start with https://HOST", channel("ntfy", url.replace("https://127.0.0.1:", "host")),
                        "must end with a topic", channel("ntfy", url + "/"),
                        "illegal character", channel("webhook", url + " x"),
                        "contains a login", channel("webhook", url.replace("//", "//a:b@")),
                        "printable ASCII", channel("webhook", url, "Token", "a\r\nb"),
                        "between 0s and 24h", channel("ntfy", url, "DelaySeconds", -1),
                        "the CA certificate", channel("ntfy", url, "CACert", "text"),
                        "unencrypted", channel("smtp", servers.smtpUrl("smtp+insecure")),
                        "not a mail address", channel("smtp", servers.smtpUrl("smtp"), "From", "a@b\nBcc: c@d"))
                .forEach((error, json) -> assertThat(request("PUT", CHANNEL, json))
                        .startsWith("400")
                        .contains(error)
                        .doesNotContain(NotificationServers.TOPIC));
    }

    @Test
    void ntfyAcceptsALoginOrAToken() throws IOException {
        int before = servers.ntfyMessages().size();
        String url = servers.ntfyUrl();
        assertThat(test("ntfy", url)).isEqualTo("204");
        assertThat(test("ntfy", url, "Username", "", "Password", "", "Token", servers.createNtfyToken()))
                .isEqualTo("204");
        assertThat(test("ntfy", url, "Password", "wrong")).contains("502", "HTTP status 401; check the token");
        assertThat(test("ntfy", url, "CACert", "")).contains("502", "not trusted");
        assertThat(test("ntfy", url.replace("127.0.0.1", "localhost"))).contains("502", "not trusted");
        assertThat(servers.ntfyMessages()).hasSize(before + 2);
    }

    @Test
    void mailNeedsVerifiedTlsUnlessDeclaredInsecure() {
        int before = servers.mails().size();
        for (String url : List.of(servers.smtpUrl("smtp"), servers.smtpUrl("smtps"))) {
            assertThat(test("smtp", url)).isEqualTo("204");
            assertThat(test("smtp", url, "Password", "wrong")).contains("502", "rejected the username");
            assertThat(test("smtp", url, "CACert", "")).contains("502", "not trusted");
            assertThat(test("smtp", url.replace("127.0.0.1", "localhost"))).contains("502", "not trusted");
        }
        String plain = servers.smtpUrl("smtp+insecure");
        assertThat(test("smtp", plain.replace("+insecure", ""))).contains("502", "STARTTLS");
        assertThat(test("smtp", plain, "Username", "", "Password", "")).isEqualTo("204");
        assertThat(servers.mails()).hasSize(before + 3);
    }

    @Test
    void aRejectedRecipientIsNamedAndTheOthersGetTheMail() throws IOException {
        int before = servers.mails().size();
        String url = servers.smtpUrl("smtp");
        assertThat(test("smtp", url, "To", List.of("gone@example.org", "gone..too@example.org")))
                .contains("502", "failed to send", "rejected gone@example.org, gone..too@example.org: 550 5.1.1");
        assertThat(servers.mails()).hasSize(before);

        for (String rejected : List.of("gone@example.org", "gone..too@example.org", "full@example.org")) {
            assertThat(test("smtp", url, "To", List.of(rejected, "a@example.org")))
                    .contains("502", "not all recipients got the mail: the server rejected " + rejected + ": ");
            assertThat(servers.mails()).hasSize(++before);
            assertThat(servers.mails().getLast().to()).containsExactly("a@example.org");
        }
        assertThat(request("GET", "/skep/notifications", Map.of())).contains("Mailbox full");
        servers.emptyMailboxes();
        assertThat(request("POST", CHANNEL + "/test", Map.of())).isEqualTo("204");
        assertThat(request("GET", "/skep/notifications", Map.of())).contains("\"Error\":\"\"");
    }

    @Test
    void listsAChatChannelWithoutTheTokenInItsUrl() {
        Map.of(
                        "discord", "/api/webhooks/1/honey",
                        "slack", "/services/T1/B1/honey",
                        "telegram", "/bot1:honey/sendMessage?chat_id=1",
                        "gotify", "?token=honey")
                .forEach((type, path) -> {
                    assertThat(request("PUT", CHANNEL, Map.of("Type", type, "URL", "http://127.0.0.1" + path)))
                            .startsWith("200");
                    assertThat(request("GET", "/skep/notifications", Map.of()))
                            .contains("\"Type\":\"" + type + "\"", "\"Target\":\"http://127.0.0.1\"")
                            .doesNotContain("honey");
                });
    }

    @Test
    void textStaysTextAndFitsTheServersLimits() throws InterruptedException {
        String title = "größe 🐝\r\nBcc: c@example.org =?utf-8?q?x?=";
        String body = "<b>é</b> {{.x}} \\n\n.\nQUIT\n" + "\"é\\".repeat(5000);
        Notification message = NotificationText.message(
                Notification.Event.PROBLEM, Notification.Severity.CRITICAL, title, body, Instant.now());
        String shown = "größe 🐝 Bcc: c@example.org = ?utf-8?q?x?=";
        test("ntfy", servers.ntfyUrl());
        send(message);
        assertThat(servers.ntfyMessages().getLast()).isEqualTo(new Received(shown, message.getBody(), List.of()));
        test("smtp", servers.smtpUrl("smtp"));
        send(message);
        assertThat(servers.mails().getLast())
                .isEqualTo(new Received(shown, message.getBody(), List.of("a@example.org", "b@example.org")));
    }

    @Test
    void webhooksGetJsonAndHeartbeatsAGet() throws IOException {
        List<String> requests = new CopyOnWriteArrayList<>();
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        server.createContext("/", exchange -> {
            String target = exchange.getRequestURI().toString();
            String body = new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8);
            requests.add(exchange.getRequestMethod() + " " + target + " " + body.replace('"', '\''));
            exchange.getResponseHeaders().add("Location", "/elsewhere");
            exchange.sendResponseHeaders(target.equals("/moved") ? 302 : 200, -1);
            exchange.close();
        });
        server.start();
        String url = "http://127.0.0.1:" + server.getAddress().getPort();
        try {
            assertThat(test("webhook", url + "/hook?key=1")).isEqualTo("204");
            assertThat(test("heartbeat", url + "/ping")).isEqualTo("204");
            assertThat(test("heartbeat", url + "/moved")).contains("502", "redirects are not followed");
        } finally {
            server.stop(0);
        }
        assertThat(requests).hasSize(3).contains("GET /ping ");
        assertThat(requests.getFirst())
                .startsWith("POST /hook?key=1 {'body':")
                .contains("'event':'test'", "'severity':'info'", "'title':'Test message from Skep'");
    }
}
