package io.skep.provision.host;

import io.skep.common.volume.ReplicaPorts;
import io.skep.provision.ssh.CanonicalAddress;
import java.util.List;
import java.util.stream.Collectors;

/**
 * A rule that allows inbound traffic.
 *
 * @param source a subnet, an address, or {@link #ANY}
 * @param ports one port, or a range such as {@code 7800-7899}; 0 for the protocols {@code esp} and {@code icmp}, which
 *     stands for echo requests
 */
public record FirewallRule(String source, String ports, String protocol) {
    public static final String ANY = "any";
    public static final String REPLICA_PORTS = ReplicaPorts.FIRST + "-" + ReplicaPorts.LAST;

    public FirewallRule(String source, int port, String protocol) {
        this(source, Integer.toString(port), protocol);
    }

    /** Parses {@code SOURCE PORTS PROTOCOL}. ufw writes a range with a colon. */
    static FirewallRule parse(String line) {
        return new FirewallRule(
                CanonicalAddress.of(FactLines.word(line, 0)),
                FactLines.word(line, 1).replace(':', '-'),
                FactLines.word(line, 2));
    }

    /** Formats rules for the firewall scripts, one per line. */
    static String lines(List<FirewallRule> rules) {
        return rules.stream()
                .map(rule -> rule.source() + " " + rule.ports() + " " + rule.protocol())
                .collect(Collectors.joining("\n"));
    }
}
