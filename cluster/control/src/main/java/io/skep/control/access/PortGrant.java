package io.skep.control.access;

import io.skep.wire.PortConfig;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The value of {@code --allow port:}, which is {@code PORT[-PORT][/PROTOCOL]}.
 *
 * @param protocol null for all protocols
 */
record PortGrant(int first, int last, @Nullable String protocol) {
    static final String EXPECTED = "expected a port from 1 to 65535 or a range, optionally with tcp, udp or sctp,"
            + " such as port:80, port:53/udp or port:80-90";

    private static final int PORT_MAX = 65_535;
    private static final Pattern SYNTAX =
            Pattern.compile("([1-9][0-9]{0,4})(?:-([1-9][0-9]{0,4}))?(?:/((?i)tcp|udp|sctp))?");

    /** Returns null for an invalid value, which earlier versions may have stored. */
    static @Nullable PortGrant parse(String value) {
        Matcher parts = SYNTAX.matcher(value);
        if (!parts.matches()) {
            return null;
        }
        int first = Integer.parseInt(parts.group(1));
        int last = parts.group(2) == null ? first : Integer.parseInt(parts.group(2));
        return first <= last && last <= PORT_MAX ? new PortGrant(first, last, parts.group(3)) : null;
    }

    static boolean allows(CallerPermissions rights, PortConfig port) {
        return rights.isAdministrator()
                || rights.granted("port").map(PortGrant::parse).anyMatch(grant -> grant != null && grant.covers(port));
    }

    private boolean covers(PortConfig port) {
        return first <= port.getPublishedPort()
                && port.getPublishedPort() <= last
                && (protocol == null
                        || protocol.equalsIgnoreCase(port.getProtocol().name()));
    }
}
