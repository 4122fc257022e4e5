package io.skep.api;

import io.netty.handler.ssl.SslContext;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** An address on which the API listens. */
public sealed interface ListenAddress {
    /**
     * A unix socket with mode 0660. A stale socket file is replaced; one that is in use is not.
     *
     * @param group the name of the group that owns the socket, or empty to leave it unchanged
     */
    record Unix(Path path, String group) implements ListenAddress {}

    /**
     * A unix socket with restricted permissions. Anyone who can reach the file may use it, so its directory is
     * accessible only to the containers that mount it.
     *
     * @param subject the subject whose access rules apply to its clients
     */
    record Scoped(Path path, String subject) implements ListenAddress {}

    /**
     * A TCP port.
     *
     * @param address port 0 selects a free port
     * @param tls called for each new connection, so that renewed certificates apply immediately; null for plain TCP.
     *     See {@link TlsContexts}
     */
    record Tcp(InetSocketAddress address, @Nullable Supplier<SslContext> tls) implements ListenAddress {}

    /**
     * An inherited listening socket, as with systemd socket activation. Its type, unix or TCP, is detected.
     *
     * @param fd the file descriptor
     * @param tls as in {@link Tcp}; used if it is a TCP socket
     */
    record Descriptor(int fd, @Nullable Supplier<SslContext> tls) implements ListenAddress {}
}
