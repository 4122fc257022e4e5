package io.skep.daemon.adopt;

import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import io.skep.http.SocketEngineConnection;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;

/** The API on this host's Docker socket, which Docker serves before a conversion and Skep after it. */
final class LocalApi {
    private static final Path SOCKET = Path.of("/run/docker.sock");
    private static final ApiClient.Limits LIMITS = new ApiClient.Limits(32 << 20, null, Duration.ZERO);

    private LocalApi() {}

    /** Returns a client that connects for each request, and so needs no closing. */
    static ApiClient client() {
        return new ApiClient(
                LocalApi::connect,
                LIMITS,
                (request, status, body) -> new ApiStatusException(
                        status,
                        request.method() + " " + request.path() + " failed: "
                                + new String(body, StandardCharsets.UTF_8).strip()));
    }

    private static EngineConnection connect() throws IOException {
        try {
            return SocketEngineConnection.open(SOCKET);
        } catch (IOException e) {
            throw new IOException("failed to connect to " + SOCKET + ": " + e.getMessage(), e);
        }
    }
}
