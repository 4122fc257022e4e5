package io.skep.load;

import java.net.InetSocketAddress;

/** Parses a manager address, {@code HOST[:PORT]}. The default port is 2377. */
final class ManagerAddressParser {
    private static final int PORT_DEFAULT = 2377;

    private ManagerAddressParser() {}

    static InetSocketAddress parse(String text) {
        int colon = text.lastIndexOf(':');
        boolean hasPort =
                colon >= 0 && (text.indexOf(':') == colon || (text.startsWith("[") && text.charAt(colon - 1) == ']'));
        String host = hasPort ? text.substring(0, colon) : text;
        if (host.startsWith("[") && host.endsWith("]")) {
            host = host.substring(1, host.length() - 1);
        }
        if (host.isEmpty()) {
            throw new IllegalArgumentException("invalid address \"" + text + "\": expected HOST or HOST:PORT");
        }
        int port = PORT_DEFAULT;
        if (hasPort) {
            try {
                port = Integer.parseInt(text.substring(colon + 1));
            } catch (NumberFormatException e) {
                throw new IllegalArgumentException(
                        "invalid port \"" + text.substring(colon + 1) + "\" in \"" + text + "\": expected HOST:PORT",
                        e);
            }
            if (port < 1 || port > 65535) {
                throw new IllegalArgumentException("invalid port in \"" + text + "\": expected 1 to 65535");
            }
        }
        InetSocketAddress address = new InetSocketAddress(host, port);
        if (address.isUnresolved()) {
            throw new IllegalArgumentException("failed to resolve host \"" + host + "\"");
        }
        return address;
    }
}
