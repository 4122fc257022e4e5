package io.skep.daemon;

import io.skep.api.ApiServer;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.config.ConfigurationException;
import io.skep.config.DaemonArguments;
import io.skep.config.HostEnvironment;
import io.skep.config.LoadedConfiguration;
import io.skep.http.ApiExchange;
import io.skep.http.EngineConnection;
import io.skep.http.JsonText;
import io.skep.http.SocketEngineConnection;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/**
 * The training run for the JVM's AOT cache, which makes the daemon, its first container and its first build start in a
 * fraction of the time. The build runs it.
 *
 * <p>It starts a daemon twice to load the classes that a real one needs. The first run creates a single-manager cluster
 * on loopback and a service; the second restarts from that state. A failed request is not an error, it only makes the
 * cache less complete. The same applies without root or containerd, which the engine needs, or without a static busybox
 * for the container.
 */
final class Training {
    private static final List<String> READS = List.of(
            "/_ping",
            "/version",
            "/info",
            "/nodes",
            "/swarm",
            "/services",
            "/services/trained",
            "/tasks",
            "/networks",
            "/secrets",
            "/containers/json",
            "/images/json",
            "/volumes",
            StatusRoutes.STATUS.pattern(),
            "/unknown");
    /** A service whose image is in a nonexistent registry. */
    private static final String SERVICE = """
            {"Name": "trained", "TaskTemplate": {"ContainerSpec": {"Image": "127.0.0.1:1/image:1"}}, "Mode": {"Replicated": {"Replicas": 1}}}""";

    private static final int RESPONSE_BYTES_MAX = 1 << 20;
    private static final Path BUSYBOX = Path.of("/bin/busybox");

    /** The start of a container spec; the caller appends the network mode. */
    private static final String CONTAINER = """
            {"Image": "trained", "Cmd": ["/busybox", "echo", "trained"], "ExposedPorts": {"80/tcp": {}},
             "HostConfig": {"PortBindings": {"80/tcp": [{}]}, "NetworkMode": \"""";

    private static final String DOCKERFILE = """
            FROM scratch AS first
            COPY busybox /
            RUN --network=none ["/busybox", "touch", "/built"]
            FROM scratch
            COPY --from=first /built /
            ENV MODE=trained
            CMD ["/built"]
            """;

    private final Path directory;
    private final Path socket;

    private Training(Path directory) {
        this.directory = directory;
        this.socket = directory.resolve("s.sock");
    }

    /**
     * Runs the training. The arguments are an empty working directory and the container's network mode, which must be
     * "none" unless the host's network configuration may be changed.
     */
    public static void main(String[] arguments) throws Exception {
        Training training = new Training(Path.of(arguments[0]));
        int port;
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = free.getLocalPort();
        }
        String address = "\"127.0.0.1:" + port + "\"";
        int first = training.runDaemon(() -> {
            training.request(
                    "POST", "/swarm/init", "{\"ListenAddr\": " + address + ", \"AdvertiseAddr\": " + address + "}");
            training.request("POST", "/services/create", SERVICE);
            training.readAll();
            training.runContainer(arguments[1]);
            training.build();
        });
        int second = training.runDaemon(training::readAll);
        System.exit(Math.max(first, second));
    }

    private int runDaemon(Runnable work) throws IOException, ConfigurationException, StartException {
        ApiServer.preloadTransport();
        Path configurationFile = Files.writeString(directory.resolve("daemon.json"), "{}");
        DaemonArguments parsed = DaemonArguments.parse(List.of(
                "--config-file=" + configurationFile,
                "--host=unix://" + socket,
                "--engine=" + ("root".equals(System.getProperty("user.name")) ? "containerd" : "none"),
                "--data-root=" + directory.resolve("data"),
                "--exec-root=" + directory.resolve("exec"),
                "--pidfile=" + directory.resolve("pid")));
        HostEnvironment hostEnvironment = new HostEnvironment(Map.of(), false, directory, false);
        LoadedConfiguration loaded = LoadedConfiguration.load(parsed, hostEnvironment);
        StandardErrorLog.configure(loaded.configuration().log());
        // Created through Main, so that the cache contains that class too.
        Daemon daemon = Main.daemon(loaded, parsed, hostEnvironment, ServiceManager.of(Map.of(), 0));
        return daemon.run(() -> {
            work.run();
            daemon.requestStop();
        });
    }

    private void readAll() {
        READS.forEach(path -> request("GET", path, ""));
    }

    private void runContainer(String network) {
        if (!Files.isExecutable(BUSYBOX)) {
            return;
        }
        request("POST", "/images/create?fromSrc=-&repo=trained", "application/x-tar", archive());
        request("POST", "/containers/create?name=trained", CONTAINER + network + "\"}}");
        request("POST", "/containers/trained/start", "");
        request("POST", "/containers/trained/wait", "");
        request("GET", "/containers/trained/logs?stdout=1", "");
        request("GET", "/containers/trained/json", "");
        request("DELETE", "/containers/trained?force=1", "");
    }

    /** Runs a build through a BuildKit session. Only its last step fails, the push to a nonexistent registry. */
    private void build() {
        if (!Files.isExecutable(BUSYBOX)) {
            return;
        }
        Path context = directory.resolve("context");
        try {
            Files.copy(BUSYBOX, Files.createDirectory(context).resolve("busybox"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        request(
                "POST",
                StackRoutes.BUILD.pattern(),
                JsonText.compactWithoutNulls(Map.of(
                        "Name", "127.0.0.1:1/built:1",
                        "Dockerfile",
                                Base64.getEncoder().encodeToString(DOCKERFILE.getBytes(StandardCharsets.US_ASCII)),
                        "Directories", Map.of("context", context.toString()))));
    }

    private static byte[] archive() {
        try {
            Process tar = new ProcessBuilder("tar", "-C", "/bin", "-ch", "busybox")
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start();
            return tar.getInputStream().readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void request(String method, String path, String body) {
        request(method, path, "application/json", body.getBytes(StandardCharsets.US_ASCII));
    }

    private void request(String method, String path, String type, byte[] body) {
        try (EngineConnection connection = SocketEngineConnection.open(socket)) {
            ApiExchange exchange = ApiExchange.send(connection, method, path, type, body);
            var _ = exchange.readBody(RESPONSE_BYTES_MAX);
            System.out.println(method + " " + path + ": " + exchange.head().status());
        } catch (IOException e) {
            System.out.println(method + " " + path + ": " + e.getMessage());
        }
    }
}
