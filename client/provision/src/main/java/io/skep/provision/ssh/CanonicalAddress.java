package io.skep.provision.ssh;

import io.skep.common.network.Subnet;

/** The RFC 5952 form of IPv6 addresses, for comparing those that users, daemons and certificates write differently. */
public final class CanonicalAddress {
    private CanonicalAddress() {}

    /** Normalizes {@code ADDRESS} or {@code [ADDRESS]:PORT}, without a zone. Any other text is returned unchanged. */
    public static String of(String text) {
        int bracket = text.indexOf("]:");
        if (text.startsWith("[") && bracket > 0) {
            return "[" + ofHost(text.substring(1, bracket)) + text.substring(bracket);
        }
        return ofHost(text);
    }

    private static String ofHost(String host) {
        try {
            return host.contains(":") ? Subnet.text(Subnet.address(host.replaceFirst("%.*", ""))) : host;
        } catch (IllegalArgumentException _) {
            return host;
        }
    }
}
