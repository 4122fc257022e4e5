package io.skep.provision.host;

import java.util.List;
import java.util.stream.Collectors;

/**
 * A rule that allows inbound traffic.
 *
 * @param source a subnet, an address, or {@link #ANY}
 * @param port 0 for the protocol {@code esp}
 */
public record FirewallRule(String source, int port, String protocol) {
    public static final String ANY = "any";

    /** Formats rules for the firewall scripts, one per line. */
    static String lines(List<FirewallRule> rules) {
        return rules.stream()
                .map(rule -> rule.source() + " " + rule.port() + " " + rule.protocol())
                .collect(Collectors.joining("\n"));
    }
}
