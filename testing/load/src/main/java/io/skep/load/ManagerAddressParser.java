package io.skep.load;

import io.skep.common.network.HostAndPort;
import java.net.InetSocketAddress;

/** Parses a manager address, {@code HOST[:PORT]}. The default port is 2377. */
final class ManagerAddressParser {
    private static final int PORT_DEFAULT = 2377;

    private ManagerAddressParser() {}

    static InetSocketAddress parse(String text) {
        HostAndPort parsed = HostAndPort.parse(text, PORT_DEFAULT);
        if (parsed.host().isEmpty()) {
            throw new IllegalArgumentException("invalid address \"" + text + "\": expected HOST or HOST:PORT");
        }
        if (parsed.port() == 0) {
            throw new IllegalArgumentException("invalid port in \"" + text + "\": expected 1 to 65535");
        }
        InetSocketAddress address = parsed.resolve();
        if (address.isUnresolved()) {
            throw new IllegalArgumentException("failed to resolve host \"" + parsed.host() + "\"");
        }
        return address;
    }
}
