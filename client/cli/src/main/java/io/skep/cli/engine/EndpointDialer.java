package io.skep.cli.engine;

import io.skep.common.SupportedReleases;
import io.skep.http.ApiExchange;
import io.skep.http.EngineConnection;
import io.skep.http.SocketEngineConnection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import jdk.net.ExtendedSocketOptions;
import org.jspecify.annotations.Nullable;

/** Opens a connection to one endpoint. Thread-safe. */
final class EndpointDialer {
    private static final int KEEPALIVE_SECONDS = 15;
    private static final int PING_BYTES_MAX = 64 << 10;

    /** Leaves time to answer a prompt of ssh. */
    private static final int LOGIN_TIMEOUT_FACTOR = 6;

    private final ClientPrograms programs;
    private final Duration timeout;

    enum Ping {
        NEVER,
        /** Without a timeout, because a daemon behind its systemd socket may still be starting. */
        FOR_VERSION,
        /** Detects a hung daemon, for which the kernel still accepts connections. */
        FOR_FAILOVER
    }

    static final class OlderDaemonException extends IOException {
        OlderDaemonException(String message) {
            super(message);
        }
    }

    EndpointDialer(ClientPrograms programs, Duration timeout) {
        this.programs = programs;
        this.timeout = timeout;
    }

    /**
     * Connects, and pings the daemon over TLS and ssh, where a failed login shows only at the first read.
     *
     * @param ping when to ping over a plain socket
     */
    EngineConnection dial(DaemonAddress address, DaemonEndpoint endpoint, Ping ping) throws IOException {
        EngineConnection connection = open(address, endpoint);
        boolean process = connection instanceof DialStdioConnection;
        boolean plain = !process && endpoint.tls() == null;
        if (plain && ping == Ping.NEVER) {
            return connection;
        }
        boolean reusable = false;
        try {
            reusable = (plain && ping == Ping.FOR_VERSION)
                    ? ping(connection, endpoint)
                    : connection.within(
                            process ? timeout.multipliedBy(LOGIN_TIMEOUT_FACTOR) : timeout,
                            () -> ping(connection, endpoint));
        } finally {
            if (!reusable) {
                connection.close();
            }
        }
        return reusable ? connection : open(address, endpoint);
    }

    /** Returns whether the connection can be used again. */
    private static boolean ping(EngineConnection connection, DaemonEndpoint endpoint) throws IOException {
        ApiExchange ping = ApiExchange.send(connection, "GET", "/_ping", "", new byte[0]);
        var _ = ping.readBody(PING_BYTES_MAX);
        // Skep names its own version where Docker Engine does.
        if (SupportedReleases.isTooOld(ping.head().headers().get("Server", "").replace("Docker/", ""))) {
            throw new OlderDaemonException(SupportedReleases.refusal("the daemon at " + endpoint.host())
                    + ", with the client of that version");
        }
        return ping.isReusable();
    }

    private EngineConnection open(DaemonAddress address, DaemonEndpoint endpoint) throws IOException {
        return switch (address) {
            case DaemonAddress.UnixSocket unix -> SocketEngineConnection.open(unix.path());
            case DaemonAddress.Tcp tcp -> openTcp(tcp, endpoint.tls());
            case DaemonAddress.OverSsh ssh ->
                start("ssh", List.of("-o", "ConnectTimeout=" + timeout.toSeconds(), "-T"), ssh.arguments());
            case DaemonAddress.NamedPipe _ ->
                start("docker", endpoint.dockerOptions(), List.of("system", "dial-stdio"));
        };
    }

    private EngineConnection start(String program, List<String> options, List<String> arguments) throws IOException {
        List<String> command = new ArrayList<>(List.of(programs.find(program, "for this address")));
        command.addAll(options);
        command.addAll(arguments);
        return new DialStdioConnection(programs.process(command).start());
    }

    private EngineConnection openTcp(DaemonAddress.Tcp address, @Nullable DaemonTls tls) throws IOException {
        if (tls != null) {
            return tls.connect(() -> openSocket(address, timeout), address.host());
        }
        Socket socket = openSocket(address, Duration.ZERO);
        return SocketEngineConnection.watching(socket, socket);
    }

    private Socket openSocket(DaemonAddress.Tcp address, Duration readTimeout) throws IOException {
        Socket transport = connect(address);
        try {
            transport.setTcpNoDelay(true);
            // Ends a request whose host has lost power.
            transport.setKeepAlive(true);
            for (var option : List.of(ExtendedSocketOptions.TCP_KEEPIDLE, ExtendedSocketOptions.TCP_KEEPINTERVAL)) {
                if (transport.supportedOptions().contains(option)) {
                    transport.setOption(option, KEEPALIVE_SECONDS);
                }
            }
            transport.setSoTimeout((int) readTimeout.toMillis());
            return transport;
        } catch (IOException e) {
            transport.close();
            throw e;
        }
    }

    private Socket connect(DaemonAddress.Tcp address) throws IOException {
        IOException failure = null;
        for (InetAddress candidate : InetAddress.getAllByName(address.host())) {
            Socket socket = new Socket(Proxy.NO_PROXY);
            try {
                socket.connect(new InetSocketAddress(candidate, address.port()), (int) timeout.toMillis());
                return socket;
            } catch (IOException e) {
                socket.close();
                failure = failure == null ? e : failure;
            }
        }
        throw Objects.requireNonNull(failure);
    }
}
