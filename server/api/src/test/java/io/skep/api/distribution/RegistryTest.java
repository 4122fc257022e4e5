package io.skep.api.distribution;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.EmptyHttpHeaders;
import io.skep.api.ApiServerTest;
import io.skep.api.DockerCli;
import io.skep.api.EngineFixture;
import io.skep.api.FakeCluster;
import io.skep.api.FakeNode;
import io.skep.api.Routes;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.system.EventBuffer;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.common.Digests;
import io.skep.common.image.MediaTypes;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.Registry;
import io.skep.wire.UpdateAccess;
import io.skep.wire.UpdateRegistry;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Tests the cluster registry on a single manager, with the real docker CLI and with invalid requests. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
class RegistryTest {
    private static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";

    private final HttpClient http = HttpClient.newHttpClient();
    private final FakeNode node = new FakeNode();
    private FakeCluster cluster;
    private EngineFixture served;
    private DockerCli docker;
    private String address;

    @BeforeAll
    void start() throws Exception {
        cluster =
                FakeCluster.start(RootCertificateAuthority.create(Instant.now()).certificatePem());
        node.manage(cluster, FakeCluster.MANAGER_ID, "127.0.0.1");
        served = new EngineFixture("/skep-registry-test", node);
        served.importImage();
        Path config = served.directory.resolve("config");
        Path plugins = Files.createDirectories(config.resolve("cli-plugins"));
        Files.createSymbolicLink(
                plugins.resolve("docker-buildx"),
                Path.of(System.getProperty("skep.newer.docker"), "usr/libexec/docker/cli-plugins/docker-buildx"));
        docker = new DockerCli(
                DockerCli.programs().findFirst().orElseThrow(),
                Map.of("DOCKER_HOST", "unix://" + served.socket(), "DOCKER_CONFIG", config.toString()));
        int port;
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = free.getLocalPort();
        }
        address = "localhost:" + port;
        cluster.execute(command()
                .setUpdateRegistry(UpdateRegistry.newBuilder()
                        .setSettings(Registry.newBuilder().setEnabled(true).setPort(port)))
                .build());
        while (!listens(port)) {
            Thread.onSpinWait();
        }
    }

    private static boolean listens(int port) {
        try (Socket _ = new Socket(InetAddress.getLoopbackAddress(), port)) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static Command.Builder command() {
        return Command.newBuilder().setRequestId(UUID.randomUUID().toString());
    }

    @AfterAll
    void stop() throws Exception {
        served.close();
        cluster.close();
    }

    private HttpResponse<String> send(String method, String path, String type, byte[] body) throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://" + address + path))
                .method(method, body.length == 0 ? BodyPublishers.noBody() : BodyPublishers.ofByteArray(body));
        if (!type.isEmpty()) {
            request.header("Content-Type", type);
        }
        return http.send(request.build(), BodyHandlers.ofString());
    }

    private String upload(String repository, String content) throws Exception {
        byte[] bytes = content.getBytes(StandardCharsets.UTF_8);
        String digest = Digests.of(bytes);
        HttpResponse<String> stored = send(
                "POST", "/v2/" + repository + "/blobs/uploads/?digest=" + digest, "application/octet-stream", bytes);
        assertThat(stored.statusCode()).as(stored.body()).isEqualTo(201);
        return digest;
    }

    private static String manifest(String config, int size, String more) {
        return "{\"schemaVersion\":2,\"mediaType\":\"" + MANIFEST
                + "\",\"config\":{\"mediaType\":\"application/vnd.example\",\"digest\":\"" + config + "\",\"size\":"
                + size
                + "},\"layers\":[]" + more + "}";
    }

    private HttpResponse<String> putManifest(String repository, String reference, String text) throws Exception {
        return send(
                "PUT",
                "/v2/" + repository + "/manifests/" + reference,
                MANIFEST,
                text.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void clientsPushPullAndList() throws Exception {
        String name = address + "/shop/web:1";
        docker.ok("tag", "bb", name);
        assertThat(docker.ok("push", name)).contains("digest: sha256:");
        docker.ok("rmi", name);
        assertThat(docker.ok("pull", name)).contains("Downloaded newer image");
        assertThat(docker.ok("buildx", "imagetools", "inspect", name)).contains("Digest:    sha256:");
        assertThat(docker.ok("manifest", "inspect", "--insecure", name)).contains("\"layers\"");
        assertThat(send("GET", "/v2/_catalog", "", new byte[0]).body()).contains("\"shop/web\"");
        assertThat(send("GET", "/v2/shop/web/tags/list", "", new byte[0]).body())
                .isEqualTo("{\"name\":\"shop/web\",\"tags\":[\"1\"]}");

        docker.ok("buildx", "imagetools", "create", "-t", address + "/shop/web:all", name);
        assertThat(docker.ok("buildx", "imagetools", "inspect", address + "/shop/web:all"))
                .contains("Digest:    sha256:");
    }

    /** The fake cluster rejects all node calls, as a real one does for a node whose agent is reconnecting. */
    @Test
    void countsItsOwnCopyWithoutANodeCall() throws Exception {
        String config = upload("counted", "{}");
        assertThat(putManifest("counted", "1", manifest(config, 2, "")).statusCode())
                .isEqualTo(201);
        Router router = new Router();
        new RegistryAdminEndpoints(new ClusterProvider(node), new EngineProvider(served.engine), node.registryPeers())
                .addTo(router);
        Reply.Buffered listing =
                (Reply.Buffered) router.handle("GET", "/skep/registry", new DefaultHttpHeaders(), ByteString.EMPTY);
        assertThat(listing.body().toStringUtf8())
                .contains("\"Managers\":1")
                .containsPattern("\"counted:1\"[^}]*\"Copies\":1");
    }

    @Test
    void rejectsInvalidRequests() throws Exception {
        String other = Digests.of("other".getBytes(StandardCharsets.UTF_8));
        HttpResponse<String> wrong =
                send("POST", "/v2/a/blobs/uploads/?digest=" + other, "application/octet-stream", new byte[] {1, 2});
        assertThat(wrong.statusCode()).isEqualTo(400);
        assertThat(wrong.body()).contains("DIGEST_INVALID", "the 2 uploaded bytes do not match " + other);

        assertThat(putManifest("a", "1", manifest(other, 5, "")).body())
                .contains("manifest references " + other + ", which was not uploaded to repository a");
        assertThat(putManifest("a", "1", "{").statusCode()).isEqualTo(400);
        assertThat(send("GET", "/v2/A/tags/list", "", new byte[0]).body()).contains("NAME_INVALID");
        assertThat(send("GET", "/v2/a/manifests/none", "", new byte[0]).body()).contains("MANIFEST_UNKNOWN");

        // Knowing a digest must not give access to another repository's blob.
        String secret = upload("mine", "secret");
        assertThat(send("GET", "/v2/mine/blobs/" + secret, "", new byte[0]).body())
                .isEqualTo("secret");
        assertThat(send("GET", "/v2/theirs/blobs/" + secret, "", new byte[0]).statusCode())
                .isEqualTo(404);
    }

    @Test
    void supportsChunkedUploadsAndRangeRequests() throws Exception {
        String location = send("POST", "/v2/parts/blobs/uploads/", "", new byte[0])
                .headers()
                .firstValue("Location")
                .orElseThrow();
        assertThat(send("PATCH", location, "", "first ".getBytes(StandardCharsets.UTF_8))
                        .headers()
                        .firstValue("Range"))
                .contains("0-5");
        assertThat(send("PATCH", location, "", "second".getBytes(StandardCharsets.UTF_8))
                        .headers()
                        .firstValue("Range"))
                .contains("0-11");
        String digest = Digests.of("first second".getBytes(StandardCharsets.UTF_8));
        assertThat(send("PUT", location + "?digest=" + digest, "", new byte[0]).statusCode())
                .isEqualTo(201);
        HttpResponse<String> part = http.send(
                HttpRequest.newBuilder(URI.create("http://" + address + "/v2/parts/blobs/" + digest))
                        .header("Range", "bytes=6-")
                        .build(),
                BodyHandlers.ofString());
        assertThat(part.statusCode()).isEqualTo(206);
        assertThat(part.body()).isEqualTo("second");
    }

    @Test
    void abortedUploadLeavesNothing() throws Exception {
        String location = send("POST", "/v2/half/blobs/uploads/", "", new byte[0])
                .headers()
                .firstValue("Location")
                .orElseThrow();
        URI uri = URI.create("http://" + address + location);
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), uri.getPort())) {
            OutputStream out = socket.getOutputStream();
            out.write(("PATCH " + location + " HTTP/1.1\r\nHost: x\r\nContent-Length: 5000000\r\n\r\n")
                    .getBytes(StandardCharsets.US_ASCII));
            out.write(new byte[2_500_000]);
            out.flush();
            while (range(location).equals("0-0")) {
                Thread.onSpinWait();
            }
        }
        while (send("GET", location, "", new byte[0]).statusCode() != 404) {
            Thread.onSpinWait();
        }
    }

    @Test
    void anotherRegistryCannotRedirectAPullHere() throws Exception {
        docker.ok("tag", "bb", address + "/blog/app:1");
        docker.ok("push", address + "/blog/app:1");
        // Not an HttpServer: that would wait for ever on the TLS handshake with which a pull begins.
        try (ServerSocket other = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Thread.ofVirtual().start(() -> redirect(other));
            assertThat(docker.run("pull", "localhost:" + other.getLocalPort() + "/blog/app:1")
                            .err())
                    .contains("to the cluster registry are not allowed");
        }
    }

    private void redirect(ServerSocket server) {
        while (!server.isClosed()) {
            try (Socket client = server.accept()) {
                byte[] head = new byte[8192];
                int length = Math.max(0, client.getInputStream().read(head));
                String[] words = new String(head, 0, length, StandardCharsets.ISO_8859_1).split(" ", 3);
                if (words.length == 3 && words[1].startsWith("/v2/")) {
                    client.getOutputStream()
                            .write(("HTTP/1.1 307 Temporary Redirect\r\nConnection: close\r\nContent-Length: 0\r\n"
                                            + "Location: http://" + address + words[1] + "\r\n\r\n")
                                    .getBytes(StandardCharsets.ISO_8859_1));
                }
            } catch (IOException _) {
                // The client has hung up, or the test is over.
            }
        }
    }

    @Test
    void anUnknownUploadIsNotFound() throws Exception {
        String location = send("POST", "/v2/mine/blobs/uploads/", "", new byte[0])
                .headers()
                .firstValue("Location")
                .orElseThrow();
        assertThat(send("GET", location, "", new byte[0]).statusCode()).isEqualTo(204);
        assertThat(send("GET", location.replace("/mine/", "/theirs/"), "", new byte[0])
                        .statusCode())
                .isEqualTo(404);
        assertThat(send("DELETE", location, "", new byte[0]).statusCode()).isEqualTo(204);
        for (String method : List.of("GET", "PATCH", "PUT", "DELETE")) {
            HttpResponse<String> answer =
                    send(method, location + "?digest=" + Digests.of(new byte[0]), "", new byte[0]);
            assertThat(answer.statusCode()).as(method).isEqualTo(404);
            assertThat(answer.body()).contains("BLOB_UPLOAD_UNKNOWN");
        }
    }

    @Test
    void manifestsAreCheckedAsTheSpecificationSays() throws Exception {
        String config = upload("spec", "{}");
        byte[] plain = manifest(config, 2, "").getBytes(StandardCharsets.UTF_8);
        assertThat(send("PUT", "/v2/spec/manifests/1", MANIFEST + "; charset=utf-8", plain)
                        .statusCode())
                .isEqualTo(201);
        assertThat(send("HEAD", "/v2/spec/manifests/1", "", new byte[0])
                        .headers()
                        .firstValue("Content-Type"))
                .contains(MANIFEST);

        assertRejected(putManifest("spec", "2", manifest(config, 3, "")), 400, "declares 3 bytes, actual size is 2");
        assertRejected(
                putManifest("spec", "2", manifest(Digests.of(new byte[1]), 2, "")), 400, "MANIFEST_BLOB_UNKNOWN");
        assertRejected(putManifest("spec", "-2", manifest(config, 2, "")), 400, "invalid tag");
        assertRejected(putManifest("spec", "2", manifest(config, 2, annotation(5 << 20))), 413, "MANIFEST_INVALID");
        assertRejected(send("DELETE", "/v2/spec/blobs/" + config, "", new byte[0]), 405, "UNSUPPORTED");

        String layer = upload("spec", "layer");
        String cache = """
                {"schemaVersion":2,"mediaType":"%s","manifests":[
                 {"mediaType":"application/vnd.oci.image.layer.v1.tar+gzip","digest":"%s","size":5},
                 {"mediaType":"application/vnd.buildkit.cacheconfig.v0","digest":"%s","size":2}]}
                """.formatted(MediaTypes.OCI_INDEX, layer, config);
        HttpResponse<String> stored =
                send("PUT", "/v2/spec/manifests/cache", MediaTypes.OCI_INDEX, cache.getBytes(StandardCharsets.UTF_8));
        assertThat(stored.statusCode()).as(stored.body()).isEqualTo(201);
        assertThat(send("GET", "/v2/spec/manifests/cache", "", new byte[0]).body())
                .isEqualTo(cache);
    }

    private static void assertRejected(HttpResponse<String> answer, int status, String text) {
        assertThat(answer.body()).contains(text);
        assertThat(answer.statusCode()).isEqualTo(status);
    }

    private static String annotation(int length) {
        return ",\"annotations\":{\"note\":\"" + "x".repeat(length) + "\"}";
    }

    @Test
    void largeAnnotationsAreServedButNotReplicatedByRaft() throws Exception {
        String config = upload("noted", "{}");
        String subject = ",\"subject\":{\"mediaType\":\"" + MANIFEST + "\",\"digest\":\"" + config + "\",\"size\":2}";
        for (int i = 0; i < 2; i++) {
            assertThat(putManifest("noted", "v" + i, manifest(config, 2, subject + annotation((3 << 20) + i)))
                            .statusCode())
                    .isEqualTo(201);
        }
        assertThat(cluster.read().registryImages().values()).allMatch(each -> each.getSerializedSize() < 4096);
        HttpResponse<String> first = send("GET", "/v2/noted/referrers/" + config, "", new byte[0]);
        assertThat(first.body().length()).isBetween(3 << 20, 4 << 20);
        String link = first.headers().firstValue("Link").orElseThrow();
        HttpResponse<String> second = send("GET", link.substring(1, link.indexOf('>')), "", new byte[0]);
        assertThat(second.body().length())
                .isBetween(3 << 20, 4 << 20)
                .isNotEqualTo(first.body().length());
        assertThat(second.headers().firstValue("Link")).isEmpty();
    }

    private String range(String location) throws Exception {
        return send("GET", location, "", new byte[0])
                .headers()
                .firstValue("Range")
                .orElseThrow();
    }

    @Test
    void listsReferrers() throws Exception {
        String config = upload("signed", "{}");
        String subject = manifest(config, 2, "");
        assertThat(putManifest("signed", "1", subject).statusCode()).isEqualTo(201);
        String digest = Digests.of(subject.getBytes(StandardCharsets.UTF_8));
        String signature = manifest(
                config,
                2,
                ",\"artifactType\":\"signature\",\"subject\":{\"mediaType\":\"" + MANIFEST + "\",\"digest\":\"" + digest
                        + "\",\"size\":" + subject.length() + "}");
        String reference = Digests.of(signature.getBytes(StandardCharsets.UTF_8));
        assertThat(putManifest("signed", reference, signature).headers().firstValue("OCI-Subject"))
                .contains(digest);
        assertThat(send("GET", "/v2/signed/referrers/" + digest + "?artifactType=signature", "", new byte[0])
                        .body())
                .contains(reference);
        assertThat(send("DELETE", "/v2/signed/manifests/" + digest, "", new byte[0])
                        .statusCode())
                .isEqualTo(202);
        assertThat(send("GET", "/v2/signed/manifests/1", "", new byte[0]).statusCode())
                .isEqualTo(404);
    }

    @Test
    void anOperatorHasTheRepositoriesOfTheirStacks() throws Exception {
        cluster.execute(command()
                .setUpdateAccess(UpdateAccess.newBuilder()
                        .setGrant(AccessRule.newBuilder()
                                .setSubject("anna")
                                .setRole(AccessRule.Role.OPERATOR)
                                .addStacks("shop")))
                .build());
        cluster.execute(command()
                .setUpdateAccess(UpdateAccess.newBuilder().setEnabled(true))
                .build());
        ApiCaller anna = ApiCaller.newBuilder().setName("anna").build();
        Router router = Routes.of(ApiServerTest.engine(served.directory), node, new EventBuffer(), served.engine, anna);
        assertThat(ask(router, "POST", "/v2/shop/web/blobs/uploads/")).isEqualTo(202);
        assertThat(ask(router, "POST", "/v2/other/web/blobs/uploads/")).isEqualTo(403);
        assertThat(ask(router, "GET", "/v2/other/web/tags/list")).isEqualTo(403);
        assertThat(ask(router, "POST", "/skep/registry")).isEqualTo(403);
        cluster.execute(command()
                .setUpdateAccess(UpdateAccess.newBuilder().setEnabled(false))
                .build());
    }

    private static int ask(Router router, String method, String uri) {
        return router.handle(method, uri, EmptyHttpHeaders.INSTANCE, ByteString.EMPTY)
                .status();
    }
}
