package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Creates the VXLAN interfaces of overlay networks and manages their neighbor and FDB entries. There is no flooding, so
 * an address without entries is unreachable.
 */
public final class VxlanLinks {
    static final int VXLAN_ID = 1;
    static final int VXLAN_LEARNING = 7;
    private static final int VXLAN_SOURCE_PORTS = 10;
    private static final int VXLAN_PROXY = 11;
    static final int VXLAN_PORT = 15;
    static final int VXLAN_GROUP6 = 16;

    static final int NEW_NEIGHBOUR = 28;
    static final int DELETE_NEIGHBOUR = 29;
    private static final int GET_NEIGHBOUR = 30;
    static final int REPLACE = 0x100;
    static final int NEIGHBOUR_ADDRESS = 1;
    static final int NEIGHBOUR_HARDWARE = 2;
    static final int PERMANENT = 0x80;
    static final int OF_LINK_ITSELF = 2;
    private static final int OF_BRIDGE = 4;

    private VxlanLinks() {}

    /**
     * An overlay endpoint on another host.
     *
     * @param macAddress MAC address, such as 02:42:0a:00:01:03
     * @param vtep data path address of the host (VTEP)
     */
    public record Peer(InetAddress address, String macAddress, InetAddress vtep) {}

    /**
     * Creates a VXLAN interface that is up and attached to a bridge.
     *
     * @param host namespace of the underlay network
     * @param inside namespace of the interface and the bridge
     * @param six whether the underlay network is IPv6
     * @param encrypted whether it uses the UDP source ports for which {@link Ipsec} requires encryption
     */
    public static void add(
            NetworkNamespace host,
            NetworkNamespace inside,
            String name,
            int bridge,
            int vni,
            int port,
            int mtu,
            boolean six,
            boolean encrypted)
            throws IOException {
        Path file = Objects.requireNonNull(inside.path());
        host.run(() -> {
            int descriptor = LinuxFiles.open(file, LinuxFiles.O_RDONLY);
            try (Netlink netlink = Netlink.open()) {
                NetlinkMessage message = new NetlinkMessage(
                                Netlink.NEW_LINK,
                                Netlink.REQUEST | Netlink.ACKNOWLEDGE | Netlink.CREATE | Netlink.EXCLUSIVE)
                        .link(0, 0, Netlink.IFF_UP, Netlink.IFF_UP)
                        .attribute(Netlink.LINK_NAME, Netlink.validLinkName(name))
                        .attribute(Netlink.LINK_MTU, mtu)
                        .attribute(Netlink.LINK_MASTER, bridge)
                        .attribute(Netlink.LINK_NAMESPACE, descriptor);
                int info = message.begin(Netlink.LINK_INFO);
                message.attribute(Netlink.INFO_KIND, "vxlan");
                int data = message.begin(Netlink.INFO_DATA);
                message.attribute(VXLAN_ID, vni)
                        .attribute(VXLAN_LEARNING, new byte[] {0})
                        .attribute(VXLAN_PROXY, new byte[] {1})
                        .attribute(VXLAN_PORT, new byte[] {(byte) (port >> 8), (byte) port});
                if (six) {
                    message.attribute(VXLAN_GROUP6, new byte[16]);
                }
                if (encrypted) {
                    useEncryptedSourcePorts(message);
                }
                message.end(data).end(info);
                netlink.execute(message, "create VXLAN interface " + name + " (VNI " + vni + ")");
            } finally {
                LinuxFiles.close(descriptor);
            }
            return true;
        });
    }

    /** Restricts a new VXLAN interface to the UDP source ports for which {@link Ipsec} requires encryption. */
    static void useEncryptedSourcePorts(NetlinkMessage message) {
        message.attribute(
                VXLAN_SOURCE_PORTS,
                ByteBuffer.allocate(4)
                        .putShort((short) Ipsec.SOURCE_PORT_FIRST)
                        .putShort((short) Ipsec.SOURCE_PORT_LAST)
                        .array());
    }

    /** Adds or replaces the FDB and neighbor entries of a peer. */
    public static void put(Netlink netlink, int link, Peer peer) throws IOException {
        byte[] hardware = bytes(peer.macAddress());
        netlink.execute(
                neighbour(NEW_NEIGHBOUR, Netlink.CREATE | REPLACE, Netlink.AF_BRIDGE, link, OF_LINK_ITSELF)
                        .attribute(NEIGHBOUR_HARDWARE, hardware)
                        .attribute(NEIGHBOUR_ADDRESS, peer.vtep().getAddress()),
                "add FDB entry " + peer.macAddress() + " via " + Subnet.text(peer.vtep()));
        byte[] address = peer.address().getAddress();
        netlink.execute(
                neighbour(NEW_NEIGHBOUR, Netlink.CREATE | REPLACE, Netlink.family(address), link, 0)
                        .attribute(NEIGHBOUR_ADDRESS, address)
                        .attribute(NEIGHBOUR_HARDWARE, hardware),
                "add neighbor entry " + Subnet.text(peer.address()));
    }

    /**
     * Deletes the entries of a peer, if they exist.
     *
     * @param last whether no other address has the same MAC address
     */
    public static void remove(Netlink netlink, int link, Peer peer, boolean last) throws IOException {
        byte[] address = peer.address().getAddress();
        deleteIfPresent(
                netlink,
                neighbour(DELETE_NEIGHBOUR, 0, Netlink.family(address), link, 0).attribute(NEIGHBOUR_ADDRESS, address));
        if (!last) {
            return;
        }
        deleteIfPresent(
                netlink,
                neighbour(DELETE_NEIGHBOUR, 0, Netlink.AF_BRIDGE, link, OF_LINK_ITSELF)
                        .attribute(NEIGHBOUR_HARDWARE, bytes(peer.macAddress()))
                        .attribute(NEIGHBOUR_ADDRESS, peer.vtep().getAddress()));
        // The bridge's learned FDB entry would last for minutes, even if the address moved to this host.
        deleteIfPresent(
                netlink,
                neighbour(DELETE_NEIGHBOUR, 0, Netlink.AF_BRIDGE, link, OF_BRIDGE)
                        .attribute(NEIGHBOUR_HARDWARE, bytes(peer.macAddress())));
    }

    private static void deleteIfPresent(Netlink netlink, NetlinkMessage message) throws IOException {
        try {
            netlink.execute(message, "delete neighbor or FDB entry");
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.ENOENT && e.errno() != LinuxException.ENODEV) {
                throw e;
            }
        }
    }

    private static NetlinkMessage neighbour(int type, int flags, int family, int link, int neighbourFlags) {
        return new NetlinkMessage(type, Netlink.REQUEST | Netlink.ACKNOWLEDGE | flags)
                .bytes(family, 0, 0, 0)
                .number(link)
                .bytes(PERMANENT, 0, neighbourFlags, 0);
    }

    /** Returns the peers that have neighbor and FDB entries. */
    public static Set<Peer> peers(Netlink netlink, int link) throws IOException {
        return entries(netlink, link).peers();
    }

    /**
     * The permanent entries of a VXLAN interface.
     *
     * @param vteps FDB entries: the VTEP of each MAC address
     * @param addresses neighbor entries: the MAC address of each IP address
     */
    record Entries(Map<String, InetAddress> vteps, Map<InetAddress, String> addresses) {
        Set<Peer> peers() {
            Set<Peer> peers = new HashSet<>();
            addresses.forEach((address, hardware) -> {
                InetAddress end = vteps.get(hardware);
                if (end != null) {
                    peers.add(new Peer(address, hardware, end));
                }
            });
            return peers;
        }
    }

    static Entries entries(Netlink netlink, int link) throws IOException {
        Map<String, InetAddress> ends = new HashMap<>();
        Map<InetAddress, String> addresses = new HashMap<>();
        for (int family : new int[] {Netlink.AF_BRIDGE, 0}) {
            NetlinkMessage message = new NetlinkMessage(GET_NEIGHBOUR, Netlink.REQUEST | Netlink.DUMP)
                    .bytes(family, 0, 0, 0)
                    .number(0)
                    .number(0);
            for (ByteBuffer each : netlink.request(message, NEW_NEIGHBOUR)) {
                each.getInt();
                int of = each.getInt();
                int state = each.getShort();
                each.getShort();
                byte[] address = new byte[0];
                String hardware = "";
                for (Netlink.Attribute attribute : Netlink.attributes(each)) {
                    switch (attribute.type()) {
                        case NEIGHBOUR_ADDRESS -> address = attribute.bytes();
                        case NEIGHBOUR_HARDWARE ->
                            hardware = HexFormat.ofDelimiter(":").formatHex(attribute.bytes());
                        default -> {}
                    }
                }
                if (of != link || (state & PERMANENT) == 0 || address.length == 0 || hardware.isEmpty()) {
                    continue;
                }
                if (family == Netlink.AF_BRIDGE) {
                    ends.put(hardware, Netlink.address(address));
                } else {
                    addresses.put(Netlink.address(address), hardware);
                }
            }
        }
        return new Entries(ends, addresses);
    }

    /** Reports missing, wrong and stale peer entries. */
    public static void compare(NetworkDiff differences, String where, Netlink netlink, int link, Set<Peer> wanted)
            throws IOException {
        Entries known = entries(netlink, link);
        Map<InetAddress, String> addresses = new HashMap<>(known.addresses());
        Map<String, InetAddress> ends = new HashMap<>(known.vteps());
        for (Peer peer : wanted) {
            if (!peer.macAddress().equals(addresses.remove(peer.address()))
                    || !peer.vtep().equals(known.vteps().get(peer.macAddress()))) {
                differences.add(
                        NetworkDiff.Kind.NEIGHBOR,
                        where,
                        Subnet.text(peer.address()) + " is unreachable: no neighbor or FDB entry points to node "
                                + Subnet.text(peer.vtep()),
                        NetworkDiff.RESTART_ENGINE);
            }
            ends.remove(peer.macAddress());
        }
        addresses.forEach((address, hardware) -> differences.add(
                NetworkDiff.Kind.NEIGHBOR,
                where,
                "stale neighbor entry for " + Subnet.text(address),
                NetworkDiff.RESTART_ENGINE));
        ends.forEach((hardware, end) -> differences.add(
                NetworkDiff.Kind.NEIGHBOR,
                where,
                "stale FDB entry for " + hardware + " via node " + Subnet.text(end),
                NetworkDiff.RESTART_ENGINE));
    }

    /** Adds or replaces a route via a gateway. */
    public static void addRoute(Netlink netlink, Subnet destination, InetAddress gateway, int link) throws IOException {
        byte[] bytes = destination.network().address().getAddress();
        netlink.execute(
                new NetlinkMessage(Netlink.NEW_ROUTE, Netlink.REQUEST | Netlink.ACKNOWLEDGE | Netlink.CREATE | REPLACE)
                        .bytes(
                                Netlink.family(bytes),
                                destination.length(),
                                0,
                                0,
                                Netlink.ROUTE_TABLE_MAIN,
                                Netlink.ROUTE_PROTOCOL_BOOT,
                                0,
                                Netlink.ROUTE_UNICAST)
                        .number(0)
                        .attribute(Netlink.ROUTE_DESTINATION, bytes)
                        .attribute(Netlink.ROUTE_GATEWAY, gateway.getAddress())
                        .attribute(Netlink.ROUTE_LINK, link),
                "add route to " + destination);
    }

    static byte[] bytes(String hardware) {
        return HexFormat.ofDelimiter(":").parseHex(hardware);
    }
}
