package io.skep.common.network;

import java.net.InetAddress;
import java.util.List;
import java.util.regex.Pattern;

/** The syntax of a floating address, in the API and in {@code cluster.yaml}. */
public final class FloatingAddressSyntax {
    private static final String OCTET = "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])";
    private static final Pattern DOTTED = Pattern.compile(OCTET + "(\\." + OCTET + "){3}");
    private static final List<Subnet> RESERVED = List.of(
            Subnet.parse("0.0.0.0/8"),
            Subnet.parse("127.0.0.0/8"),
            Subnet.parse("169.254.0.0/16"),
            Subnet.parse("224.0.0.0/3"));

    private FloatingAddressSyntax() {}

    /**
     * Parses an address. Only the canonical form is valid, so addresses can be compared as text.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public static InetAddress parse(String text) {
        if (DOTTED.matcher(text).matches()) {
            InetAddress address = Subnet.address(text);
            if (RESERVED.stream().noneMatch(subnet -> subnet.contains(address))) {
                return address;
            }
        }
        throw new IllegalArgumentException("invalid floating address \"" + text
                + "\": expected an IPv4 address of the LAN without a prefix length, such as 192.168.1.250");
    }
}
