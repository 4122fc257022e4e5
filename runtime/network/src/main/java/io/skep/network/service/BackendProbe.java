package io.skep.network.service;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;

/**
 * Finds out whether the next task behind a {@link ProxyBackend} accepts connections, without its application noticing.
 * The routing mesh lets only the SYN and the reset of a probe pass, so the task's kernel never completes the handshake.
 * Probe only backends that are among the mesh's {@linkplain ServiceNetwork#proxyTargets targets}.
 */
public final class BackendProbe {
    /** The mesh recognizes probes by this source address. */
    static final InetAddress SOURCE = InetAddress.ofLiteral("127.127.255.254");

    /** Allows for one lost SYN. */
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    public enum Result {
        OPEN,
        REFUSED,
        SILENT
    }

    private BackendProbe() {}

    /**
     * Probes from the calling thread's network namespace.
     *
     * @param port the proxy's own HTTPS port, so that no other process gets the probe while the mesh lacks its rules
     * @throws IOException if this host cannot send the probe
     */
    public static Result probe(ProxyBackend backend, int port) throws IOException {
        try (Socket socket = new Socket()) {
            socket.setSoLinger(true, 0);
            socket.bind(new InetSocketAddress(SOURCE, 0));
            try {
                socket.connect(new InetSocketAddress(backend.address(), port), (int) TIMEOUT.toMillis());
                return Result.OPEN;
            } catch (ConnectException _) {
                return Result.REFUSED;
            } catch (IOException _) {
                return Result.SILENT;
            }
        }
    }
}
