package io.skep.common.network;

import java.net.InetSocketAddress;

/**
 * A host and a port. Nothing is resolved, and the host is not validated.
 *
 * @param host a name, or an IP address without brackets
 */
public record HostAndPort(String host, int port) {
    private static final int PORT_MAX = 65_535;

    /**
     * Parses {@code HOST} or {@code HOST:PORT}. An IPv6 address needs brackets only if a port follows it.
     *
     * @throws IllegalArgumentException if the port is not a number from 0 to 65535
     */
    public static HostAndPort parse(String text, int defaultPort) {
        int colon = portSeparator(text);
        String host = colon < 0 ? text : text.substring(0, colon);
        if (host.startsWith("[") && host.endsWith("]")) {
            host = host.substring(1, host.length() - 1);
        }
        return new HostAndPort(host, colon < 0 ? defaultPort : parsePort(text, text.substring(colon + 1)));
    }

    /** Returns whether an address names a port, valid or not. */
    public static boolean hasPort(String text) {
        return portSeparator(text) >= 0;
    }

    private static int portSeparator(String text) {
        int colon = text.lastIndexOf(':');
        boolean separates =
                colon >= 0 && (text.indexOf(':') == colon || (text.startsWith("[") && text.charAt(colon - 1) == ']'));
        return separates ? colon : -1;
    }

    private static int parsePort(String address, String text) {
        int port;
        try {
            port = Integer.parseInt(text);
        } catch (NumberFormatException _) {
            port = -1;
        }
        if (port < 0 || port > PORT_MAX) {
            throw new IllegalArgumentException("invalid port \"" + text + "\" in \"" + address
                    + "\": expected HOST:PORT, with a port up to " + PORT_MAX);
        }
        return port;
    }

    /** Looks the host up; the result is unresolved if that fails. */
    public InetSocketAddress resolve() {
        return new InetSocketAddress(host, port);
    }

    /** Returns {@code HOST:PORT}, with an IPv6 address in brackets. */
    @Override
    public String toString() {
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }
}
