package io.skep.network;

import io.skep.common.NodeCondition;
import io.skep.common.network.Subnet;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkInventory;
import io.skep.network.kernel.PolicyRouting;
import io.skep.network.kernel.PolicyRouting.TableRoute;
import io.skep.network.service.KernelServiceNetwork;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the rules and routes of other programs that take traffic away from containers or their clients. They are named
 * instead of overridden, because an owner may rely on nothing bypassing a VPN.
 */
final class RouteDiversions {
    /** Stands for any client on the internet (RFC 5737). */
    private static final InetAddress REMOTE_CLIENT = Subnet.address("203.0.113.77");

    private static final Set<String> TUNNELS = Set.of("wireguard", "tun", "ovpn", "ovpn-dco", "xfrm", "vti");

    /** The mark and the table that the suggested fix uses. */
    private static final int BYPASS = 5171;

    private static final int SUBNETS_NAMED_MAX = 8;

    private final PolicyRouting routing;
    private final List<TableRoute> main;
    private final Map<Integer, Netlink.Link> links = new HashMap<>();

    private RouteDiversions(PolicyRouting routing, NetworkInventory host) throws IOException {
        this.routing = routing;
        this.main = routing.mainRoutes();
        host.links().forEach(link -> links.put(link.index(), link));
    }

    static List<NodeCondition> find(Networks networks, NetworkDiff differences) throws IOException {
        List<LocalNetwork> bridges = networks.store().all().stream()
                .filter(each -> each.isBridge() && each.provisioned())
                .toList();
        if (bridges.isEmpty()) {
            return List.of();
        }
        Set<String> own = new HashSet<>(KernelServiceNetwork.LINKS);
        bridges.stream().filter(each -> !each.members().isEmpty()).forEach(each -> own.add(each.link()));
        try (PolicyRouting routing = new PolicyRouting(networks.host())) {
            RouteDiversions check = new RouteDiversions(routing, differences.inventory(networks.host()));
            return Stream.concat(check.ofSubnets(own).stream(), check.ofReplies().stream())
                    .toList();
        }
    }

    /** Returns the default routes through a router, the preferred one first. */
    private List<TableRoute> uplinks() {
        return main.stream()
                .filter(route -> {
                    Netlink.Link link = links.get(route.link());
                    return route.destination().length() == 0
                            && route.gateway() != null
                            && link != null
                            && !TUNNELS.contains(link.kind());
                })
                .toList();
    }

    /** Checks the subnets of Skep's links, and the LAN. */
    private Optional<NodeCondition> ofSubnets(Set<String> ownLinks) throws IOException {
        List<TableRoute> uplinks = uplinks();
        Map<TableRoute, List<Subnet>> diverted = new LinkedHashMap<>();
        for (TableRoute wanted : main) {
            Subnet subnet = wanted.destination();
            boolean own = ownLinks.contains(linkName(wanted));
            InetAddress sample = own ? subnet.at(Math.min(2, subnet.offsetCount() - 1)) : router(wanted, uplinks);
            TableRoute taken = sample == null ? null : routing.lookUp(sample, 0).orElse(null);
            if (taken == null || taken.link() == wanted.link() || ownLinks.contains(linkName(taken))) {
                continue;
            }
            // In the main table, a wider route wins only if the link has just been deleted.
            if (taken.table() != PolicyRouting.MAIN_TABLE || (own && subnet.contains(taken.destination()))) {
                diverted.computeIfAbsent(taken, _ -> new ArrayList<>()).add(subnet);
            }
        }
        if (diverted.isEmpty()) {
            return Optional.empty();
        }
        Map.Entry<TableRoute, List<Subnet>> first =
                diverted.entrySet().iterator().next();
        List<String> subnets = first.getValue().stream()
                .limit(SUBNETS_NAMED_MAX)
                .map(Subnet::toString)
                .toList();
        return Optional.of(new NodeCondition(
                NodeCondition.Type.ROUTING,
                "subnets",
                describe(first.getKey()) + " takes the traffic for the local subnets " + String.join(", ", subnets)
                        + ", so published ports do not respond",
                first.getKey().table() == PolicyRouting.MAIN_TABLE
                        ? "remove that route, or move Skep's networks with default-address-pools in daemon.json"
                        : "exclude these subnets in the VPN or other program that added the rule, or run after its start:"
                                + subnets.stream()
                                        .map(subnet -> "\nip rule add to " + subnet + " lookup main")
                                        .collect(Collectors.joining())));
    }

    /** Returns the router in a directly attached subnet, or null. */
    private static @Nullable InetAddress router(TableRoute route, List<TableRoute> uplinks) {
        for (TableRoute uplink : uplinks) {
            InetAddress gateway = uplink.gateway();
            if (gateway != null
                    && route.gateway() == null
                    && uplink.link() == route.link()
                    && route.destination().contains(gateway)) {
                return gateway;
            }
        }
        return null;
    }

    /** Checks that the replies to clients behind the router go back to a router. */
    private Optional<NodeCondition> ofReplies() throws IOException {
        List<TableRoute> uplinks = uplinks();
        if (uplinks.isEmpty()) {
            return Optional.empty();
        }
        TableRoute uplink = uplinks.getFirst();
        TableRoute taken = routing.lookUp(REMOTE_CLIENT, BYPASS)
                .filter(route -> route.link() != 0
                        && route.destination().length() < Byte.SIZE
                        && uplinks.stream().noneMatch(each -> each.link() == route.link()))
                .orElse(null);
        if (taken == null) {
            return Optional.empty();
        }
        return Optional.of(new NodeCondition(
                NodeCondition.Type.ROUTING,
                "replies",
                describe(taken) + " takes the replies to clients outside the LAN away from " + linkName(uplink)
                        + ", so published ports and the HTTPS proxy do not respond to them",
                bypass(uplink)));
    }

    private String bypass(TableRoute uplink) {
        return """
                if this node has such clients, let the replies bypass the VPN; run after each start of the VPN:
                ip route replace default via %1$s dev %2$s onlink table %3$d
                ip rule add fwmark %3$d lookup %3$d
                ip rule add fwmark %3$d lookup main suppress_prefixlength 7
                nft add table ip vpn_bypass
                nft 'add chain ip vpn_bypass in { type filter hook prerouting priority -140; }'
                nft 'add chain ip vpn_bypass out { type route hook output priority -140; }'
                nft add rule ip vpn_bypass in iifname %2$s ct state new ct mark set %3$d
                nft add rule ip vpn_bypass in ct direction reply ct mark %3$d meta mark set %3$d
                nft add rule ip vpn_bypass out ct direction reply ct mark %3$d meta mark set %3$d
                sysctl -w net/ipv4/conf/%2$s/rp_filter=2""".formatted(Subnet.text(Objects.requireNonNull(uplink.gateway())), linkName(uplink), BYPASS);
    }

    private String describe(TableRoute route) throws IOException {
        String text = (route.destination().length() == 0
                        ? "default"
                        : route.destination().toString())
                + (route.link() == 0 ? "" : " dev " + linkName(route));
        return routing.rules().stream()
                .filter(rule -> rule.table() == route.table() && rule.table() != PolicyRouting.MAIN_TABLE)
                .findFirst()
                .map(rule -> "ip rule " + rule.priority() + " (table " + Integer.toUnsignedString(rule.table()) + ": "
                        + text + ")")
                .orElse("the route " + text);
    }

    private String linkName(TableRoute route) {
        Netlink.Link link = links.get(route.link());
        return link == null ? "if" + route.link() : link.name();
    }
}
