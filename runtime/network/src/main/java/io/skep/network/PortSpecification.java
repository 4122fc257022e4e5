package io.skep.network;

import io.skep.common.EngineException;
import java.util.Locale;
import java.util.Set;

/** A port or an inclusive range of ports, as in a container's port bindings. */
record PortSpecification(String protocol, int first, int last) {
    private static final int PORT_MAX = 65535;

    /** Parses container ports, such as 80/tcp or 8000-8010/udp. */
    static PortSpecification ofContainer(String text) {
        int slash = text.indexOf('/');
        String protocol = slash < 0 ? "tcp" : text.substring(slash + 1).toLowerCase(Locale.ROOT);
        if (!Set.of("tcp", "udp", "sctp").contains(protocol)) {
            throw EngineException.invalid("invalid port specification: \"" + text + "\": unknown protocol");
        }
        PortSpecification ports = parse(protocol, slash < 0 ? text : text.substring(0, slash), text);
        if (ports.first == 0) {
            throw EngineException.invalid("invalid port specification: \"" + text + "\"");
        }
        return ports;
    }

    /** Parses the host ports that these container ports may be published on; port 0 stands for any. */
    PortSpecification hostPorts(String text) {
        return text.isEmpty() ? new PortSpecification(protocol, 0, 0) : parse(protocol, text, text);
    }

    private static PortSpecification parse(String protocol, String text, String whole) {
        int dash = text.indexOf('-');
        try {
            int first = Integer.parseInt(dash < 0 ? text : text.substring(0, dash));
            int last = dash < 0 ? first : Integer.parseInt(text.substring(dash + 1));
            if (first < 0 || last < first || last > PORT_MAX) {
                throw EngineException.invalid("invalid port specification: \"" + whole + "\"");
            }
            return new PortSpecification(protocol, first, last);
        } catch (NumberFormatException e) {
            throw new EngineException(EngineException.Kind.INVALID, "invalid port specification: \"" + whole + "\"", e);
        }
    }
}
