package io.skep.provision.host;

/**
 * A rule that allows inbound traffic.
 *
 * @param source a subnet, an address, or {@link #ANY}
 * @param port 0 for the protocol {@code esp}
 */
public record FirewallRule(String source, int port, String protocol) {
    public static final String ANY = "any";
}
