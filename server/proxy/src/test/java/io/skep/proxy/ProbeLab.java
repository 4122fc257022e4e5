package io.skep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.linux.SearchPath;
import io.skep.wire.ProbePlan;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyRoute;
import io.skep.wire.RouteProbe;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingDeque;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingDeque;

/**
 * Real HAProxy in front of one server on the loopback, which responds as each request's name says. The routes are
 * direct, because there is no routing mesh. {@code -Dskep.haproxy=PATH} selects another version.
 */
final class ProbeLab {
    static final String KEY = "0123456789abcdef";
    static final String OK = response("200 OK", "private");
    static final ProbePlan.Proxy SELF = proxy("oak", "127.0.0.1");
    static final ProbePlan ALONE =
            ProbePlan.newBuilder().setSelf(SELF).setPeer(SELF).build();

    /** At the end of a response: the connection stays open. */
    static final String HANG = "<hang>";

    /** By {@code NAME} or {@code NAME/PATH}. */
    final Map<String, String> responses = new ConcurrentHashMap<>();

    /** The heads that the application has got; an empty one for a connection without a request. */
    final BlockingDeque<String> requests = new LinkedBlockingDeque<>();

    final ServerSocket application = new ServerSocket(0, 200, InetAddress.getLoopbackAddress());
    final ProxyConfig.Builder config = ProxyConfig.newBuilder().setProbeKey(KEY);
    final Path directory;
    BackendMonitor monitor;
    ProbePlan plan = ALONE;

    /** The virtual time, in seconds. */
    long now;

    ProbeLab(Path root) throws IOException {
        directory = root.resolve("proxy");
        monitor = newMonitor(directory);
        try (ServerSocket one = new ServerSocket(0);
                ServerSocket other = new ServerSocket(0)) {
            config.getSettingsBuilder()
                    .setHttpPort(one.getLocalPort())
                    .setHttpsPort(other.getLocalPort())
                    .setRequestLog(true);
        }
        RootCertificateAuthority any = RootCertificateAuthority.create(Instant.now());
        config.addCertificatesBuilder()
                .addNames("*.lab.home")
                .setChainPemBytes(any.certificatePem())
                .setKeyPemBytes(any.keyPem());
        Thread.ofVirtual().start(this::accept);
    }

    private static BackendMonitor newMonitor(Path directory) {
        return new BackendMonitor(directory, directory.resolveSibling("probes"), Map::of, Optional::of, _ -> false);
    }

    /** As a restart of the daemon does. */
    void restartMonitor() {
        monitor.close();
        monitor = newMonitor(directory);
        monitor.watch(config.build(), Map.of());
    }

    /** Probes for a time, and returns the failures. */
    List<String> after(int seconds) throws InterruptedException {
        for (long end = now + seconds; now < end; now += BackendMonitor.STEP_SECONDS) {
            monitor.step(plan, now);
            monitor.settle();
        }
        return monitor.failures().stream()
                .map(each -> (each.getServiceId() + " " + each.getSource() + " " + each.getKind() + " "
                                + each.getDoubt())
                        .strip())
                .toList();
    }

    static ProbePlan.Proxy proxy(String node, String address) {
        return ProbePlan.Proxy.newBuilder()
                .setNodeId(node)
                .setAddress(address)
                .setCovered(true)
                .build();
    }

    static String response(String status, String body) {
        return "HTTP/1.1 " + status + "\r\nConnection: close\r\nX-Private: 1\r\nContent-Length: " + body.length()
                + "\r\n\r\n" + body;
    }

    ProxyRoute.Builder route(String name, String response) {
        responses.put(name, response);
        return config.addRoutesBuilder()
                .setHost(name + ".lab.home")
                .setServiceId(name)
                .setDirect(true)
                .addAddresses("127.0.0.1")
                .setPort(application.getLocalPort())
                .setProbe(RouteProbe.newBuilder().setPath("/"));
    }

    /** Starts HAProxy, with this timeout for probes. */
    void start(Duration timeout) throws IOException, InterruptedException {
        HaproxySetup setup = ProxyRenderer.render(
                config.build(),
                RouteBackends.assign(new BackendBlocks(), config.getRoutesList()),
                ProxyHost.read(List.of()));
        Map<String, String> files = new HashMap<>(setup.files());
        files.computeIfPresent(
                HaproxySetup.CONFIGURATION,
                (_, text) -> text.replace(
                        " " + ProbeConnection.RESPONSE_TIMEOUT.toSeconds() + "s", " " + timeout.toMillis() + "ms"));
        String binary =
                SearchPath.find(System.getProperty("skep.haproxy", "haproxy")).orElseThrow();
        assertThat(new Haproxy(directory, new HaproxyProcess(directory))
                        .apply(binary, new HaproxySetup(files, setup.maps(), setup.certificates())))
                .isEmpty();
        monitor.watch(config.build(), Map.of());
    }

    void start() throws IOException, InterruptedException {
        start(ProbeConnection.RESPONSE_TIMEOUT);
    }

    void stop() throws IOException, InterruptedException {
        monitor.close();
        new HaproxyProcess(directory).stop();
        application.close();
    }

    /** Returns the head and the body of the response. */
    String curl(String name, String path, String... options) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                "curl", "-ski", "--http1.1", "--noproxy", "*", "-m", "30", "https://" + name + ".lab.home" + path));
        command.addAll(
                List.of("--connect-to", "::127.0.0.1:" + config.getSettings().getHttpsPort()));
        command.addAll(List.of(options));
        try (InputStream out = new ProcessBuilder(command).start().getInputStream()) {
            return new String(out.readAllBytes(), StandardCharsets.ISO_8859_1);
        }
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

    private void respond(Socket socket) {
        try (socket) {
            BufferedReader in =
                    new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.ISO_8859_1));
            List<String> head = in.lines().takeWhile(line -> !line.isEmpty()).toList();
            requests.add(String.join("\n", head));
            String name = head.stream()
                    .filter(line -> line.startsWith("host: "))
                    .map(line -> line.substring(6, line.indexOf('.')))
                    .findFirst()
                    .orElse("");
            String path = head.isEmpty() ? "" : head.getFirst().split(" ", 3)[1];
            String response = responses.getOrDefault(name + path, responses.getOrDefault(name, ""));
            socket.getOutputStream().write(response.replace(HANG, "").getBytes(StandardCharsets.ISO_8859_1));
            if (response.endsWith(HANG)) {
                var _ = in.read();
            }
        } catch (IOException | UncheckedIOException _) {
            // The client has given up.
        }
    }
}
