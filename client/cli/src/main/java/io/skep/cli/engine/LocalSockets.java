package io.skep.cli.engine;

import io.skep.apitypes.cluster.ClusterRoutes;
import io.skep.http.ApiExchange;
import io.skep.http.EngineConnection;
import io.skep.http.SocketEngineConnection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.Stream;

/** The default API sockets of this host, which Skep or Docker may serve. */
final class LocalSockets {
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

    private final Path standard;
    private final Path besideDocker;
    private final Path enabledUnit;

    LocalSockets(Path root) {
        this.standard = root.resolve(DaemonAddress.DEFAULT_SOCKET.substring(1));
        this.besideDocker = root.resolve("run/skep.sock");
        this.enabledUnit = root.resolve("etc/systemd/system/sockets.target.wants/skepd.socket");
    }

    /** Returns the address that docker uses by default. */
    String defaultHost() {
        return ClientPrograms.isWindows() ? "npipe:////./pipe/docker_engine" : "unix://" + standard;
    }

    boolean hasStandardSocket() {
        return Files.exists(standard);
    }

    boolean hasSocketBesideDocker() {
        return Files.exists(besideDocker);
    }

    /** Returns the address of this host's Skep, even if it is down: its commands must not go to another cluster. */
    Optional<String> skepHost() {
        Optional<Path> socket =
                Stream.of(besideDocker, standard).filter(LocalSockets::isSkep).findFirst();
        if (socket.isEmpty() && Files.exists(enabledUnit)) {
            socket = Optional.of(hasSocketBesideDocker() ? besideDocker : standard);
        }
        return socket.map(path -> "unix://" + path);
    }

    private static boolean isSkep(Path socket) {
        if (!Files.exists(socket)) {
            return false;
        }
        try (EngineConnection connection = SocketEngineConnection.open(socket)) {
            return connection.within(
                    PROBE_TIMEOUT,
                    () -> ApiExchange.send(connection, "GET", ClusterRoutes.FEATURES.pattern(), "", new byte[0])
                                    .status()
                            != 404);
        } catch (IOException _) {
            return false;
        }
    }
}
