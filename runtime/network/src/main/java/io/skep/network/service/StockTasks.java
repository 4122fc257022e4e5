package io.skep.network.service;

import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Differences;
import io.skep.network.kernel.FilterComparison;
import io.skep.network.kernel.Inventory;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Programs;
import io.skep.network.kernel.Subnet;
import io.skep.network.kernel.Tunnels;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/**
 * Routes ingress traffic from this host to tasks on Docker Engines, through a namespace on the ingress network that
 * masquerades it with this node's ingress address. These tasks reply through that network only to addresses on it, so
 * they do not see the client's address.
 *
 * <p>The same namespace is the detour for hairpin connections: from a container on the gateway bridge to a published
 * port of another one there. With br_netfilter the kernel bridges such packets after DNAT instead of routing them, and
 * the bridge's ports are isolated. So the host routes them to the namespace, which sends them back to an alias of their
 * destination; the host translates the alias and routes them into the bridge.
 */
final class StockTasks {
    static final String LINK = "skep-stock";

    private static final String MARK = "skep mesh";
    private static final int BEHIND = 251;
    private static final Subnet HERE = Subnet.parse("251.255.255.253/30");
    private static final Subnet INSIDE = Subnet.parse("251.255.255.254/30");

    /** The address of the namespace, as the host reaches it. */
    static final InetAddress BALANCER = INSIDE.address();

    private static final int ALIASES = 253;
    private static final String WHERE = "ingress gateway";
    private static final String SOURCE_CHECK = "ipv4/conf/" + LINK + "/rp_filter";
    private static final String TO_HOST = "eth1";
    private static final int MTU = 1450;
    private static final Bridges.Cable CABLE =
            new Bridges.Cable(LINK, LINK + "0", TO_HOST, "02:5b:ff:ff:ff:fe", List.of(INSIDE), false, MTU);

    private final NetworkNamespace host;
    private final NetworkNamespace balancer;
    private final Bridges bridges;
    private final Subnet ingress;
    private final Subnet gateway;

    /** @param gateway subnet of the gateway bridge */
    StockTasks(NetworkNamespace host, NetworkNamespace balancer, Subnet ingress, Subnet gateway) {
        this.ingress = ingress;
        this.gateway = gateway;
        this.host = host;
        this.balancer = balancer;
        this.bridges = new Bridges(host, MARK);
    }

    /** Returns the address that a task of the ingress network has for this host. */
    static InetAddress behind(InetAddress ingress) {
        return RoutingMesh.behind(ingress, BEHIND);
    }

    private Subnet behind() {
        return new Subnet(behind(ingress.address()), ingress.length());
    }

    /** Returns the aliases of the containers in the gateway bridge's subnet. */
    static Subnet aliases(Subnet gateway) {
        return new Subnet(RoutingMesh.behind(gateway.address(), ALIASES), gateway.length());
    }

    /** Creates or restores the interfaces, routes and rules. */
    void connect() throws IOException {
        bridges.make(LINK, List.of(HERE), MTU, true);
        bridges.unplug(CABLE.hostLink());
        bridges.plug(balancer, CABLE);
        Bridges.setGateways(balancer, List.of(HERE.address()), TO_HOST);
        new Bridges(balancer, MARK).forward(false);
        host.run(() -> {
            Files.writeString(Path.of("/proc/sys/net", SOURCE_CHECK), RoutingMesh.LOOSE_SOURCE_CHECK);
            try (Netlink netlink = Netlink.open()) {
                Tunnels.addRoute(
                        netlink, behind(), BALANCER, netlink.require(LINK).index());
            }
            return true;
        });
        write(balancer);
    }

    private void write(NetworkNamespace namespace) throws IOException {
        String rules = """
                table ip skep_stock
                delete table ip skep_stock
                table ip skep_stock {
                 chain prerouting {
                  type nat hook prerouting priority dstnat;
                  iifname "%s" dnat ip prefix to ip daddr map { %s : %s }
                  iifname "%s" dnat ip prefix to ip daddr map { %s : %s }
                 }
                 chain postrouting {
                  type nat hook postrouting priority srcnat;
                  ct status dnat masquerade
                 }
                 chain forward {
                  type filter hook forward priority filter; policy drop;
                  tcp flags syn tcp option maxseg size set rt mtu
                  ct status dnat accept
                 }
                 chain output {
                  type filter hook output priority filter;
                  icmp type redirect drop
                 }
                }
                """.formatted(TO_HOST, behind(), ingress, TO_HOST, gateway, aliases(gateway));
        var _ = Programs.run(namespace, rules, "nft", "-f", "-");
    }

    /** Compares the kernel with the state that {@link #connect} creates. */
    void compare(FilterComparison comparison) throws IOException {
        Differences differences = comparison.differences();
        Inventory there = differences.inventory(host);
        if (there.compareLink(differences, WHERE, LINK, List.of(HERE), Differences.RESTART_ENGINE)) {
            int bridge = there.link(LINK).orElseThrow().index();
            if (there.link(CABLE.hostLink())
                    .filter(link -> link.up() && link.master() == bridge)
                    .isEmpty()) {
                differences.add(
                        WHERE,
                        "interface " + CABLE.hostLink() + " is missing, down or not attached to bridge " + LINK,
                        Differences.RESTART_ENGINE);
            }
            if (!there.routes(behind(), BALANCER)) {
                differences.add(WHERE, "route to " + behind() + " is missing", Differences.RESTART_ENGINE);
            }
            differences.compareSysctl(host, WHERE, SOURCE_CHECK, RoutingMesh.LOOSE_SOURCE_CHECK);
        }
        comparison.compare(WHERE, balancer, "ip skep_stock", this::write);
    }

    void disconnect() throws IOException {
        bridges.deleteOthers(Set.of());
    }
}
