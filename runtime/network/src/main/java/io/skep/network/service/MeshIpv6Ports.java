package io.skep.network.service;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Nftables;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.service.NatConnections.Filter;
import io.skep.network.service.ServiceNetwork.Location;
import io.skep.network.service.ServiceNetwork.Port;
import io.skep.network.service.ServiceNetwork.Task;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Leads the IPv6 clients of the mesh's ports straight to this node's tasks that have a {@linkplain Location.Local#ipv6
 * routed IPv6 address}, so that these see the client's address. Other ports are left to their {@link PortRelay}.
 *
 * <p>Not thread-safe.
 */
final class MeshIpv6Ports {
    private static final String TABLE = "inet skep_mesh_ipv6";

    private record Target(InetAddress address, int port, boolean enabled) {}

    private final NetworkNamespace host;

    /** The rules in the kernel; null if they are unknown. */
    private @Nullable String applied;

    private Set<InetAddress> reached = Set.of();

    MeshIpv6Ports(NetworkNamespace host) {
        this.host = host;
    }

    /**
     * Brings the rules up to date.
     *
     * @param services the tasks of each service, by their ports
     * @param bound whether the mesh has a port's IPv6 socket on this host
     */
    void apply(List<Map<List<Port>, List<Task>>> services, Predicate<HostPort> bound) throws IOException {
        Map<HostPort, List<Target>> targets = new HashMap<>();
        Set<HostPort> served = new HashSet<>();
        Set<InetAddress> addresses = new HashSet<>();
        services.forEach(service -> service.forEach((ports, tasks) -> {
            for (Port port : ports) {
                for (Task task : tasks) {
                    if (task.enabled()) {
                        served.add(HostPort.of(port));
                    }
                    if (task.location() instanceof Location.Local here && here.ipv6() != null) {
                        addresses.add(here.ipv6());
                        targets.computeIfAbsent(HostPort.of(port), _ -> new ArrayList<>())
                                .add(new Target(here.ipv6(), port.target(), task.enabled()));
                    }
                }
            }
        }));
        StringBuilder rules = new StringBuilder();
        targets.entrySet().stream()
                .filter(each -> bound.test(each.getKey()))
                .sorted(Comparator.comparing(each -> each.getKey().toString()))
                .forEach(each -> rules.append(rules(
                        each.getKey(),
                        // The last task keeps its rule while it drains, or the relay would reach it for a moment.
                        each.getValue().stream()
                                .filter(target -> target.enabled() || !served.contains(each.getKey()))
                                .toList())));
        write(rules.toString());
        List<Filter> gone = reached.stream()
                .filter(address -> !addresses.contains(address))
                .map(address -> new Filter(null, address))
                .toList();
        reached = addresses;
        NatConnections.delete(host, gone);
    }

    private static String rules(HostPort port, List<Target> targets) {
        InetAddress address = port.address();
        StringBuilder rules = new StringBuilder();
        for (int i = 0; i < targets.size(); i++) {
            int left = targets.size() - i;
            rules.append("  %s %s dport %s %sdnat ip6 to [%s]:%s\n"
                    .formatted(
                            address == null || address.isAnyLocalAddress()
                                    ? "meta nfproto ipv6"
                                    : "ip6 daddr " + Subnet.text(address),
                            port.protocol(),
                            port.number(),
                            left == 1 ? "" : "numgen inc mod " + left + " 0 ",
                            Subnet.text(targets.get(i).address()),
                            targets.get(i).port()));
        }
        return rules.toString();
    }

    private void write(String rules) throws IOException {
        if (!rules.equals(applied)) {
            invalidate();
            Nftables.run(host, commands(rules));
            applied = rules;
        }
    }

    /** A link-local client cannot be forwarded. The priority is that of the mesh's other DNAT rules. */
    private static String commands(String rules) {
        return Nftables.deletion(TABLE) + (rules.isEmpty() ? "" : """
                table %s {
                 chain prerouting {
                  type nat hook prerouting priority -101; policy accept;
                  ip6 saddr != fe80::/10 fib daddr type local jump published
                 }
                 chain published {
                %s }
                }
                """.formatted(TABLE, rules));
    }

    void compare(NftablesComparison comparison, String where) throws IOException {
        String rules = applied;
        if (rules != null && !rules.isEmpty()) {
            comparison.compare(where, host, TABLE, draft -> Nftables.run(draft, commands(rules)));
        }
    }

    /** Makes the next {@link #apply} rewrite the table. */
    void invalidate() {
        applied = null;
    }

    void remove() throws IOException {
        apply(List.of(), _ -> false);
    }
}
