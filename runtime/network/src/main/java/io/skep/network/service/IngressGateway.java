package io.skep.network.service;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkInventory;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Nftables;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.kernel.VxlanLinks;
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
final class IngressGateway {
    static final String LINK = "skep-stock";

    private static final String MARK = "skep mesh";
    private static final int BEHIND = 251;
    private static final Subnet HOST_END = Subnet.parse("251.255.255.253/30");
    private static final Subnet BALANCER_END = Subnet.parse("251.255.255.254/30");

    /** The address of the namespace, as the host reaches it. */
    static final InetAddress BALANCER = BALANCER_END.address();

    private static final int ALIASES = 253;
    private static final String WHERE = "ingress gateway";
    private static final String SOURCE_CHECK = "ipv4/conf/" + LINK + "/rp_filter";
    private static final String TO_HOST = "eth1";
    private static final int MTU = 1450;
    private static final Bridges.VethPair VETH =
            new Bridges.VethPair(LINK, LINK + "0", TO_HOST, "02:5b:ff:ff:ff:fe", List.of(BALANCER_END), false, MTU);

    private final NetworkNamespace host;
    private final NetworkNamespace balancer;
    private final Bridges bridges;
    private final Subnet ingress;
    private final Subnet gateway;

    /** @param gateway subnet of the gateway bridge */
    IngressGateway(NetworkNamespace host, NetworkNamespace balancer, Subnet ingress, Subnet gateway) {
        this.ingress = ingress;
        this.gateway = gateway;
        this.host = host;
        this.balancer = balancer;
        this.bridges = new Bridges(host, MARK);
    }

    /** Returns the address at which this host reaches a task through the gateway. */
    static InetAddress meshAddress(InetAddress ingress) {
        return RoutingMesh.meshAddress(ingress, BEHIND);
    }

    private Subnet meshAddress() {
        return new Subnet(meshAddress(ingress.address()), ingress.length());
    }

    /** Returns the aliases of the containers in the gateway bridge's subnet. */
    static Subnet aliases(Subnet gateway) {
        return new Subnet(RoutingMesh.meshAddress(gateway.address(), ALIASES), gateway.length());
    }

    /** Creates or restores the interfaces, routes and rules. */
    void connect() throws IOException {
        bridges.ensure(LINK, List.of(HOST_END), MTU, true);
        bridges.deleteVeth(VETH.hostLink());
        bridges.addVeth(balancer, VETH);
        Bridges.setGateways(balancer, List.of(HOST_END.address()), TO_HOST);
        new Bridges(balancer, MARK).enableForwarding(false);
        host.run(() -> {
            Files.writeString(Path.of("/proc/sys/net", SOURCE_CHECK), RoutingMesh.LOOSE_SOURCE_CHECK);
            try (Netlink netlink = Netlink.open()) {
                VxlanLinks.addRoute(
                        netlink, meshAddress(), BALANCER, netlink.require(LINK).index());
            }
            return true;
        });
        write(balancer);
    }

    private void write(NetworkNamespace namespace) throws IOException {
        String rules = Nftables.deletion("ip skep_stock")
                + """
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
                """.formatted(TO_HOST, meshAddress(), ingress, TO_HOST, gateway, aliases(gateway));
        Nftables.run(namespace, rules);
    }

    /** Compares the kernel with the state that {@link #connect} creates. */
    void compare(NftablesComparison comparison) throws IOException {
        NetworkDiff differences = comparison.differences();
        NetworkInventory there = differences.inventory(host);
        if (there.compareLink(differences, WHERE, LINK, List.of(HOST_END), NetworkDiff.RESTART_ENGINE)) {
            int bridge = there.link(LINK).orElseThrow().index();
            if (there.link(VETH.hostLink())
                    .filter(link -> link.up() && link.master() == bridge)
                    .isEmpty()) {
                differences.add(
                        NetworkDiff.Kind.INTERFACE,
                        WHERE,
                        "interface " + VETH.hostLink() + " is missing, down or not attached to bridge " + LINK,
                        NetworkDiff.RESTART_ENGINE);
            }
            if (!there.routes(meshAddress(), BALANCER)) {
                differences.add(
                        NetworkDiff.Kind.ROUTE,
                        WHERE,
                        "route to " + meshAddress() + " is missing",
                        NetworkDiff.RESTART_ENGINE);
            }
            differences.compareSysctl(host, WHERE, SOURCE_CHECK, RoutingMesh.LOOSE_SOURCE_CHECK);
        }
        comparison.compare(WHERE, balancer, "ip skep_stock", this::write);
    }

    void disconnect() throws IOException {
        bridges.deleteOthers(Set.of());
    }
}
