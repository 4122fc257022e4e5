package io.skep.builder.plan;

import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.IntStream;

/** Parses EXPOSE arguments: {@code 80}, {@code 53/udp}, {@code 7000-7002}, {@code 8080:80}. */
final class ExposedPorts {
    private static final int PORT_MAX = 65_535;

    private ExposedPorts() {}

    /**
     * Returns the ports as {@code PORT/PROTOCOL}.
     *
     * @throws IllegalArgumentException with Docker's error message
     */
    static List<String> parse(String text) {
        int slash = text.indexOf('/');
        String protocol = slash < 0 ? "tcp" : text.substring(slash + 1).toLowerCase(Locale.ROOT);
        if (!Set.of("tcp", "udp", "sctp").contains(protocol)) {
            throw new IllegalArgumentException("invalid proto: " + protocol);
        }
        String range = slash < 0 ? text : text.substring(0, slash);
        // An image ignores the host address and port.
        String ports = range.substring(range.lastIndexOf(':') + 1);
        if (ports.isEmpty()) {
            throw new IllegalArgumentException("no port specified: " + text + "<empty>");
        }
        String[] ends = ports.split("-", 2);
        int first = port(ends[0], ports);
        int last = port(ends[ends.length - 1], ports);
        if (last < first) {
            throw new IllegalArgumentException("invalid containerPort: " + ports);
        }
        return IntStream.rangeClosed(first, last)
                .mapToObj(port -> port + "/" + protocol)
                .toList();
    }

    private static int port(String text, String whole) {
        try {
            int port = Integer.parseInt(text);
            if (port >= 0 && port <= PORT_MAX) {
                return port;
            }
        } catch (NumberFormatException e) {
            // Reported below.
        }
        throw new IllegalArgumentException("invalid containerPort: " + whole);
    }
}
