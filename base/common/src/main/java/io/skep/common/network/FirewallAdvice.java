package io.skep.common.network;

import java.util.List;
import java.util.stream.Collectors;

/** The commands that open a host firewall, for ufw, firewalld and nftables: one line each. */
public final class FirewallAdvice {
    private static final String RELOAD = " && firewall-cmd --reload";

    private FirewallAdvice() {}

    /** A TCP or UDP port. */
    public record Port(int number, String protocol) {
        @Override
        public String toString() {
            return number + "/" + protocol;
        }
    }

    /** Returns the commands that allow inbound traffic to ports. */
    public static List<String> allowPorts(List<Port> ports) {
        return List.of(
                ports.stream().map(port -> "ufw allow " + port).collect(Collectors.joining(" && ")),
                ports.stream()
                        .map(port -> " --add-port=" + port)
                        .collect(Collectors.joining("", "firewall-cmd --permanent", RELOAD)),
                ports.stream()
                        .map(port -> port.protocol() + " . " + port.number())
                        .collect(Collectors.joining(
                                ", ", "nft insert rule inet filter input meta l4proto . th dport { ", " } accept")));
    }

    /** Returns the commands that allow forwarding from links. */
    public static List<String> allowForwarding(List<String> links) {
        return List.of(
                links.stream().map(link -> "ufw route allow in on " + link).collect(Collectors.joining(" && ")),
                links.stream()
                        .map(link -> " --add-interface=" + link)
                        .collect(Collectors.joining("", "firewall-cmd --permanent --zone=trusted", RELOAD)),
                "nft insert rule inet filter forward iifname { " + String.join(", ", links) + " } accept");
    }
}
