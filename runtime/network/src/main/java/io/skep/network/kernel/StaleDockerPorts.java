package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds the DNAT rules of Docker's published ports that a saved ruleset has brought back, as netfilter-persistent does
 * at each boot. Docker flushes them when it starts. Without it they would take a port from its container, or open one
 * of whichever container has that address now.
 */
final class StaleDockerPorts {
    private static final List<String> CHAINS = List.of("DOCKER", "DOCKER-INGRESS");
    private static final Pattern DNAT =
            Pattern.compile(".*-j DNAT --to-destination (?:([\\d.]+)|\\[([\\da-f:]+)]):\\d+");

    private StaleDockerPorts() {}

    /**
     * Returns the commands that delete them. A rule that leads to a bridge of a Docker Engine on this host stays.
     *
     * @param ownLinks the interfaces of this engine
     */
    static List<String> deletions(NetworkNamespace host, IptablesTable nat, List<String> ownLinks) throws IOException {
        List<Subnet> foreign = host.run(() -> foreignSubnets(ownLinks));
        List<String> commands = new ArrayList<>();
        for (String chain : CHAINS) {
            for (String rule : nat.rules(chain)) {
                Matcher dnat = DNAT.matcher(rule);
                if (dnat.matches()) {
                    String target = dnat.group(1) == null ? dnat.group(2) : dnat.group(1);
                    if (foreign.stream().noneMatch(subnet -> subnet.contains(Subnet.address(target)))) {
                        commands.add("-D " + chain + " " + rule);
                    }
                }
            }
        }
        return commands;
    }

    private static List<Subnet> foreignSubnets(List<String> ownLinks) throws IOException {
        List<Subnet> subnets = new ArrayList<>();
        try (Netlink netlink = Netlink.open()) {
            for (Netlink.Link link : netlink.links()) {
                if (link.kind().equals("bridge") && !ownLinks.contains(link.name())) {
                    subnets.addAll(netlink.addresses(link.index()));
                }
            }
        }
        return subnets;
    }
}
