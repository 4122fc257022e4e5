package io.skep.config;

import io.skep.common.network.HostAndPort;
import java.net.URI;

/** Parses the TCP addresses in the configuration, whose hosts must be valid host names or IP addresses. */
final class TcpAddresses {
    private TcpAddresses() {}

    /**
     * Parses {@code HOST} or {@code HOST:PORT}, with an IPv6 address in brackets.
     *
     * @throws IllegalArgumentException if the text is anything else
     */
    static HostAndPort parse(String text, int defaultPort) {
        URI uri;
        try {
            uri = URI.create("tcp://" + text);
        } catch (IllegalArgumentException _) {
            throw new IllegalArgumentException("expected HOST:PORT, with an IPv6 address in brackets");
        }
        String host = uri.getHost();
        boolean more = !String.valueOf(uri.getRawPath()).isEmpty() || uri.getUserInfo() != null;
        if (host == null || more || uri.getPort() > 65535) {
            throw new IllegalArgumentException(
                    "expected HOST:PORT, with an IPv6 address in brackets and a port up to 65535");
        }
        return HostAndPort.parse(host, uri.getPort() < 0 ? defaultPort : uri.getPort());
    }
}
