package io.skep.network.service;

import io.skep.network.kernel.Conntrack;
import io.skep.network.kernel.Firewall;
import io.skep.network.kernel.NetworkInventory;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.InetAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the conntrack entries of UDP flows to ports of this host. The kernel applies NAT rules to the first packet of
 * a flow only, so a client that keeps sending from one socket would never follow a change of the rules.
 */
public final class UdpFlows {
    private static final Logger LOG = LoggerFactory.getLogger(UdpFlows.class);

    private UdpFlows() {}

    /** Lets flows follow a change of a container's published ports, after the rules have changed. */
    public static void deleteForChangedPorts(
            NetworkNamespace host, List<Firewall.PortMapping> before, List<Firewall.PortMapping> after) {
        Set<Integer> changed = Stream.concat(before.stream(), after.stream())
                .filter(port -> port.protocol().equals("udp") && before.contains(port) != after.contains(port))
                .map(Firewall.PortMapping::port)
                .collect(Collectors.toSet());
        delete(host, changed, false);
    }

    /** Lets flows that began while these ports had no NAT rule use the new one. */
    public static void deleteUntranslated(NetworkNamespace host, Set<Integer> ports) {
        delete(host, ports, true);
    }

    private static void delete(NetworkNamespace host, Set<Integer> ports, boolean untranslatedOnly) {
        if (ports.isEmpty()) {
            return;
        }
        try {
            Set<InetAddress> local = new HashSet<>();
            NetworkInventory.of(host)
                    .addresses()
                    .values()
                    .forEach(all -> all.forEach(each -> local.add(each.address())));
            Conntrack.delete(
                    host,
                    flow -> flow.protocol().equals("udp")
                            && ports.contains(flow.port())
                            && !(untranslatedOnly && flow.hasDestinationNat())
                            && (flow.destination().isLoopbackAddress() || local.contains(flow.destination())));
        } catch (IOException e) {
            LOG.warn("failed to delete conntrack entries for UDP ports {}: {}", ports, e.getMessage());
        }
    }
}
