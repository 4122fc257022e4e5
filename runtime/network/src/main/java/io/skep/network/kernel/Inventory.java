package io.skep.network.kernel;

import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The links of a network namespace with their addresses, and its routes, as the kernel tells them at one time.
 *
 * @param addresses by the index of the link
 */
public record Inventory(List<Netlink.Link> links, Map<Integer, List<Subnet>> addresses, List<Netlink.Route> routes) {
    public Inventory {
        links = List.copyOf(links);
        addresses = Map.copyOf(addresses);
        routes = List.copyOf(routes);
    }

    public static Inventory of(NetworkNamespace namespace) throws IOException {
        return namespace.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                return new Inventory(netlink.links(), netlink.addresses(), netlink.routes());
            }
        });
    }

    public Optional<Netlink.Link> link(String name) {
        return links.stream().filter(each -> each.name().equals(name)).findFirst();
    }

    private int index(String name) {
        return link(name).map(Netlink.Link::index).orElse(0);
    }

    /** Names what a link lacks of being there, up and having these addresses; returns whether it is there. */
    private boolean compareAddresses(
            Differences differences, String where, String name, List<Subnet> wanted, String wayOut) {
        Optional<Netlink.Link> link = link(name);
        if (link.isEmpty()) {
            differences.add(where, "the link " + name + " is missing", wayOut);
            return false;
        }
        if (!link.get().up()) {
            differences.add(where, "the link " + name + " is down", wayOut);
        }
        List<Subnet> there = addresses.getOrDefault(link.get().index(), List.of());
        for (Subnet address : wanted) {
            if (!there.contains(address)) {
                differences.add(where, "the link " + name + " has not the address " + address, wayOut);
            }
        }
        return true;
    }

    /** Reports a link that is missing, down or without its addresses, or whose subnets are not routed to it. */
    public boolean compareLink(Differences differences, String where, String name, List<Subnet> wanted, String wayOut) {
        if (!compareAddresses(differences, where, name, wanted, wayOut)) {
            return false;
        }
        Netlink.Link link = link(name).orElseThrow();
        for (Subnet address : wanted) {
            if (link.up()
                    && addresses.getOrDefault(link.index(), List.of()).contains(address)
                    && !Netlink.hasPrefixRoute(routes, link.index(), address)) {
                differences.add(where, "the route to " + address.network() + " via " + name + " is missing", wayOut);
            }
        }
        return true;
    }

    /** Reports a link that is not an active port of a bridge; returns whether it exists. */
    public boolean comparePort(Differences differences, String where, String name, String bridge, String wayOut) {
        if (!compareAddresses(differences, where, name, List.of(), wayOut)) {
            return false;
        }
        int master = link(name).orElseThrow().master();
        if (master == 0 || master != index(bridge)) {
            differences.add(where, "the link " + name + " is not attached to the bridge " + bridge, wayOut);
        }
        return true;
    }

    /** Compares the container's end of a veth pair; this is the container's inventory. */
    public void compareContainerEnd(Differences differences, String where, Bridges.Cable cable) {
        if (!compareLink(differences, where, cable.link(), cable.addresses(), Differences.RESTART_CONTAINER)) {
            return;
        }
        String hardware = link(cable.link()).map(Netlink.Link::hardware).orElse("");
        if (!hardware.equals(cable.hardware())) {
            differences.add(
                    where,
                    "the link " + cable.link() + " has the hardware address " + hardware + " rather than "
                            + cable.hardware(),
                    Differences.RESTART_CONTAINER);
        }
    }

    /** Whether packets for a destination are sent by a gateway. */
    public boolean routes(Subnet destination, InetAddress gateway) {
        return routes.stream()
                .anyMatch(each ->
                        gateway.equals(each.gateway()) && each.destination().equals(destination.network()));
    }
}
