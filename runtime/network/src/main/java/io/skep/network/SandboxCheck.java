package io.skep.network;

import io.skep.common.network.Subnet;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.dns.EmbeddedDnsServer;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkInventory;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.ReplyRoutes;
import io.skep.network.kernel.SubInterfaces;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;

/**
 * Compares the inside of one container's network namespace with its endpoints. {@link NetworkCheck} reports the
 * differences of every container, and {@link SandboxObserver} repairs those of tasks.
 */
final class SandboxCheck {
    private final Networks networks;
    private final LiveSandbox live;
    private final NetworkNamespace namespace;
    private final NetworkDiff differences;
    private final String container;

    SandboxCheck(Networks networks, LiveSandbox live, NetworkDiff differences) {
        this.networks = networks;
        this.live = live;
        this.namespace = live.requireNamespace();
        this.differences = differences;
        this.container = differences.container(live.containerId());
    }

    /** Compares the interfaces, addresses and routes. */
    void compareLinks() throws IOException {
        differences.reconcile(
                "loopback of " + container,
                () -> inventory().compareLink(differences, container, "lo", List.of(), NetworkDiff.RESTART_CONTAINER),
                () -> Bridges.setUpLoopback(namespace));
        for (SandboxEndpoint endpoint : live.endpoints()) {
            compare(networks.store().require(endpoint.getNetworkId()), endpoint);
        }
        differences.reconcile("default route of " + container, this::compareDefaultRoutes, live::setDefaultRoutes);
        differences.reconcile("proxy route of " + container, this::compareProxyRoute, live::setProxyRoute);
    }

    private NetworkInventory inventory() throws IOException {
        return differences.inventory(namespace);
    }

    private void compare(LocalNetwork network, SandboxEndpoint endpoint) throws IOException {
        String where = container + " in network " + endpoint.getNetworkName();
        if (network.isOverlay()) {
            // Otherwise the overlay's own comparison includes it.
            if (differences.isRepairing()) {
                networks.cluster()
                        .compareInside(
                                differences,
                                network.id(),
                                endpoint.getSettings().getEndpointId());
            }
        } else if (network.isBridge()) {
            networks.bridges()
                    .reconcileContainerEnd(differences, where, namespace, BridgeDriver.vethPair(network, endpoint));
        } else if (network.usesSubInterfaces()) {
            differences.reconcile(
                    "interface of " + where,
                    () -> inventory()
                            .compareLink(
                                    differences,
                                    where,
                                    endpoint.getLink(),
                                    NetworkDriver.addresses(endpoint.getSettings()),
                                    NetworkDiff.RESTART_CONTAINER),
                    () -> {
                        SubInterfaces.delete(namespace, endpoint.getLink());
                        new SubInterfaceDriver(networks).join(network, endpoint, live.containerId(), namespace);
                    });
        }
    }

    private void compareDefaultRoutes() throws IOException {
        NetworkInventory inventory = inventory();
        for (InetAddress gateway : live.gateways()) {
            Subnet all = Subnet.parse(gateway.getAddress().length == 4 ? "0.0.0.0/0" : "::/0");
            // Restoring a route that somebody has replaced would send traffic past a VPN.
            boolean replaced = differences.isRepairing()
                    && inventory.routes().stream()
                            .anyMatch(route -> route.destination().equals(all));
            if (!replaced && !inventory.routes(all, gateway)) {
                differences.add(
                        NetworkDiff.Kind.ROUTE,
                        container,
                        "default route via " + Subnet.text(gateway) + " is missing",
                        NetworkDiff.RESTART_CONTAINER);
            }
        }
    }

    private void compareProxyRoute() throws IOException {
        NetworkInventory inventory = inventory();
        live.replyEndpoint()
                .filter(bridge -> !ReplyRoutes.exist(
                        inventory, Subnet.address(bridge.getSettings().getGateway())))
                .ifPresent(_ -> differences.add(
                        NetworkDiff.Kind.ROUTE,
                        container,
                        "routes for replies to the routing mesh are missing",
                        NetworkDiff.RESTART_CONTAINER));
        live.proxyRoute()
                .filter(route -> !inventory.routes(route.destination(), route.gateway()))
                .ifPresent(route -> differences.add(
                        NetworkDiff.Kind.ROUTE,
                        container,
                        "route to the HTTPS proxy, " + route.destination() + ", is missing",
                        NetworkDiff.RESTART_CONTAINER));
    }

    /**
     * Reports only what no working setup has, for a container that configures its own network. It may have moved its
     * address to a bridge, or have got another one from the LAN's DHCP server.
     */
    void compareOwnSetup() throws IOException {
        NetworkInventory inventory = inventory();
        for (SandboxEndpoint endpoint : live.endpoints()) {
            String address = endpoint.getSettings().getIpAddress();
            boolean up =
                    inventory.link(endpoint.getLink()).map(Netlink.Link::up).orElse(false);
            if (endpoint.getHostLink().isEmpty()) {
                if (!endpoint.getLink().isEmpty() && !up) {
                    report("interface " + endpoint.getLink() + " is missing or down", endpoint);
                }
            } else if (!address.isEmpty() && !inventory.isUp(Subnet.address(address))) {
                report("no interface that is up has the address " + address, endpoint);
            }
        }
    }

    private void report(String problem, SandboxEndpoint endpoint) {
        differences.add(
                NetworkDiff.Kind.INTERFACE,
                container,
                problem + " (network " + endpoint.getNetworkName() + ")",
                NetworkDiff.RESTART_CONTAINER);
    }

    /** Restores the rules of the load balancer and of the embedded DNS server, if some were deleted. */
    void reconcileRules() throws IOException {
        if (live.endpoints().stream().anyMatch(each -> networks.store().isOverlay(each.getNetworkId()))) {
            networks.cluster().reconcileRules(differences, live.containerId());
        }
        EmbeddedDnsServer server = live.dnsServer();
        if (server != null) {
            server.reconcileRules(differences, container);
        }
    }
}
