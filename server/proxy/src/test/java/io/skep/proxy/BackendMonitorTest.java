package io.skep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.linux.SearchPath;
import io.skep.network.service.ProxyBackend;
import io.skep.network.service.ProxyTargets;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import io.skep.wire.ServedCertificate;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Samples real HAProxy in virtual time. Without a routing mesh, its backends are one server on the loopback, which
 * responds as each request's name says.
 */
@Timeout(120)
@Tag("privileged")
class BackendMonitorTest {
    private static final String PROGRAM = System.getProperty("skep.haproxy", "haproxy");
    private static final Map<String, String> RESPONSES = Map.of(
            "good", response("200 OK", "hello"),
            "buggy", response("500 Internal Server Error", "bug"),
            "picky", response("400 Bad Request", "missing parameter"),
            "starting", response("503 Service Unavailable", "starting"),
            "nginx", response("400 Bad Request", "<center>The plain HTTP request was sent to HTTPS port</center>"),
            "go", "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n",
            "alert", "\u0015\u0003\u0003\u0000\u0002\u0002P",
            "closing", "",
            "hung", "");

    private final ServerSocket application = new ServerSocket(0);
    private final Map<String, ProxyBackend> backends = new TreeMap<>();
    private final Map<ProxyBackend, ProxyTargets> targets = new HashMap<>();
    private final Path directory;
    private final int https;
    private final BackendMonitor monitor;

    BackendMonitorTest(@TempDir Path root) throws Exception {
        directory = root.resolve("proxy");
        ProxyConfig.Builder config = ProxyConfig.newBuilder();
        try (ServerSocket one = new ServerSocket(0);
                ServerSocket other = new ServerSocket(0)) {
            https = other.getLocalPort();
            config.setSettings(
                    ProxySettings.newBuilder().setHttpPort(one.getLocalPort()).setHttpsPort(https));
        }
        RootCertificateAuthority any = RootCertificateAuthority.create(Instant.now());
        ServedCertificate.Builder certificate = config.addCertificatesBuilder()
                .setChainPem(any.certificatePem().toStringUtf8())
                .setKeyPem(any.keyPem().toStringUtf8());
        for (String name : RESPONSES.keySet()) {
            ProxyBackend backend = new ProxyBackend(backends.size(), 80);
            backends.put(name, backend);
            targets.put(backend, new ProxyTargets(Set.of(name), false, 1));
            certificate.addNames(name + ".home");
            config.addRoutes(ProxyRoute.newBuilder().setHost(name + ".home").setServiceId(name));
        }
        HaproxySetup setup = ProxyRenderer.render(config.build(), backends, ProxyHost.read(List.of()));
        Map<String, String> files = new HashMap<>(setup.files());
        files.computeIfPresent(
                HaproxySetup.CONFIGURATION,
                (_, text) -> text.replace("mesh 0.0.0.0:" + https, "mesh 0.0.0.0:" + application.getLocalPort()));
        assertThat(new Haproxy(directory, new HaproxyProcess(directory))
                        .apply(
                                SearchPath.find(PROGRAM).orElseThrow(),
                                new HaproxySetup(files, setup.maps(), setup.certificates())))
                .isEmpty();
        Thread.ofVirtual().start(this::accept);
        monitor = new BackendMonitor(directory, () -> targets);
        monitor.watch(backends, application.getLocalPort());
    }

    @AfterEach
    void stop() throws Exception {
        new HaproxyProcess(directory).stop();
        application.close();
    }

    private static String response(String status, String body) {
        return "HTTP/1.1 " + status + "\r\nConnection: close\r\nContent-Length: " + body.length() + "\r\n\r\n" + body;
    }

    private void accept() {
        try {
            while (true) {
                Socket socket = application.accept();
                Thread.ofVirtual().start(() -> respond(socket));
            }
        } catch (IOException _) {
            // The test has ended.
        }
    }

    private static void respond(Socket socket) {
        try (socket) {
            BufferedReader in =
                    new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.ISO_8859_1));
            String name = "";
            for (String line = in.readLine(); line != null && !line.isEmpty(); line = in.readLine()) {
                name = line.startsWith("host: ") ? line.replaceAll("host: |\\.home", "") : name;
            }
            if (name.equals("hung")) {
                var _ = in.read();
            }
            socket.getOutputStream().write(RESPONSES.getOrDefault(name, "").getBytes(StandardCharsets.ISO_8859_1));
        } catch (IOException _) {
            // A probe, or a client that has given up.
        }
    }

    private void request(Set<String> names) throws IOException {
        for (String name : names) {
            List<String> command =
                    new ArrayList<>(List.of("curl", "-sk", "--noproxy", "*", "https://" + name + ".home"));
            command.addAll(List.of("-m", name.equals("hung") ? "1" : "30", "--connect-to", "::127.0.0.1:" + https));
            try (InputStream out = new ProcessBuilder(command).start().getInputStream()) {
                var _ = out.readAllBytes();
            }
        }
    }

    private Map<String, String> failuresAt(int seconds) throws IOException {
        monitor.sample(Instant.ofEpochSecond(seconds));
        return monitor.failures().stream()
                .collect(
                        Collectors.toMap(each -> each.getServiceId(), each -> each.getKind() + " " + each.getStatus()));
    }

    @Test
    void classifiesWhatTheBackendsRespond() throws IOException {
        assertThat(failuresAt(0)).isEmpty();
        for (int seconds = 10; seconds <= 40; seconds += 10) {
            request(RESPONSES.keySet());
            var _ = failuresAt(seconds);
        }
        assertThat(failuresAt(45))
                .isEqualTo(Map.of(
                        "buggy", "ERROR_STATUS 500",
                        "starting", "ERROR_STATUS 503",
                        "nginx", "TLS 400",
                        "go", "TLS 400",
                        "alert", "INVALID_RESPONSE 0",
                        "closing", "INVALID_RESPONSE 0",
                        "hung", "NO_RESPONSE 0"));
        assertThat(failuresAt(100)).containsOnlyKeys("nginx", "go", "alert", "closing");
    }

    @Test
    void confirmsARefusalWithProbes() throws IOException {
        int port = application.getLocalPort();
        application.close();
        assertThat(failuresAt(0)).isEmpty();
        request(Set.of("good"));
        var _ = failuresAt(5);
        var _ = failuresAt(10);
        assertThat(failuresAt(30)).isEqualTo(Map.of("good", "REFUSED 0"));

        try (ServerSocket _ = new ServerSocket(port)) {
            assertThat(failuresAt(35)).isEmpty();
        }
    }
}
