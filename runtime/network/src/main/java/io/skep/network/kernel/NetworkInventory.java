package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A snapshot of the interfaces, addresses and routes of a network namespace.
 *
 * @param addresses by interface index
 */
public record NetworkInventory(
        List<Netlink.Link> links, Map<Integer, List<Subnet>> addresses, List<Netlink.Route> routes) {
    public NetworkInventory {
        links = List.copyOf(links);
        addresses = Map.copyOf(addresses);
        routes = List.copyOf(routes);
    }

    public static NetworkInventory of(NetworkNamespace namespace) throws IOException {
        return namespace.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                return new NetworkInventory(netlink.links(), netlink.addresses(), netlink.routes());
            }
        });
    }

    public Optional<Netlink.Link> link(String name) {
        return links.stream().filter(each -> each.name().equals(name)).findFirst();
    }

    /** Whether an interface that is up has an address. */
    public boolean isUp(InetAddress address) {
        return links.stream()
                .filter(Netlink.Link::up)
                .flatMap(link -> addresses.getOrDefault(link.index(), List.of()).stream())
                .anyMatch(each -> each.address().equals(address));
    }

    private int index(String name) {
        return link(name).map(Netlink.Link::index).orElse(0);
    }

    /** Reports an interface that is missing, down or without these addresses; returns whether it exists. */
    private boolean compareAddresses(
            NetworkDiff differences, String where, String name, List<Subnet> wanted, String fix) {
        Optional<Netlink.Link> link = link(name);
        if (link.isEmpty()) {
            differences.add(NetworkDiff.Kind.INTERFACE, where, "interface " + name + " is missing", fix);
            return false;
        }
        if (!link.get().up()) {
            differences.add(NetworkDiff.Kind.INTERFACE, where, "interface " + name + " is down", fix);
        }
        List<Subnet> actual = addresses.getOrDefault(link.get().index(), List.of());
        for (Subnet address : wanted) {
            if (!actual.contains(address)) {
                differences.add(
                        NetworkDiff.Kind.INTERFACE, where, "interface " + name + " is missing address " + address, fix);
            }
        }
        return true;
    }

    /** Reports a link that is missing, down or without its addresses, or whose subnets are not routed to it. */
    public boolean compareLink(NetworkDiff differences, String where, String name, List<Subnet> wanted, String fix) {
        if (!compareAddresses(differences, where, name, wanted, fix)) {
            return false;
        }
        Netlink.Link link = link(name).orElseThrow();
        for (Subnet address : wanted) {
            if (link.up()
                    && addresses.getOrDefault(link.index(), List.of()).contains(address)
                    && !Netlink.hasPrefixRoute(routes, link.index(), address)) {
                differences.add(
                        NetworkDiff.Kind.ROUTE,
                        where,
                        "route to " + address.network() + " via " + name + " is missing",
                        fix);
            }
        }
        return true;
    }

    /** Reports a link that is not an active port of a bridge; returns whether it exists. */
    public boolean comparePort(NetworkDiff differences, String where, String name, String bridge, String fix) {
        if (!compareAddresses(differences, where, name, List.of(), fix)) {
            return false;
        }
        int master = link(name).orElseThrow().master();
        if (master == 0 || master != index(bridge)) {
            differences.add(
                    NetworkDiff.Kind.INTERFACE,
                    where,
                    "interface " + name + " is not attached to bridge " + bridge,
                    fix);
        }
        return true;
    }

    /** Compares the container's end of a veth pair; this is the container's inventory. */
    void compareContainerEnd(NetworkDiff differences, String where, Bridges.VethPair veth) {
        if (!compareLink(differences, where, veth.link(), veth.addresses(), NetworkDiff.RESTART_CONTAINER)) {
            return;
        }
        String hardware = link(veth.link()).map(Netlink.Link::macAddress).orElse("");
        if (!hardware.equals(veth.macAddress())) {
            differences.add(
                    NetworkDiff.Kind.INTERFACE,
                    where,
                    "interface " + veth.link() + " has MAC address " + hardware + " instead of " + veth.macAddress(),
                    NetworkDiff.RESTART_CONTAINER);
        }
    }

    /** Whether there is a route to the destination via this gateway. */
    public boolean routes(Subnet destination, InetAddress gateway) {
        return routes.stream()
                .anyMatch(each ->
                        gateway.equals(each.gateway()) && each.destination().equals(destination.network()));
    }
}
