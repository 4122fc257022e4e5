package io.skep.image.distribution;

import static io.skep.image.distribution.ScriptedRegistry.with;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.image.RegistrySettings;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests registries that fail, or that sit behind proxies and redirect to external blob storage. */
@Timeout(60)
final class RepositoryTest {
    private static final String DIGEST = "sha256:" + "ab".repeat(32);
    private static final String BLOB = "/v2/hive/bee/blobs/" + DIGEST;
    private static final String UPLOADS = "/v2/hive/bee/blobs/uploads/";
    private static final String UPLOAD = "/up?digest=" + DIGEST.replace(":", "%3A");
    private static final String MANIFEST = "PUT /v2/hive/bee/manifests/1";
    private static final RegistryCredentials BEE = new RegistryCredentials("bee", "honey", "", "");
    private static final String BASIC = BEE.basicAuthorization();

    private final List<Duration> pauses = new ArrayList<>();
    private ScriptedRegistry server;
    private ScriptedRegistry other;

    @BeforeEach
    void start() throws IOException {
        server = new ScriptedRegistry();
        other = new ScriptedRegistry();
    }

    @AfterEach
    void stop() {
        server.close();
        other.close();
    }

    private Repository repository(Duration silenceMax, RegistryCredentials credentials) {
        DistributionClient registries = new DistributionClient(
                new RegistrySettings(
                        List.of(), List.of(), Path.of("/nowhere"), Map.of(), 3, 5, 3, Duration.ofMillis(1), silenceMax),
                Map.of());
        // Skip TLS: this server would mistake the handshake for an incomplete request and wait.
        DistributionClient.Endpoint endpoint =
                new DistributionClient.Endpoint(URI.create("http://" + server.address), true, false);
        Reference name = new Reference(server.address, "hive/bee", "1", "");
        return new Repository(registries, name, credentials, List.of(endpoint), "pull,push");
    }

    private Repository repository() {
        return repository(Duration.ofSeconds(20), BEE);
    }

    private boolean upload(int size, String from) throws IOException, InterruptedException {
        return repository().upload(DIGEST, size, from, out -> out.write(new byte[size]), pauses::add);
    }

    /** Scripts a successful monolithic upload. */
    private void takesUploads() {
        server.on("POST " + UPLOADS, with(202, "", "Location: /up")).on("PUT " + UPLOAD, with(201, ""));
    }

    @Test
    void retriesInterruptedUpload() throws Exception {
        takesUploads();
        server.on(
                "PUT " + UPLOAD,
                exchange -> {
                    try (InputStream in = exchange.getRequestBody()) {
                        assertThat(in.readNBytes(1000)).hasSize(1000);
                    }
                },
                with(503, ""),
                with(201, ""));
        assertThat(upload(5000, "")).isFalse();
        assertThat(pauses).containsExactly(Duration.ofMillis(1), Duration.ofMillis(2));
        assertThat(server.requests)
                .filteredOn(each -> each.startsWith("PUT") || each.startsWith("POST"))
                .hasSize(6);

        // The blob was stored, but the response was lost.
        server.on("PUT " + UPLOAD, with(504, "")).on("HEAD " + BLOB, with(200, ""));
        assertThat(upload(5000, "")).isFalse();
    }

    @Test
    void doesNotRetryUnreadableBlob() {
        takesUploads();
        assertThatThrownBy(() -> repository()
                        .upload(
                                DIGEST,
                                10,
                                "",
                                out -> {
                                    throw new IOException("the disk is gone");
                                },
                                pauses::add))
                .hasMessage("the disk is gone");
        assertThat(pauses).isEmpty();
    }

    @Test
    void sendsLargeBodyAfterContinue() throws Exception {
        takesUploads();
        assertThat(upload(3 << 20, "")).isFalse();
        server.on("PUT " + UPLOAD, with(413, ""));
        assertThatThrownBy(() -> upload(3 << 20, ""))
                .hasMessage("received unexpected HTTP status: 413 Request Entity Too Large");
    }

    @Test
    void waitsForSlowUploadCommit() throws Exception {
        takesUploads();
        CountDownLatch thinks = new CountDownLatch(1);
        CountDownLatch silent = new CountDownLatch(1);
        server.on("PUT " + UPLOAD, exchange -> {
            thinks.countDown();
            await(silent);
            with(201, "").to(exchange);
        });
        server.on("GET /v2/hive/bee/tags/list", exchange -> await(silent));
        Repository hasty = repository(Duration.ofMillis(50), RegistryCredentials.NONE);
        CompletableFuture<Boolean> sent = CompletableFuture.supplyAsync(() -> {
            try {
                return hasty.upload(DIGEST, 10, "", out -> out.write(new byte[10]), pauses::add);
            } catch (IOException | InterruptedException e) {
                throw new IllegalStateException(e);
            }
        });
        thinks.await();
        // Any request other than an upload times out by now.
        assertThatThrownBy(hasty::tags).hasMessageContaining("Read timed out");
        silent.countDown();
        assertThat(sent.join()).isFalse();
        assertThat(pauses).isEmpty();
    }

    private static void await(CountDownLatch latch) throws IOException {
        try {
            latch.await();
        } catch (InterruptedException e) {
            throw new IOException(e);
        }
    }

    @Test
    void uploadsLayerWhenMountIsDenied() throws Exception {
        takesUploads();
        String mount = "POST " + UPLOADS + "?mount=" + DIGEST.replace(":", "%3A") + "&from=hive%2Fwasp";
        server.on(mount, with(201, ""));
        assertThat(upload(10, "hive/wasp")).isTrue();
        for (int refusal : List.of(401, 403, 404, 405)) {
            server.on(mount, with(refusal, ""));
            assertThat(upload(10, "hive/wasp")).as("%s", refusal).isFalse();
        }
        server.on(mount, with(500, ""));
        assertThat(upload(10, "hive/wasp")).isFalse();
    }

    @Test
    void uploadFollowsRedirect() throws Exception {
        byte[] manifest = {'{', '}'};
        for (int status : List.of(301, 302, 307, 308)) {
            server.on(MANIFEST, with(status, "", "Location: /stored"));
            server.on("PUT /stored", exchange -> {
                assertThat(exchange.getRequestBody().readAllBytes()).isEqualTo(manifest);
                with(201, "").to(exchange);
            });
            repository().putManifest("1", "text/plain", manifest);
            assertThat(server.requests.getLast()).startsWith("PUT /stored");
        }
        server.on(MANIFEST, with(303, "", "Location: /stored"));
        assertThatThrownBy(() -> repository().putManifest("1", "text/plain", manifest))
                .hasMessage("received unexpected HTTP status: 303 See Other");
    }

    @Test
    void neverSendsPasswordToOtherServers() throws Exception {
        String elsewhere = "http://" + other.address;
        server.on("GET /v2/", with(401, "", "WWW-Authenticate: Basic realm=hive"));
        server.on("POST " + UPLOADS, with(202, "", "Location: " + elsewhere + "/up"));
        other.on("PUT " + UPLOAD, with(201, ""));
        assertThat(upload(10, "")).isFalse();

        server.on(
                "GET /v2/hive/bee/tags/list", with(200, "{\"tags\":[\"1\"]}", "Link: <" + elsewhere + "/2>; rel=next"));
        other.on("GET /2", with(200, "{\"tags\":[\"2\"]}"));
        assertThat(repository().tags()).containsExactly("1", "2");

        server.on(MANIFEST, with(307, "", "Location: " + elsewhere + "/manifest"));
        other.on("PUT /manifest", with(401, "", "WWW-Authenticate: Basic realm=wasp"));
        assertThatThrownBy(() -> repository().putManifest("1", "text/plain", new byte[1]))
                .hasMessage("received unexpected HTTP status: 401 Unauthorized: registry " + server.address
                        + " redirected to " + other.address + ", and credentials are not forwarded to other hosts");
        assertThat(server.requests)
                .filteredOn(each -> !each.startsWith("GET /v2/ ") && !each.equals("GET /v2/"))
                .allMatch(each -> each.endsWith(BASIC));
        assertThat(other.requests).hasSize(3).noneMatch(each -> each.contains("Basic"));
    }

    @Test
    void handlesChallengeAfterOpenPing() throws Exception {
        String tags = "GET /v2/hive/bee/tags/list";
        server.on(tags, with(401, "", "WWW-Authenticate: Basic realm=hive"), with(200, "{\"tags\":[\"1\"]}"));
        assertThat(repository().tags()).containsExactly("1");
        assertThat(server.requests).containsExactly("GET /v2/", tags, tags + " " + BASIC);

        String realm = "WWW-Authenticate: Bearer realm=\"http://" + server.address + "/token\",service=hive";
        server.on(
                "GET /token?service=hive&scope=repository%3Ahive%2Fbee%3Apull%2Cpush&account=bee",
                with(200, "{\"token\":\"wax\"}"));
        takesUploads();
        server.on("POST " + UPLOADS, with(401, "", realm), with(202, "", "Location: /up"));
        assertThat(upload(10, "")).isFalse();
        assertThat(server.requests.getLast()).isEqualTo("PUT " + UPLOAD + " Bearer wax");
    }

    @Test
    void answersOtherHostChallengeAnonymously() throws Exception {
        String elsewhere = "http://" + other.address;
        server.on("GET /v2/", with(401, "", "WWW-Authenticate: Basic realm=hive"));
        server.on("GET " + BLOB, with(307, "", "Location: " + elsewhere + "/blob"));
        String challenge = "Bearer realm=\"" + elsewhere + "/token\",service=wasp,scope=\"repository:mirror/bee:pull\"";
        String token = "GET /token?service=wasp&scope=repository%3Amirror%2Fbee%3Apull";
        other.on("GET /blob", with(401, "", "WWW-Authenticate: " + challenge), with(200, "layer"));
        other.on(token, with(200, "{\"token\":\"wax\"}"));
        Repository repository = repository();
        for (int i = 0; i < 2; i++) {
            try (Repository.Download download = repository.download(DIGEST, 0)) {
                assertThat(download.in()).hasContent("layer");
            }
        }
        assertThat(other.requests).containsExactly("GET /blob", token, "GET /blob Bearer wax", "GET /blob Bearer wax");
        assertThat(server.requests.getLast()).endsWith(BASIC);
    }

    @Test
    void prefersBearerScheme() throws Exception {
        String realm = "WWW-Authenticate: Bearer realm=\"http://" + other.address + "/token\",service=hive";
        server.on("GET /v2/", with(401, "", realm, "WWW-Authenticate: Basic realm=hive"));
        server.on("GET /v2/hive/bee/tags/list", with(200, "{\"tags\":[\"1\"]}"));
        String scope = "&scope=repository%3Ahive%2Fbee%3Apull%2Cpush&account=bee";
        other.on("GET /token?service=hive" + scope, with(200, "{\"token\":\"wax\"}"));
        assertThat(repository().tags()).containsExactly("1");
        assertThat(server.requests.getLast()).endsWith("Bearer wax");
        assertThat(other.requests.getLast()).endsWith(BASIC);
    }

    @Test
    void honorsRetryAfter() throws Exception {
        takesUploads();
        server.on("PUT " + UPLOAD, with(429, "", "Retry-After: 1"), with(201, ""));
        assertThat(upload(10, "")).isFalse();
        assertThat(pauses).containsExactly(Duration.ofSeconds(1));
        server.on("PUT " + UPLOAD, with(429, "", "Retry-After: 3600"));
        assertThatThrownBy(() -> upload(10, "")).hasMessageEndingWith("; retry after 3600 seconds");
        assertThat(pauses).hasSize(1);
        server.on("GET /v2/", with(503, ""), with(200, ""));
        assertThat(repository().hasBlob(DIGEST)).isFalse();
    }

    @Test
    void reportsRateLimitAtOnceUnlessItIsShort() {
        String limit = "{\"errors\":[{\"code\":\"TOOMANYREQUESTS\",\"message\":\"pull rate limit\"}]}";
        String manifest = "GET /v2/hive/bee/manifests/1";
        server.on(manifest, with(429, limit));
        assertThatThrownBy(() -> repository().getManifest("1")).hasMessage("toomanyrequests: pull rate limit");
        server.on(manifest, with(429, "slow down\n", "Content-Type: text/plain", "Retry-After: 60"));
        assertThatThrownBy(() -> repository().getManifest("1"))
                .hasMessage("toomanyrequests: slow down; retry after 60 seconds");
        assertThat(server.requests).containsExactly("GET /v2/", manifest, "GET /v2/", manifest);
    }

    @Test
    void neverRequestsScopeOfPingChallenge() throws Exception {
        String challenge = "WWW-Authenticate: Bearer realm=\"http://" + other.address
                + "/token\",service=hive,scope=\"repository:user/image:pull\"";
        String token = "GET /token?service=hive&scope=repository%3Ahive%2Fbee%3Apull%2Cpush";
        server.on("GET /v2/", with(401, "", challenge));
        // An expired token gets the same challenge.
        server.on("GET /v2/hive/bee/tags/list", with(401, "", challenge), with(200, "{\"tags\":[\"1\"]}"));
        other.on(token, with(200, "{\"token\":\"old\"}"), with(200, "{\"token\":\"new\"}"));
        assertThat(repository(Duration.ofSeconds(20), RegistryCredentials.NONE).tags())
                .containsExactly("1");
        assertThat(other.requests).containsExactly(token, token);
    }

    @Test
    void showsReasonOfTokenServerAndAsksItOnce() throws Exception {
        server.on("GET /v2/", with(401, "", "WWW-Authenticate: Bearer realm=\"http://" + other.address + "/token\""));
        String token = "GET /token?service=&scope=repository%3Ahive%2Fbee%3Apull%2Cpush&account=bee";
        for (String body : List.of(
                "{\"details\":\"token has expired\"}",
                "{\"error\":\"invalid_grant\",\"error_description\":\"token has expired\"}",
                "{\"errors\":[{\"code\":\"UNAUTHORIZED\",\"message\":\"token has expired\"}]}",
                "token has expired")) {
            other.on(token, with(401, body, "Content-Type: text/plain"))
                    .requests
                    .clear();
            Repository repository = repository();
            assertThat(repository.head("1")).isEmpty();
            assertThatThrownBy(() -> repository.getManifest("1"))
                    .hasMessageStartingWith(
                            "unauthorized: token has expired (from the token server " + other.address + "); run");
            assertThat(other.requests).hasSize(1);
        }
        other.on(token, with(404, ""));
        assertThatThrownBy(() -> repository().hasBlob(DIGEST)).hasMessageContaining("404 Not Found (from the token");
    }

    @Test
    void showsReasonOfDeniedPush() {
        String denied = "{\"errors\":[{\"code\":\"UNAUTHORIZED\",\"message\":\"read-only robot\"}]}";
        server.on("POST " + UPLOADS, with(401, denied)).on(MANIFEST, with(401, denied));
        assertThatThrownBy(() -> upload(10, "")).hasMessage("unauthorized: read-only robot");
        assertThatThrownBy(() -> repository().putManifest("1", "text/plain", new byte[1]))
                .hasMessage("unauthorized: read-only robot");
    }

    @Test
    void asksForAnotherTokenOnlyIfInsufficientScopeNamesAnotherResource() throws Exception {
        String challenge = "WWW-Authenticate: Bearer realm=\"http://" + other.address + "/token\",service=hive";
        String insufficient = challenge + ",error=\"insufficient_scope\",scope=\"repository:hive/%s:pull\"";
        String token = "GET /token?service=hive&scope=repository%3Ahive%2Fbee%3Apull%2Cpush";
        String wider = token + "&scope=repository%3Ahive%2Fbase%3Apull";
        other.on(token, with(200, "{\"token\":\"narrow\"}")).on(wider, with(200, "{\"token\":\"wide\"}"));
        server.on("GET /v2/", with(401, "", challenge));
        server.on("HEAD " + BLOB, with(401, "", insufficient.formatted("bee")));
        Repository repository = repository(Duration.ofSeconds(20), RegistryCredentials.NONE);
        assertThatThrownBy(() -> repository.hasBlob(DIGEST))
                .hasMessage("denied: requested access to the resource is denied");
        assertThat(other.requests).containsExactly(token);

        server.on("HEAD " + BLOB, with(401, "", insufficient.formatted("base")), with(200, ""));
        assertThat(repository.hasBlob(DIGEST)).isTrue();
        assertThat(other.requests).containsExactly(token, wider);
    }

    @Test
    void listsManyTags() throws Exception {
        String page =
                IntStream.range(0, 6000).mapToObj(each -> "\"" + each + "\"").collect(Collectors.joining(","));
        String list = "/v2/hive/bee/tags/list";
        server.on("GET " + list, with(200, "{\"tags\":[" + page + "]}", "Link: <" + list + "?n=2>; rel=\"next\""));
        server.on("GET " + list + "?n=2", with(200, "{\"tags\":null}", "Link: <" + list + "?n=3>; rel=\"next\""));
        server.on("GET " + list + "?n=3", with(200, "{\"tags\":[" + page + "]}"));
        assertThat(repository().tags()).hasSize(12_000);
        server.on("GET " + list + "?n=3", with(200, "{\"tags\":[" + page + "]}", "Link: <" + list + ">; rel=\"next\""));
        assertThatThrownBy(() -> repository().tags())
                .hasMessage("failed to list tags: registry pagination links form a loop");
        server.on("GET " + list, with(200, " ".repeat((32 << 20) + 1)));
        assertThatThrownBy(() -> repository().tags())
                .hasMessage("repository " + server.address
                        + "/hive/bee has more than 1000000 tags: pull the tags you need by name");
    }

    @Test
    void doesNotRedirectIdentityToken() throws Exception {
        server.on("GET /v2/", with(401, "", "WWW-Authenticate: Bearer realm=\"http://" + server.address + "/token\""));
        server.on("POST /token", with(307, "", "Location: http://" + other.address + "/token"));
        String wax =
                Base64.getUrlEncoder().encodeToString("{\"identitytoken\":\"wax\"}".getBytes(StandardCharsets.UTF_8));
        Repository repository = repository(Duration.ofSeconds(20), RegistryCredentials.parse(wax));
        assertThatThrownBy(repository::tags)
                .hasMessageStartingWith("refusing to follow token server redirect to another host: ");
        assertThat(other.requests).isEmpty();
    }
}
