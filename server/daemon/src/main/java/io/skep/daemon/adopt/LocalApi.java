package io.skep.daemon.adopt;

import io.skep.common.ApiVersion;
import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import io.skep.http.SocketEngineConnection;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/** The API on this host's Docker socket, which Docker serves before a conversion and Skep after it. */
final class LocalApi {
    private static final Path SOCKET = Path.of("/run/docker.sock");
    private static final ApiClient.Limits LIMITS = new ApiClient.Limits(32 << 20, null, Duration.ZERO);

    /** Docker 28's version. Without one, a request gets the engine's newest. */
    private static final ApiVersion PINNED = new ApiVersion(1, 51);

    /** Later versions may lack the fields of {@code /system/df} that the check for free space reads. */
    private static final ApiVersion NEWEST_USABLE = new ApiVersion(1, 52);

    private LocalApi() {}

    static JsonView get(String path) throws IOException {
        return client().get(versioned(path));
    }

    /** Prefixes a path with the API version. The engine is queried each time, because a step may replace it. */
    static String versioned(String path) throws IOException {
        return "/v" + negotiate(client().get("/version")) + path;
    }

    /** Returns the supported version nearest to the pinned one; Docker 20.10 and 29.0 have none in common. */
    static ApiVersion negotiate(JsonView engine) throws IOException {
        ApiVersion oldest = ApiVersion.parse(engine.text("MinAPIVersion"));
        ApiVersion newest = ApiVersion.parse(engine.text("ApiVersion"));
        if (oldest.compareTo(NEWEST_USABLE) > 0) {
            throw new IOException("Docker accepts only API version " + oldest + " and later; set min-api-version to "
                    + PINNED + " in /etc/docker/daemon.json, and restart Docker");
        }
        return new ApiVersion(PINNED.major(), Math.clamp(PINNED.minor(), oldest.minor(), newest.minor()));
    }

    /** Returns a client that connects for each request, and so needs no closing. */
    static ApiClient client() {
        return new ApiClient(
                LocalApi::connect,
                LIMITS,
                (request, status, error) -> new ApiStatusException(
                        status, request.method() + " " + request.path() + " failed: " + error.message()));
    }

    private static EngineConnection connect() throws IOException {
        try {
            return SocketEngineConnection.open(SOCKET);
        } catch (IOException e) {
            throw new IOException("failed to connect to " + SOCKET + ": " + e.getMessage(), e);
        }
    }
}
