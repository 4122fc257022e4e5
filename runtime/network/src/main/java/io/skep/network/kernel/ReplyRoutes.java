package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;

/**
 * Makes a container reply through the link that a connection came in on, although its main routing table leads to the
 * client through another one. A policy rule selects a second table by the source address.
 */
public final class ReplyRoutes {
    private static final int TABLE = 170;
    private static final int PRIORITY = 5170;
    private static final int NEW_RULE = 32;
    private static final int RULE_SOURCE = 2;
    private static final int RULE_PRIORITY = 6;
    private static final int TO_TABLE = 1;
    private static final int CREATE = Netlink.REQUEST | Netlink.ACKNOWLEDGE | Netlink.CREATE;

    /** Two halves, which nothing takes for the container's default route. */
    private static final List<Subnet> EVERYWHERE = List.of(Subnet.parse("0.0.0.0/1"), Subnet.parse("128.0.0.0/1"));

    /** An unbound UDP socket takes its source from the main table, so its client must appear on the link itself. */
    private static final String UDP = """
            table ip skep_replies {
              chain input { type nat hook input priority 100; iifname "LINK" meta l4proto udp snat to GATEWAY; }
            }
            """;

    private ReplyRoutes() {}

    /** Adds what is missing for a link with an IPv4 address. */
    public static void set(NetworkNamespace container, String link, InetAddress address, InetAddress gateway)
            throws IOException {
        container.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                for (Subnet half : EVERYWHERE) {
                    netlink.execute(route(half, gateway, netlink.require(link).index()), "add reply route via " + link);
                }
                netlink.execute(rule(address), "add routing rule for " + link);
            } catch (LinuxException e) {
                if (e.errno() != LinuxException.EEXIST) {
                    throw e;
                }
            }
            return true;
        });
        Nftables.run(
                container,
                Nftables.deletion("ip skep_replies")
                        + UDP.replace("LINK", link).replace("GATEWAY", Subnet.text(gateway)));
    }

    public static boolean exist(NetworkInventory inventory, InetAddress gateway) {
        return EVERYWHERE.stream().allMatch(half -> inventory.routes(half, gateway));
    }

    private static NetlinkMessage route(Subnet destination, InetAddress gateway, int link) {
        return new NetlinkMessage(Netlink.NEW_ROUTE, CREATE | VxlanLinks.REPLACE)
                .bytes(
                        LinuxSockets.AF_INET,
                        destination.length(),
                        0,
                        0,
                        TABLE,
                        Netlink.ROUTE_PROTOCOL_KERNEL,
                        0,
                        Netlink.ROUTE_UNICAST)
                .number(0)
                .attribute(Netlink.ROUTE_DESTINATION, destination.address().getAddress())
                .attribute(Netlink.ROUTE_GATEWAY, gateway.getAddress())
                .attribute(Netlink.ROUTE_LINK, link);
    }

    private static NetlinkMessage rule(InetAddress source) {
        return new NetlinkMessage(NEW_RULE, CREATE | Netlink.EXCLUSIVE)
                .bytes(LinuxSockets.AF_INET, 0, Integer.SIZE, 0, TABLE, 0, 0, TO_TABLE)
                .number(0)
                .attribute(RULE_PRIORITY, PRIORITY)
                .attribute(RULE_SOURCE, source.getAddress());
    }
}
