package io.skep.config;

import io.skep.common.network.HostAndPort;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.regex.Pattern;

/** A listen address from {@code hosts}, in canonical form so that duplicates compare equal. */
public sealed interface ListenHost {
    /** A unix socket. */
    record Unix(Path path) implements ListenHost {
        @Override
        public String toString() {
            return "unix://" + path;
        }
    }

    /**
     * A TCP address.
     *
     * @param address a host name, or an IP address without brackets
     * @param port 0 to 65535
     */
    record Tcp(String address, int port) implements ListenHost {
        private static final Pattern ADDRESS_LITERAL = Pattern.compile("[0-9.]+|.*:.*");

        /** Whether this is a loopback address. Host names other than localhost are assumed not to be. */
        public boolean isLoopback() {
            if (address.equals("localhost")) {
                return true;
            }
            return ADDRESS_LITERAL.matcher(address).matches()
                    && InetAddress.ofLiteral(address).isLoopbackAddress();
        }

        @Override
        public String toString() {
            return "tcp://" + new HostAndPort(address, port);
        }
    }

    /**
     * Sockets passed by systemd socket activation.
     *
     * @param selector a socket name or descriptor number; empty for all sockets
     */
    record Inherited(String selector) implements ListenHost {
        @Override
        public String toString() {
            return "fd://" + selector;
        }
    }

    /** Docker's ports for the API without and with TLS. */
    int PLAIN_PORT = 2375;

    int TLS_PORT = 2376;

    /**
     * Parses an address as dockerd does. The defaults are TCP, localhost and Docker's API port.
     *
     * @throws IllegalArgumentException if the address is invalid
     */
    static ListenHost parse(String text, boolean tls, Path defaultSocket) {
        String address = text.strip();
        int colon = address.indexOf("://");
        String scheme = colon < 0 ? "tcp" : address.substring(0, colon);
        String rest = colon < 0 ? address : address.substring(colon + 3);
        return switch (scheme) {
            case "unix" -> new Unix(rest.isEmpty() ? defaultSocket : absolute(rest));
            case "fd" -> new Inherited(rest.equals("*") ? "" : rest);
            case "tcp" -> tcp(rest, tls ? TLS_PORT : PLAIN_PORT);
            case "npipe" ->
                throw new IllegalArgumentException(
                        "named pipes are not supported; use unix:// (also available on Windows) or tcp://");
            case "ssh", "http", "https" ->
                throw new IllegalArgumentException(
                        scheme + ":// is for clients only; use unix://PATH, tcp://HOST:PORT or fd://");
            default ->
                throw new IllegalArgumentException(
                        "unknown scheme \"" + scheme + "://\"; use unix://PATH, tcp://HOST:PORT or fd://");
        };
    }

    private static Path absolute(String text) {
        Path path = Path.of(text);
        if (!path.isAbsolute()) {
            throw new IllegalArgumentException("expected an absolute socket path, such as unix:///run/skep.sock");
        }
        return path.normalize();
    }

    private static ListenHost tcp(String rest, int defaultPort) {
        if (rest.indexOf('/') >= 0 || rest.indexOf('@') >= 0) {
            throw new IllegalArgumentException("expected only HOST:PORT after tcp://");
        }
        HostAndPort parsed =
                TcpAddresses.parse(rest.isEmpty() || rest.startsWith(":") ? "localhost" + rest : rest, defaultPort);
        String address = parsed.host();
        if (Tcp.ADDRESS_LITERAL.matcher(address).matches() && !isAddress(address)) {
            throw new IllegalArgumentException("invalid IP address \"" + address + "\"");
        }
        return new Tcp(address, parsed.port());
    }

    private static boolean isAddress(String literal) {
        try {
            InetAddress.ofLiteral(literal);
            return true;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }
}
