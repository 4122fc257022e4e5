package io.skep.daemon.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.http.DockerSnapshot;
import io.skep.http.EngineConnection;
import io.skep.http.SocketEngineConnection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** The API on this host's Docker socket, which Docker serves before a conversion and Skep after it. */
final class LocalApi {
    static final Path SOCKET = Path.of("/run/docker.sock");
    static final Path BESIDE_DOCKER = Path.of("/etc/systemd/system/skepd.socket.d/beside-docker.conf");

    private static final ApiClient.Limits LIMITS = new ApiClient.Limits(32 << 20, null, Duration.ZERO);

    private LocalApi() {}

    static JsonView get(String path) throws IOException {
        return client().get(versioned(path));
    }

    /** Prefixes a path with the API version. The engine is queried each time, because a step may replace it. */
    static String versioned(String path) throws IOException {
        return "/v" + DockerSnapshot.negotiate(client().get("/version")) + path;
    }

    static List<String> managedPlugins() throws IOException {
        return get("/plugins").list().stream()
                .map(plugin -> plugin.text("Name"))
                .toList();
    }

    static Path skepSocket() {
        return Files.exists(BESIDE_DOCKER) ? Path.of("/run/skep.sock") : SOCKET;
    }

    static ApiClient client() {
        return client(SOCKET);
    }

    /** Returns a client that connects for each request, and so needs no closing. */
    static ApiClient client(Path socket) {
        return new ApiClient(
                () -> connect(socket),
                LIMITS,
                (request, status, error) -> new ApiStatusException(
                        status, request.method() + " " + request.path() + " failed: " + error.message()));
    }

    private static EngineConnection connect(Path socket) throws IOException {
        try {
            return SocketEngineConnection.open(socket);
        } catch (IOException e) {
            throw new IOException("failed to connect to " + socket + ": " + e.getMessage(), e);
        }
    }
}
