package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * A VXLAN interface in the host's own namespace, through which it reaches addresses on other hosts. Each host has one
 * MAC address in the VXLAN. There is no flooding, so every remote address needs static neighbor and FDB entries.
 *
 * <p>The interface and its entries outlive the process, and are reused when it is opened again.
 *
 * <p>Thread-safe.
 */
public final class HostVxlanLink implements AutoCloseable {
    private static final Path SETTINGS = Path.of("/proc/sys/net");
    private static final int NEW_RULE = 32;
    private static final int DELETE_RULE = 33;
    private static final int GET_RULE = 34;
    private static final int RULE_HEADER_BYTES = 12;
    private static final int RULE_FROM_LINK = 3;
    private static final int RULE_PRIORITY = 6;
    private static final int RULE_MARK = 10;
    private static final int RULE_TABLE = 15;
    private static final int RULE_PROTOCOL = 21;

    private static final int ANY_PROTOCOL = 0;
    private static final int GET_ROUTE = 26;
    private static final int ROUTE_HEADER_BYTES = 12;
    private static final int TO_TABLE = 1;
    private static final int ROUTE_TABLE = 15;
    private static final int ON_LINK = 4;

    private final Netlink netlink;
    private final int index;

    private HostVxlanLink(Netlink netlink, int index) {
        this.netlink = netlink;
        this.index = index;
    }

    /**
     * The configuration of a VXLAN interface. An existing interface with a different one is recreated.
     *
     * @param vni VXLAN network identifier (VNI)
     * @param port UDP destination port
     * @param macAddress MAC address of this host
     * @param address IP address of this host, with the prefix length of the remote addresses
     * @param mtu MTU of the interface
     * @param ipv6 whether the underlay network is IPv6
     */
    public record Spec(int vni, int port, String macAddress, Subnet address, int mtu, boolean ipv6) {
        /** A stored format: the alias of the interface, which later versions compare with theirs. */
        @Override
        public String toString() {
            return "Kind[identifier=" + vni + ", port=" + port + ", hardware=" + macAddress + ", address=" + address
                    + ", mtu=" + mtu + ", six=" + ipv6 + "]";
        }
    }

    /**
     * A default route for packets with a firewall mark.
     *
     * @param mark also the number of the routing table, which nothing else uses
     */
    public record MarkedRoute(int mark, String link, InetAddress gateway) {}

    /**
     * Creates the VXLAN interface, or restores its missing parts.
     *
     * @param addresses all of this host's addresses on the interface, including the one in the spec
     * @param encrypted whether a new interface sends through IPsec. A change takes effect only if the spec changes too,
     *     which its MTU ensures
     */
    public static HostVxlanLink open(
            NetworkNamespace host, String name, Spec spec, List<Subnet> addresses, boolean encrypted)
            throws IOException {
        return host.run(() -> {
            Netlink netlink = Netlink.open();
            boolean done = false;
            try {
                Optional<Netlink.Link> there = netlink.link(name);
                if (there.isPresent() && !there.get().alias().equals(spec.toString())) {
                    netlink.delete(there.get().index());
                    there = Optional.empty();
                }
                if (there.isEmpty()) {
                    add(netlink, name, spec, encrypted);
                }
                int index = netlink.require(name).index();
                // Loose reverse path filtering: tunneled packets come from clients that this host routes through other
                // interfaces.
                set("ipv4/conf/" + name + "/rp_filter", "2");
                // Clients on this host may use 127.0.0.1.
                set("ipv4/conf/" + name + "/route_localnet", "1");
                set("ipv6/conf/" + name + "/disable_ipv6", "1");
                netlink.setUp(index);
                for (Subnet address : addresses) {
                    netlink.addAddress(index, address);
                    netlink.restorePrefixRoute(index, address);
                }
                netlink.setAlias(index, spec.toString());
                done = true;
                return new HostVxlanLink(netlink, index);
            } finally {
                if (!done) {
                    netlink.close();
                }
            }
        });
    }

    private static void add(Netlink netlink, String name, Spec spec, boolean encrypted) throws IOException {
        NetlinkMessage message = new NetlinkMessage(
                        Netlink.NEW_LINK, Netlink.REQUEST | Netlink.ACKNOWLEDGE | Netlink.CREATE | Netlink.EXCLUSIVE)
                .link(0, 0, 0, 0)
                .attribute(Netlink.LINK_NAME, Netlink.validLinkName(name))
                .attribute(Netlink.LINK_ADDRESS, VxlanLinks.bytes(spec.macAddress()))
                .attribute(Netlink.LINK_MTU, spec.mtu());
        int info = message.begin(Netlink.LINK_INFO);
        message.attribute(Netlink.INFO_KIND, "vxlan");
        int data = message.begin(Netlink.INFO_DATA);
        message.attribute(VxlanLinks.VXLAN_ID, spec.vni())
                .attribute(VxlanLinks.VXLAN_LEARNING, new byte[] {0})
                .attribute(VxlanLinks.VXLAN_PORT, new byte[] {(byte) (spec.port() >> 8), (byte) spec.port()});
        if (spec.ipv6()) {
            message.attribute(VxlanLinks.VXLAN_GROUP6, new byte[16]);
        }
        if (encrypted) {
            VxlanLinks.useEncryptedSourcePorts(message);
        }
        message.end(data).end(info);
        netlink.execute(message, "create VXLAN interface " + name + " (VNI " + spec.vni() + ")");
    }

    /** Sets a sysctl. A missing one, as on a kernel without IPv6, is ignored. */
    private static void set(String name, String value) throws IOException {
        Path file = SETTINGS.resolve(name);
        if (Files.exists(file)) {
            Files.writeString(file, value);
        }
    }

    /** Returns the peers that have neighbor and FDB entries. */
    public Set<VxlanLinks.Peer> peers() throws IOException {
        return VxlanLinks.peers(netlink, index);
    }

    /** Reports missing, wrong and stale peer entries. */
    public void compare(NetworkDiff differences, String where, Set<VxlanLinks.Peer> wanted) throws IOException {
        VxlanLinks.compare(differences, where, netlink, index, wanted);
    }

    /** Deletes all neighbour and forwarding entries except those of these peers. */
    public void removeOthers(Set<VxlanLinks.Peer> kept) throws IOException {
        VxlanLinks.Entries known = VxlanLinks.entries(netlink, index);
        Set<InetAddress> addresses = new HashSet<>(known.addresses().keySet());
        Map<String, InetAddress> ends = new HashMap<>(known.vteps());
        for (VxlanLinks.Peer peer : kept) {
            addresses.remove(peer.address());
            ends.remove(peer.macAddress());
        }
        for (InetAddress address : addresses) {
            removeNeighbor(address);
        }
        for (Map.Entry<String, InetAddress> end : ends.entrySet()) {
            removeFdbEntry(end.getKey(), end.getValue());
        }
    }

    /** Adds or replaces the FDB entry of a host. */
    public void putFdbEntry(String macAddress, InetAddress end) throws IOException {
        netlink.execute(
                host(VxlanLinks.NEW_NEIGHBOUR, Netlink.CREATE | VxlanLinks.REPLACE, macAddress, end),
                "add FDB entry " + macAddress + " via " + Subnet.text(end));
    }

    public void removeFdbEntry(String macAddress, InetAddress end) throws IOException {
        deleteIfPresent(host(VxlanLinks.DELETE_NEIGHBOUR, 0, macAddress, end));
    }

    private NetlinkMessage host(int type, int flags, String macAddress, InetAddress end) {
        return neighbour(type, flags, Netlink.AF_BRIDGE, VxlanLinks.OF_LINK_ITSELF)
                .attribute(VxlanLinks.NEIGHBOUR_HARDWARE, VxlanLinks.bytes(macAddress))
                .attribute(VxlanLinks.NEIGHBOUR_ADDRESS, end.getAddress());
    }

    /** Adds or replaces the neighbor entry of an address. */
    public void putNeighbor(InetAddress address, String macAddress) throws IOException {
        byte[] bytes = address.getAddress();
        netlink.execute(
                neighbour(VxlanLinks.NEW_NEIGHBOUR, Netlink.CREATE | VxlanLinks.REPLACE, Netlink.family(bytes), 0)
                        .attribute(VxlanLinks.NEIGHBOUR_ADDRESS, bytes)
                        .attribute(VxlanLinks.NEIGHBOUR_HARDWARE, VxlanLinks.bytes(macAddress)),
                "add neighbor entry " + Subnet.text(address));
    }

    public void removeNeighbor(InetAddress address) throws IOException {
        byte[] bytes = address.getAddress();
        deleteIfPresent(neighbour(VxlanLinks.DELETE_NEIGHBOUR, 0, Netlink.family(bytes), 0)
                .attribute(VxlanLinks.NEIGHBOUR_ADDRESS, bytes));
    }

    private NetlinkMessage neighbour(int type, int flags, int family, int neighbourFlags) {
        return new NetlinkMessage(type, Netlink.REQUEST | Netlink.ACKNOWLEDGE | flags)
                .bytes(family, 0, 0, 0)
                .number(index)
                .bytes(VxlanLinks.PERMANENT, 0, neighbourFlags, 0);
    }

    private void deleteIfPresent(NetlinkMessage message) throws IOException {
        try {
            netlink.execute(message, "delete a tunnel entry, route or rule");
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.ENOENT && e.errno() != LinuxException.ESRCH) {
                throw e;
            }
        }
    }

    /** Adds or replaces the route to one IPv4 address. */
    public void addRoute(InetAddress destination, InetAddress gateway) throws IOException {
        VxlanLinks.addRoute(netlink, new Subnet(destination, Integer.SIZE), gateway, index);
    }

    /**
     * Adds a route, and the rule that selects it for marked packets from one link.
     *
     * @param priority priority of the rule
     */
    public void addMarkedRoute(MarkedRoute route, String from, int priority) throws IOException {
        int mark = route.mark();
        netlink.execute(
                route(Netlink.NEW_ROUTE, Netlink.CREATE | VxlanLinks.REPLACE, mark, Netlink.ROUTE_PROTOCOL_KERNEL)
                        .attribute(Netlink.ROUTE_GATEWAY, route.gateway().getAddress())
                        .attribute(
                                Netlink.ROUTE_LINK,
                                netlink.require(route.link()).index()),
                "add route via " + route.link());
        List<Integer> protocols = rules(priority).getOrDefault(mark, List.of());
        if (protocols.equals(List.of(Netlink.ROUTE_PROTOCOL_KERNEL))) {
            return;
        }
        netlink.execute(
                rule(NEW_RULE, Netlink.CREATE, mark, priority)
                        .attribute(RULE_FROM_LINK, from)
                        .attribute(RULE_PROTOCOL, new byte[] {Netlink.ROUTE_PROTOCOL_KERNEL}),
                "add routing rule for " + route.link());
        // Older versions set no protocol. The kernel deletes the oldest match, so there always is a rule.
        for (int i = 0; i < protocols.size(); i++) {
            deleteIfPresent(rule(DELETE_RULE, 0, mark, priority));
        }
    }

    /** Reverts {@link #addMarkedRoute}. */
    public void deleteMarkedRoute(int mark, int priority) throws IOException {
        deleteIfPresent(rule(DELETE_RULE, 0, mark, priority));
        deleteIfPresent(route(Netlink.DELETE_ROUTE, 0, mark, ANY_PROTOCOL));
    }

    private static NetlinkMessage route(int type, int flags, int table, int protocol) {
        return new NetlinkMessage(type, Netlink.REQUEST | Netlink.ACKNOWLEDGE | flags)
                .bytes(LinuxSockets.AF_INET, 0, 0, 0, 0, protocol, 0, Netlink.ROUTE_UNICAST)
                .number(ON_LINK)
                .attribute(ROUTE_TABLE, table);
    }

    /** Returns the IPv4 default gateway of each routing table that has one. */
    public Map<Integer, InetAddress> gatewaysByTable() throws IOException {
        Map<Integer, InetAddress> gateways = new HashMap<>();
        NetlinkMessage message = new NetlinkMessage(GET_ROUTE, Netlink.REQUEST | Netlink.DUMP)
                .bytes(LinuxSockets.AF_INET, 0, 0, 0, 0, 0, 0, 0)
                .number(0);
        for (ByteBuffer each : netlink.request(message, Netlink.NEW_ROUTE)) {
            boolean isDefault = each.get(each.position() + 1) == 0;
            each.position(each.position() + ROUTE_HEADER_BYTES);
            int table = 0;
            InetAddress gateway = null;
            for (Netlink.Attribute attribute : Netlink.attributes(each)) {
                switch (attribute.type()) {
                    case ROUTE_TABLE -> table = attribute.value().getInt();
                    case Netlink.ROUTE_GATEWAY -> gateway = Netlink.address(attribute.bytes());
                    default -> {}
                }
            }
            if (isDefault && gateway != null) {
                gateways.put(table, gateway);
            }
        }
        return gateways;
    }

    private static NetlinkMessage rule(int type, int flags, int mark, int priority) {
        return new NetlinkMessage(type, Netlink.REQUEST | Netlink.ACKNOWLEDGE | flags)
                .bytes(LinuxSockets.AF_INET, 0, 0, 0, 0, 0, 0, TO_TABLE)
                .number(0)
                .attribute(RULE_PRIORITY, priority)
                .attribute(RULE_MARK, mark)
                .attribute(RULE_TABLE, mark);
    }

    /** Returns the marks that have a rule with that priority. */
    public Set<Integer> marks(int priority) throws IOException {
        return new HashSet<>(rules(priority).keySet());
    }

    /** Returns the protocol of each rule with that priority, by mark. */
    private Map<Integer, List<Integer>> rules(int priority) throws IOException {
        Map<Integer, List<Integer>> marks = new HashMap<>();
        NetlinkMessage message = new NetlinkMessage(GET_RULE, Netlink.REQUEST | Netlink.DUMP)
                .bytes(LinuxSockets.AF_INET, 0, 0, 0, 0, 0, 0, 0)
                .number(0);
        for (ByteBuffer each : netlink.request(message, NEW_RULE)) {
            each.position(each.position() + RULE_HEADER_BYTES);
            int mark = 0;
            int found = 0;
            int protocol = ANY_PROTOCOL;
            for (Netlink.Attribute attribute : Netlink.attributes(each)) {
                switch (attribute.type()) {
                    case RULE_MARK -> mark = attribute.value().getInt();
                    case RULE_PROTOCOL -> protocol = attribute.value().get();
                    case RULE_PRIORITY -> found = attribute.value().getInt();
                    default -> {}
                }
            }
            if (found == priority) {
                marks.computeIfAbsent(mark, _ -> new ArrayList<>()).add(protocol);
            }
        }
        return marks;
    }

    /** Deletes the interface with all its entries. */
    public void delete() throws IOException {
        netlink.delete(index);
    }

    /** Closes the netlink socket; the interface keeps working. */
    @Override
    public void close() throws IOException {
        netlink.close();
    }
}
