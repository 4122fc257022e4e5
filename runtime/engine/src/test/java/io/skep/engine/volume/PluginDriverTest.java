package io.skep.engine.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import com.sun.net.httpserver.HttpsServer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.skep.common.NodeConditions;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.image.oci.OciJson;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests spec files, and plugin responses that rclone in {@code VolumePluginsTest} never gives. */
@Timeout(60)
final class PluginDriverTest {
    private static final String DISCONNECT = "disconnect";

    private final EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
    private final List<ExecutorService> executors = new ArrayList<>();

    /** By path; any other path gets a plain-text 404. */
    private final Map<String, String> responses = new ConcurrentHashMap<>(Map.of(
            "/Plugin.Activate", "{\"Implements\":[\"VolumeDriver\"]}",
            "/VolumeDriver.Create", "",
            "/VolumeDriver.List", "{\"Volumes\":null}",
            "/VolumeDriver.Mount", "{\"Mountpoint\":\"/mnt/a\",\"Err\":\"\"}",
            "/VolumeDriver.Unmount", "{}"));

    private final BlockingQueue<String> mountIds = new LinkedBlockingQueue<>();
    private final BlockingQueue<String> unmountIds = new LinkedBlockingQueue<>();

    @TempDir
    private Path directory;

    private HttpServer server;
    private VolumePlugins plugins;
    private Volumes volumes;

    @BeforeEach
    void start() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        server.createContext("/", this::respond);
        server.start();
        Files.writeString(directory.resolve("nas.spec"), url());
        restartEngine();
    }

    @AfterEach
    void stop() {
        executors.forEach(ExecutorService::shutdownNow);
        executors.forEach(ExecutorService::close);
        server.stop(0);
        loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly();
    }

    private String url() {
        return "tcp://127.0.0.1:" + server.getAddress().getPort();
    }

    private void restartEngine() throws IOException {
        executors.forEach(ExecutorService::shutdownNow);
        executors.forEach(ExecutorService::close);
        ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
        executors.add(executor);
        plugins = new VolumePlugins(directory.resolve("run"), List.of(directory), loops, executor);
        volumes = new Volumes(
                directory.resolve("engine/volumes"),
                plugins,
                new SharedRoot(null, new NodeConditions(InstantSource.system())),
                executor,
                InstantSource.system(),
                _ -> {});
    }

    private void respond(HttpExchange exchange) throws IOException {
        try (exchange) {
            String path = exchange.getRequestURI().getPath();
            String id = OciJson.parse(exchange.getRequestBody().readAllBytes()).string("ID");
            String response = responses.getOrDefault(path, "404 page not found");
            if (path.endsWith(".Mount")) {
                mountIds.add(id);
            }
            if (response.equals(DISCONNECT)) {
                return;
            }
            if (path.endsWith(".Unmount")) {
                unmountIds.add(id);
            }
            exchange.sendResponseHeaders(responses.containsKey(path) ? 200 : 404, 0);
            exchange.getResponseBody().write(response.getBytes(StandardCharsets.UTF_8));
        }
    }

    private Volume create(String name, String driver) {
        return volumes.create(
                CreateVolume.newBuilder().setName(name).setDriver(driver).build());
    }

    @Test
    void readsSpecFilesAsEditorsSaveThem() throws IOException {
        Files.writeString(directory.resolve("windows.spec"), "\uFEFF" + url() + "\r\n", StandardCharsets.UTF_16LE);
        Files.createDirectory(directory.resolve("nested"));
        Files.writeString(directory.resolve("nested/nested.json"), "\uFEFF{\"addr\": \"" + url() + "\"}");
        Files.writeString(directory.resolve("broken.spec"), "localhost");

        assertThat(plugins.driverNames()).containsExactly("local", "broken", "nas", "nested", "windows");
        assertThat(create("a", "windows").getScope()).isEqualTo("local");
        assertThat(create("b", "nested").getDriver()).isEqualTo("nested");
        assertThatThrownBy(() -> create("c", "broken"))
                .hasMessageContainingAll("invalid plugin file", "broken.spec", "expected an address such as");
    }

    @Test
    void connectsWithMutualTls() throws Exception {
        Path certificate = directory.resolve("cert.pem");
        Path key = directory.resolve("key.pem");
        String command = "openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=plugin"
                + " -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem";
        assertThat(new ProcessBuilder(command.split(" ", -1))
                        .directory(directory.toFile())
                        .start()
                        .waitFor())
                .isZero();
        JdkSslContext tls = (JdkSslContext) SslContextBuilder.forServer(certificate.toFile(), key.toFile())
                .trustManager(certificate.toFile())
                .sslProvider(SslProvider.JDK)
                .build();
        HttpsServer secure = HttpsServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        secure.setHttpsConfigurator(new HttpsConfigurator(tls.context()) {
            @Override
            public void configure(HttpsParameters connection) {
                SSLParameters parameters = getSSLContext().getDefaultSSLParameters();
                parameters.setNeedClientAuth(true);
                connection.setSSLParameters(parameters);
            }
        });
        secure.createContext("/", this::respond);
        secure.start();
        try {
            String url = "https://127.0.0.1:" + secure.getAddress().getPort();
            Files.writeString(directory.resolve("untrusted.spec"), url);
            Map<String, String> files = Map.of(
                    "CAFile", certificate.toString(), "CertFile", certificate.toString(), "KeyFile", key.toString());
            Files.write(directory.resolve("trusted.json"), OciJson.write(Map.of("Addr", url, "TLSConfig", files)));

            assertThat(create("a", "trusted").getDriver()).isEqualTo("trusted");
            assertThatThrownBy(() -> create("b", "untrusted")).hasMessageContaining("TLS handshake failed");
        } finally {
            secure.stop(0);
        }
    }

    @Test
    void ignoresPluginsOfOtherTypes() {
        responses.put("/Plugin.Activate", "{\"Implements\":[\"NetworkDriver\"]}");
        assertThatThrownBy(() -> create("a", "nas")).hasMessageContaining("Skep supports only volume plugins");
        assertThat(plugins.driverNames()).containsExactly("local");
    }

    @Test
    void usesAVolumeThatOnlyThePluginKnows() throws IOException {
        responses.put("/VolumeDriver.Capabilities", "{\"Capabilities\":{\"Scope\":\"global\"}}");
        responses.put("/VolumeDriver.Get", "{\"Volume\":{\"Name\":\"pool/a\"}}");
        responses.remove("/VolumeDriver.Create");

        assertThat(create("pool/a", "").getDriver()).isEqualTo("nas");
        restartEngine();
        assertThat(volumes.require("pool/a").getScope()).isEqualTo("global");
        assertThatThrownBy(() -> create("pool/a", "local")).hasMessageContaining("volume name must be unique");
    }

    @Test
    void unmountsAfterBothThePluginAndTheEngineWereDown() throws Exception {
        create("a", "nas");
        volumes.mount("a", "exits", Map.of());
        volumes.mount("a", "runs", Map.of());
        volumes.mount("a", "vanishes", Map.of());
        responses.put("/VolumeDriver.Unmount", DISCONNECT);
        volumes.unmount("a", "exits");

        restartEngine();
        responses.put("/VolumeDriver.Unmount", "{}");
        volumes.retainMounts("runs"::equals);

        List<String> ids = List.copyOf(mountIds);
        assertThat(List.of(unmountIds.take(), unmountIds.take())).containsExactly(ids.get(0), ids.get(2));
        volumes.resume("a", "runs", Map.of());
        volumes.unmount("a", "runs");
        assertThat(unmountIds.take()).isEqualTo(ids.get(1));
    }

    @Test
    void unmountsAMountThatGotNoResponse() throws InterruptedException {
        create("a", "nas");
        responses.put("/VolumeDriver.Mount", DISCONNECT);
        assertThatThrownBy(() -> volumes.mount("a", "c", Map.of())).hasMessageContaining("is not responding");
        assertThat(unmountIds.take()).isEqualTo(mountIds.take());
    }

    @Test
    void rejectsInvalidResponses() {
        create("a", "nas");
        responses.put("/VolumeDriver.Mount", "{\"Mountpoint\":\"\"}");
        assertThatThrownBy(() -> volumes.mount("a", "c", Map.of())).hasMessageContaining("no absolute Mountpoint");
        responses.put("/VolumeDriver.Mount", "<html>");
        assertThatThrownBy(() -> volumes.mount("a", "c", Map.of())).hasMessageContaining("invalid response");
        responses.put("/VolumeDriver.Mount", "{\"Err\":\"access denied\"}");
        assertThatThrownBy(() -> volumes.mount("a", "c", Map.of()))
                .hasMessage("error while mounting volume 'a': VolumeDriver.Mount: access denied");
    }

    @Test
    void forgetsAVolumeOfARemovedPluginOnlyByForce() throws IOException {
        create("a", "nas");
        Files.delete(directory.resolve("nas.spec"));
        assertThatThrownBy(() -> volumes.remove("a", false)).hasMessageContaining("docker volume rm --force");
        volumes.remove("a", true);
        restartEngine();
        assertThat(volumes.all()).isEmpty();
    }
}
