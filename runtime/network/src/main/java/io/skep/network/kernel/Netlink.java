package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A netlink socket in the network namespace in which it was opened, with the rtnetlink requests for links, addresses
 * and routes.
 *
 * <p>Thread-safe; requests are serialized.
 */
public final class Netlink implements AutoCloseable {
    static final int HEADER_BYTES = 16;

    /** NLM_F_MULTI: more messages follow. */
    private static final int MULTIPART = 2;

    private static final int RECEIVE_BYTES = 1 << 16;

    /** Longer requests may not fit in the default send buffer. */
    private static final int DEFAULT_SEND_BYTES = 100_000;

    private static final int NAME_BYTES_MAX = 15;

    public static final int REQUEST = 1;
    public static final int ACKNOWLEDGE = 4;
    private static final int REPLACE = 0x100;
    static final int EXCLUSIVE = 0x200;
    public static final int CREATE = 0x400;
    public static final int APPEND = 0x800;
    static final int DUMP = 0x300;
    private static final int ERROR = 2;
    private static final int DONE = 3;

    static final int NEW_LINK = 16;
    private static final int DELETE_LINK = 17;
    private static final int GET_LINK = 18;
    private static final int SET_LINK = 19;
    static final int NEW_ADDRESS = 20;
    private static final int DELETE_ADDRESS = 21;
    private static final int GET_ADDRESS = 22;
    static final int NEW_ROUTE = 24;
    static final int DELETE_ROUTE = 25;
    private static final int GET_ROUTE = 26;
    private static final int NEW_NAMESPACE_ID = 88;
    private static final int NAMESPACE_ID = 1;
    private static final int NAMESPACE_DESCRIPTOR = 3;

    static final int LINK_ADDRESS = 1;
    static final int LINK_NAME = 3;
    static final int LINK_MTU = 4;
    static final int LINK_MASTER = 10;
    private static final int LINK_PROTOCOL_INFO = 12;
    static final int LINK_INFO = 18;
    private static final int LINK_ALIAS = 20;
    static final int LINK_NAMESPACE = 28;
    static final int INFO_KIND = 1;
    static final int INFO_DATA = 2;
    static final int LINK_PARENT = 5;
    private static final int VLAN_ID = 1;
    private static final int VETH_PEER = 1;
    private static final int PORT_HAIRPIN = 4;
    private static final int PORT_ISOLATED = 33;
    static final int IFF_UP = 1;

    private static final int ADDRESS_ADDRESS = 1;
    private static final int ADDRESS_LOCAL = 2;
    private static final int ADDRESS_CACHE_INFO = 6;
    private static final int IFA_F_DEPRECATED = 0x20;
    private static final int IFA_F_PERMANENT = 0x80;
    private static final int ADDRESS_BROADCAST = 4;
    private static final int ADDRESS_NO_DUPLICATE_DETECTION = 2;

    static final int ROUTE_DESTINATION = 1;
    static final int ROUTE_LINK = 4;
    static final int ROUTE_GATEWAY = 5;
    private static final int ROUTE_PRIORITY = 6;
    private static final int ROUTE_SOURCE = 7;
    private static final int ROUTE_PRIORITY_IPV6 = 256;
    static final int ROUTE_TABLE_MAIN = 254;
    private static final int ROUTE_TABLE_LOCAL = 255;
    static final int ROUTE_PROTOCOL_KERNEL = 2;
    static final int ROUTE_PROTOCOL_BOOT = 3;
    private static final int ROUTE_SCOPE_LINK = 253;
    static final int ROUTE_UNICAST = 1;

    static final int AF_BRIDGE = 7;

    // Netlink protocols.
    static final int ROUTE = 0;
    private static final int SOCK_DIAG = 4;
    static final int XFRM = 6;
    static final int NETFILTER = 12;

    static final int NEW_GENERATION = 10 << 8 | 15;

    /**
     * A network interface.
     *
     * @param kind such as bridge or veth; empty for a physical interface
     * @param alias its alias (ifalias), or empty
     * @param master index of the bridge that it is a port of, or 0
     */
    public record Link(
            int index, String name, String kind, String alias, int master, int mtu, boolean up, String macAddress) {}

    private final int descriptor;
    private int sequence;
    private boolean closed;

    private Netlink(int descriptor) {
        this.descriptor = descriptor;
    }

    /** Opens a socket in the network namespace of the calling thread. */
    public static Netlink open() throws IOException {
        return new Netlink(LinuxSockets.socket(LinuxSockets.AF_NETLINK, LinuxSockets.SOCK_RAW, ROUTE));
    }

    /** Opens an XFRM socket, for IPsec. */
    static Netlink openForXfrm() throws IOException {
        return new Netlink(LinuxSockets.socket(LinuxSockets.AF_NETLINK, LinuxSockets.SOCK_RAW, XFRM));
    }

    /** Opens a sock_diag socket, which lists the namespace's sockets. */
    static Netlink openForSocketDiagnostics() throws IOException {
        return new Netlink(LinuxSockets.socket(LinuxSockets.AF_NETLINK, LinuxSockets.SOCK_RAW, SOCK_DIAG));
    }

    /** Opens a netfilter socket, which saves one {@code nft} or {@code conntrack} process for each change. */
    public static Netlink openForNetfilter() throws IOException {
        return new Netlink(LinuxSockets.socket(LinuxSockets.AF_NETLINK, LinuxSockets.SOCK_RAW, NETFILTER));
    }

    // ---- links

    public List<Link> links() throws IOException {
        List<Link> links = new ArrayList<>();
        for (ByteBuffer each : request(new NetlinkMessage(GET_LINK, REQUEST | DUMP).link(0, 0, 0, 0), NEW_LINK)) {
            links.add(link(each));
        }
        return links;
    }

    public Optional<Link> link(String name) throws IOException {
        return findLink(new NetlinkMessage(GET_LINK, REQUEST).link(0, 0, 0, 0).attribute(LINK_NAME, name));
    }

    /** Returns the interface that has an address. */
    public Optional<Link> linkWith(InetAddress address) throws IOException {
        for (Map.Entry<Integer, List<Subnet>> each : addresses().entrySet()) {
            if (each.getValue().stream().anyMatch(own -> own.address().equals(address))) {
                return findLink(new NetlinkMessage(GET_LINK, REQUEST).link(0, each.getKey(), 0, 0));
            }
        }
        return Optional.empty();
    }

    private Optional<Link> findLink(NetlinkMessage message) throws IOException {
        try {
            return Optional.of(link(request(message, NEW_LINK).getFirst()));
        } catch (LinuxException e) {
            if (e.errno() == LinuxException.ENODEV) {
                return Optional.empty();
            }
            throw e;
        }
    }

    public Link require(String name) throws IOException {
        return link(name).orElseThrow(() -> new LinuxException("interface " + name, LinuxException.ENODEV));
    }

    static Link link(ByteBuffer message) {
        message.position(message.position() + 4);
        int index = message.getInt();
        int flags = message.getInt();
        message.getInt();
        String name = "";
        String kind = "";
        String alias = "";
        String macAddress = "";
        int master = 0;
        int mtu = 0;
        for (Attribute attribute : attributes(message)) {
            switch (attribute.type) {
                case LINK_NAME -> name = attribute.text();
                case LINK_ALIAS -> alias = attribute.text();
                case LINK_MASTER -> master = attribute.value.getInt(attribute.value.position());
                case LINK_MTU -> mtu = attribute.value.getInt(attribute.value.position());
                case LINK_ADDRESS -> macAddress = HexFormat.ofDelimiter(":").formatHex(attribute.bytes());
                case LINK_INFO -> {
                    for (Attribute inner : attributes(attribute.value)) {
                        if (inner.type == INFO_KIND) {
                            kind = inner.text();
                        }
                    }
                }
                default -> {}
            }
        }
        return new Link(index, name, kind, alias, master, mtu, (flags & IFF_UP) != 0, macAddress);
    }

    /** Creates a bridge, initially down. */
    public void addBridge(String name, byte[] macAddress, int mtu) throws IOException {
        NetlinkMessage message = new NetlinkMessage(NEW_LINK, REQUEST | ACKNOWLEDGE | CREATE | EXCLUSIVE)
                .link(0, 0, 0, 0)
                .attribute(LINK_NAME, validLinkName(name))
                .attribute(LINK_ADDRESS, macAddress);
        if (mtu > 0) {
            message.attribute(LINK_MTU, mtu);
        }
        int info = message.begin(LINK_INFO);
        message.attribute(INFO_KIND, "bridge").end(info);
        execute(message, "create bridge " + name);
    }

    /** Creates a VLAN interface, initially down. */
    void addVlan(String name, int parent, int vlan) throws IOException {
        execute(vlan(name, parent, vlan), "create VLAN interface " + name);
    }

    static NetlinkMessage vlan(String name, int parent, int vlan) throws LinuxException {
        NetlinkMessage message = new NetlinkMessage(NEW_LINK, REQUEST | ACKNOWLEDGE | CREATE | EXCLUSIVE)
                .link(0, 0, 0, 0)
                .attribute(LINK_NAME, validLinkName(name))
                .attribute(LINK_PARENT, parent);
        int info = message.begin(LINK_INFO);
        message.attribute(INFO_KIND, "vlan");
        int data = message.begin(INFO_DATA);
        return message.attribute(VLAN_ID, nativeShort(vlan)).end(data).end(info);
    }

    /** Returns a 16-bit integer in native byte order. */
    static byte[] nativeShort(int number) {
        return ByteBuffer.allocate(Short.BYTES)
                .order(ByteOrder.nativeOrder())
                .putShort((short) number)
                .array();
    }

    /**
     * Creates a veth pair. The local end is up and attached to a bridge; the peer is down, in another namespace.
     *
     * @param mtu 0 for the default
     */
    void addVeth(String name, int bridge, int mtu, String peer, byte[] peerMacAddress, int peerNamespace)
            throws IOException {
        NetlinkMessage message = new NetlinkMessage(NEW_LINK, REQUEST | ACKNOWLEDGE | CREATE | EXCLUSIVE)
                .link(0, 0, IFF_UP, IFF_UP)
                .attribute(LINK_NAME, validLinkName(name))
                .attribute(LINK_MASTER, bridge);
        if (mtu > 0) {
            message.attribute(LINK_MTU, mtu);
        }
        int info = message.begin(LINK_INFO);
        message.attribute(INFO_KIND, "veth");
        int data = message.begin(INFO_DATA);
        int inner = message.begin(VETH_PEER);
        message.link(0, 0, 0, 0)
                .attribute(LINK_NAME, validLinkName(peer))
                .attribute(LINK_ADDRESS, peerMacAddress)
                .attribute(LINK_NAMESPACE, peerNamespace);
        if (mtu > 0) {
            message.attribute(LINK_MTU, mtu);
        }
        message.end(inner).end(data).end(info);
        execute(message, "create veth pair " + name);
    }

    public void setUp(int index) throws IOException {
        execute(
                new NetlinkMessage(NEW_LINK, REQUEST | ACKNOWLEDGE).link(0, index, IFF_UP, IFF_UP),
                "bring up interface " + index);
    }

    /** Attaches an interface to a bridge. */
    void setMaster(int index, int bridge) throws IOException {
        execute(
                new NetlinkMessage(NEW_LINK, REQUEST | ACKNOWLEDGE)
                        .link(0, index, 0, 0)
                        .attribute(LINK_MASTER, bridge),
                "attach interface " + index + " to a bridge");
    }

    /** Gives another namespace an id in this one, so that a {@link NetlinkMonitor} here reports its changes. */
    public void monitorNamespace(Path file) throws IOException {
        int namespace = LinuxFiles.open(file, LinuxFiles.O_RDONLY);
        try {
            create(
                    new NetlinkMessage(NEW_NAMESPACE_ID, REQUEST | ACKNOWLEDGE)
                            .bytes(0, 0, 0, 0)
                            .attribute(NAMESPACE_DESCRIPTOR, namespace)
                            .attribute(NAMESPACE_ID, -1),
                    "assign an id to the namespace " + file);
        } finally {
            LinuxFiles.close(namespace);
        }
    }

    /** Sets the alias of an interface. */
    public void setAlias(int index, String alias) throws IOException {
        execute(
                new NetlinkMessage(NEW_LINK, REQUEST | ACKNOWLEDGE)
                        .link(0, index, 0, 0)
                        .attribute(LINK_ALIAS, alias.getBytes(StandardCharsets.UTF_8)),
                "set the alias of interface " + index);
    }

    /**
     * Configures a bridge port.
     *
     * @param hairpin whether hairpin mode is enabled
     * @param isolated whether it is isolated from other isolated ports
     */
    void configureBridgePort(int index, boolean hairpin, boolean isolated) throws IOException {
        NetlinkMessage message = new NetlinkMessage(SET_LINK, REQUEST | ACKNOWLEDGE).link(AF_BRIDGE, index, 0, 0);
        int info = message.begin(LINK_PROTOCOL_INFO);
        message.attribute(PORT_HAIRPIN, new byte[] {(byte) (hairpin ? 1 : 0)})
                .attribute(PORT_ISOLATED, new byte[] {(byte) (isolated ? 1 : 0)})
                .end(info);
        execute(message, "configure interface " + index + " as a bridge port");
    }

    /** Deletes an interface, and its veth peer, if it exists. */
    public void delete(int index) throws IOException {
        try {
            execute(
                    new NetlinkMessage(DELETE_LINK, REQUEST | ACKNOWLEDGE).link(0, index, 0, 0),
                    "delete interface " + index);
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.ENODEV) {
                throw e;
            }
        }
    }

    /** Deletes an interface, if it exists. */
    public void delete(String name) throws IOException {
        Optional<Link> link = link(name);
        if (link.isPresent()) {
            delete(link.get().index());
        }
    }

    static String validLinkName(String name) throws LinuxException {
        if (name.isEmpty() || name.getBytes(StandardCharsets.UTF_8).length > NAME_BYTES_MAX) {
            throw new LinuxException(
                    "invalid interface name \"" + name + "\" (expected 1 to " + NAME_BYTES_MAX + " bytes)",
                    LinuxException.EINVAL);
        }
        return name;
    }

    // ---- addresses

    /** Adds an address to an interface, unless it has it. */
    public void addAddress(int index, Subnet address) throws IOException {
        byte[] bytes = address.address().getAddress();
        NetlinkMessage message = new NetlinkMessage(NEW_ADDRESS, REQUEST | ACKNOWLEDGE | CREATE)
                .bytes(family(bytes), address.length(), bytes.length == 16 ? ADDRESS_NO_DUPLICATE_DETECTION : 0, 0)
                .number(index)
                .attribute(ADDRESS_LOCAL, bytes)
                .attribute(ADDRESS_ADDRESS, bytes);
        // Discovery protocols need the broadcast address; point-to-point subnets have none.
        if (address.isIpv4() && address.length() < 31) {
            message.attribute(ADDRESS_BROADCAST, address.last().getAddress());
        }
        create(message, "add address " + address + " to interface " + index);
    }

    public void deleteAddress(int index, Subnet address) throws IOException {
        byte[] bytes = address.address().getAddress();
        NetlinkMessage message = new NetlinkMessage(DELETE_ADDRESS, REQUEST | ACKNOWLEDGE)
                .bytes(family(bytes), address.length(), 0, 0)
                .number(index)
                .attribute(ADDRESS_LOCAL, bytes);
        execute(message, "delete address " + address + " from interface " + index);
    }

    /**
     * Adds or renews a floating address: an IPv4 /32 that the kernel removes after its lifetime. It is deprecated from
     * the start, which has no effect on IPv4, and tells it apart from a DHCP lease even after a crash.
     */
    public void renewFloatingAddress(int index, InetAddress address, int lifetimeSeconds) throws IOException {
        // An ifa_cacheinfo, which starts with the preferred and the valid lifetime.
        byte[] lifetimes = ByteBuffer.allocate(16)
                .order(ByteOrder.nativeOrder())
                .putInt(0)
                .putInt(lifetimeSeconds)
                .array();
        execute(
                floatingAddress(NEW_ADDRESS, CREATE | REPLACE, index, address).attribute(ADDRESS_CACHE_INFO, lifetimes),
                "add address " + Subnet.text(address));
    }

    /** Deletes a floating address, if it exists. */
    public void deleteFloatingAddress(int index, InetAddress address) throws IOException {
        try {
            execute(floatingAddress(DELETE_ADDRESS, 0, index, address), "delete address " + Subnet.text(address));
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.EADDRNOTAVAIL && e.errno() != LinuxException.ENODEV) {
                throw e;
            }
        }
    }

    private static NetlinkMessage floatingAddress(int type, int flags, int index, InetAddress address) {
        return new NetlinkMessage(type, REQUEST | ACKNOWLEDGE | flags)
                .bytes(LinuxSockets.AF_INET, 32, 0, 0)
                .number(index)
                .attribute(ADDRESS_LOCAL, address.getAddress())
                .attribute(ADDRESS_ADDRESS, address.getAddress());
    }

    /** Returns the addresses that {@link #renewFloatingAddress} has added. */
    public List<InetAddress> floatingAddresses() throws IOException {
        return flatten(addressesWhere(Netlink::isFloating));
    }

    /** Returns the addresses of all links, except the floating ones. */
    public List<InetAddress> ownAddresses() throws IOException {
        return flatten(addressesWhere(message -> !isFloating(message)));
    }

    /** Returns whether an ifaddrmsg describes a floating address. */
    static boolean isFloating(ByteBuffer message) {
        return message.get(message.position()) == LinuxSockets.AF_INET
                && message.get(message.position() + 1) == 32
                && (addressFlags(message) & (IFA_F_DEPRECATED | IFA_F_PERMANENT)) == IFA_F_DEPRECATED;
    }

    private static int addressFlags(ByteBuffer message) {
        return message.get(message.position() + 2) & 0xff;
    }

    /** Returns the addresses of a link, each with its prefix. */
    public List<Subnet> addresses(int index) throws IOException {
        return addresses().getOrDefault(index, List.of());
    }

    /** Returns the addresses of all links by their index, each with its prefix. */
    Map<Integer, List<Subnet>> addresses() throws IOException {
        return addressesWhere(_ -> true);
    }

    /** Returns all addresses with a limited lifetime, such as those from DHCP and router advertisements. */
    public List<InetAddress> leasedAddresses() throws IOException {
        return flatten(addressesWhere(message -> (addressFlags(message) & IFA_F_PERMANENT) == 0));
    }

    private static List<InetAddress> flatten(Map<Integer, List<Subnet>> addresses) {
        return addresses.values().stream()
                .flatMap(List::stream)
                .map(Subnet::address)
                .toList();
    }

    private Map<Integer, List<Subnet>> addressesWhere(Predicate<ByteBuffer> included) throws IOException {
        Map<Integer, List<Subnet>> addresses = new HashMap<>();
        NetlinkMessage message = new NetlinkMessage(GET_ADDRESS, REQUEST | DUMP)
                .bytes(0, 0, 0, 0)
                .number(0);
        for (ByteBuffer each : request(message, NEW_ADDRESS)) {
            if (!included.test(each)) {
                continue;
            }
            each.get();
            int length = each.get() & 0xff;
            each.getShort();
            int index = each.getInt();
            byte[] found = null;
            for (Attribute attribute : attributes(each)) {
                if (attribute.type == ADDRESS_LOCAL || (attribute.type == ADDRESS_ADDRESS && found == null)) {
                    found = attribute.bytes();
                }
            }
            if (found != null) {
                addresses.computeIfAbsent(index, _ -> new ArrayList<>()).add(new Subnet(address(found), length));
            }
        }
        return addresses;
    }

    // ---- routes

    /** A route from any table except the local one. */
    public record Route(
            Subnet destination, int link, @Nullable InetAddress gateway) {}

    public List<Route> routes() throws IOException {
        List<Route> routes = new ArrayList<>();
        NetlinkMessage message = new NetlinkMessage(GET_ROUTE, REQUEST | DUMP)
                .bytes(0, 0, 0, 0, 0, 0, 0, 0)
                .number(0);
        for (ByteBuffer each : request(message, NEW_ROUTE)) {
            int family = each.get();
            int length = each.get() & 0xff;
            each.getShort();
            int table = each.get() & 0xff;
            each.position(each.position() + 7);
            byte[] destination = new byte[family == LinuxSockets.AF_INET ? 4 : 16];
            InetAddress gateway = null;
            int link = 0;
            for (Attribute attribute : attributes(each)) {
                switch (attribute.type) {
                    case ROUTE_DESTINATION -> destination = attribute.bytes();
                    case ROUTE_LINK -> link = attribute.value.getInt(attribute.value.position());
                    case ROUTE_GATEWAY -> gateway = address(attribute.bytes());
                    default -> {}
                }
            }
            if (table != ROUTE_TABLE_LOCAL && (family == LinuxSockets.AF_INET || family == LinuxSockets.AF_INET6)) {
                routes.add(new Route(new Subnet(address(destination), length), link, gateway));
            }
        }
        return routes;
    }

    /** Adds the default route of a family. */
    void addDefaultRoute(InetAddress gateway, int link) throws IOException {
        execute(
                defaultRoute(NEW_ROUTE, CREATE | EXCLUSIVE, gateway, link),
                "add default route via " + Subnet.text(gateway));
    }

    /** Deletes the default route via a gateway, if it exists. */
    void deleteDefaultRoute(InetAddress gateway, int link) throws IOException {
        try {
            execute(defaultRoute(DELETE_ROUTE, 0, gateway, link), "delete default route via " + Subnet.text(gateway));
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.ESRCH) {
                throw e;
            }
        }
    }

    private static NetlinkMessage defaultRoute(int type, int flags, InetAddress gateway, int link) {
        byte[] bytes = gateway.getAddress();
        return new NetlinkMessage(type, REQUEST | ACKNOWLEDGE | flags)
                .bytes(family(bytes), 0, 0, 0, ROUTE_TABLE_MAIN, ROUTE_PROTOCOL_BOOT, 0, ROUTE_UNICAST)
                .number(0)
                .attribute(ROUTE_GATEWAY, bytes)
                .attribute(ROUTE_LINK, link);
    }

    /** Adds the route that the kernel creates with an address, in case it was deleted. The link must be up. */
    public void restorePrefixRoute(int link, Subnet address) throws IOException {
        Subnet prefix = address.network();
        if (!hasPrefixRoute(routes(), link, address)) {
            byte[] bytes = prefix.address().getAddress();
            int scope = address.isIpv4() ? ROUTE_SCOPE_LINK : 0;
            NetlinkMessage message = new NetlinkMessage(NEW_ROUTE, REQUEST | ACKNOWLEDGE | CREATE | APPEND)
                    .bytes(family(bytes), prefix.length(), 0, 0)
                    .bytes(ROUTE_TABLE_MAIN, ROUTE_PROTOCOL_KERNEL, scope, ROUTE_UNICAST)
                    .number(0)
                    .attribute(ROUTE_DESTINATION, bytes)
                    .attribute(ROUTE_LINK, link);
            if (address.isIpv4()) {
                message.attribute(ROUTE_SOURCE, address.address().getAddress());
            } else {
                message.attribute(ROUTE_PRIORITY, ROUTE_PRIORITY_IPV6);
            }
            create(message, "add route to " + prefix);
        }
    }

    /** Whether the subnet of an address is routed to its link; a host address needs no route. */
    static boolean hasPrefixRoute(List<Route> routes, int link, Subnet address) {
        Subnet prefix = address.network();
        return address.length() == (address.isIpv4() ? 32 : 128)
                || routes.stream()
                        .anyMatch(each ->
                                each.link() == link && each.destination().equals(prefix));
    }

    // ---- exchange

    record Attribute(int type, ByteBuffer value) {
        byte[] bytes() {
            byte[] bytes = new byte[value.remaining()];
            value.duplicate().get(bytes);
            return bytes;
        }

        String text() {
            byte[] bytes = bytes();
            int length = bytes.length;
            while (length > 0 && bytes[length - 1] == 0) {
                length--;
            }
            return new String(bytes, 0, length, StandardCharsets.UTF_8);
        }
    }

    static List<Attribute> attributes(ByteBuffer message) {
        List<Attribute> attributes = new ArrayList<>();
        ByteBuffer rest = message.duplicate().order(ByteOrder.nativeOrder());
        while (rest.remaining() >= 4) {
            int start = rest.position();
            int length = rest.getShort() & 0xffff;
            int type = rest.getShort() & 0x3fff;
            if (length < 4 || start + length > rest.limit()) {
                break;
            }
            ByteBuffer value = rest.duplicate().order(ByteOrder.nativeOrder()).limit(start + length);
            attributes.add(new Attribute(type, value));
            rest.position(Math.min(rest.limit(), (start + length + 3) & ~3));
        }
        return attributes;
    }

    /**
     * Sends a request or a batch in which exactly one message asks for an acknowledgment, and waits for that.
     *
     * @param operation completes "failed to"
     */
    public void execute(NetlinkMessage message, String operation) throws IOException {
        try {
            exchange(message, -1, _ -> {});
        } catch (LinuxException e) {
            throw new LinuxException("failed to " + operation, e.errno());
        }
    }

    /** Executes a create request, and ignores EEXIST. */
    private void create(NetlinkMessage message, String operation) throws IOException {
        try {
            execute(message, operation);
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.EEXIST) {
                throw e;
            }
        }
    }

    /** Sends a request and collects the responses of one type. */
    List<ByteBuffer> request(NetlinkMessage message, int type) throws IOException {
        List<ByteBuffer> responses = new ArrayList<>();
        exchange(message, type, responses::add);
        return responses;
    }

    /** Sends a request and passes on each response of one type as it arrives. */
    synchronized void exchange(NetlinkMessage message, int type, Consumer<ByteBuffer> consumer) throws IOException {
        if (closed) {
            throw new IllegalStateException("netlink socket is closed");
        }
        int first = sequence + 1;
        sequence += message.count();
        byte[] datagram = message.finish(first);
        if (datagram.length > DEFAULT_SEND_BYTES) {
            LinuxSockets.setSendBufferSize(descriptor, datagram.length);
        }
        LinuxSockets.send(descriptor, datagram);
        while (true) {
            ByteBuffer received = ByteBuffer.wrap(LinuxSockets.receive(descriptor, RECEIVE_BYTES))
                    .order(ByteOrder.nativeOrder());
            boolean complete = false;
            for (Response response : responses(received)) {
                if (Integer.compareUnsigned(response.sequence - first, message.count()) >= 0) {
                    // A response to an earlier batch that failed.
                    continue;
                }
                if (response.type == DONE) {
                    return;
                }
                if (response.type == ERROR) {
                    int errno = response.body.remaining() < 4 ? 0 : -response.body.getInt();
                    if (errno != 0) {
                        throw new LinuxException("netlink", errno);
                    }
                    return;
                }
                if (response.type == type) {
                    consumer.accept(response.body);
                    complete = (response.flags & MULTIPART) == 0;
                }
            }
            if (complete) {
                return;
            }
        }
    }

    /**
     * A netlink message from the kernel, with its header parsed.
     *
     * @param sender for a notification, the port id of the socket that made the change, usually its process id
     */
    record Response(int type, int flags, int sequence, int sender, ByteBuffer body) {}

    /** Splits a received buffer into messages; a truncated one is skipped. */
    static List<Response> responses(ByteBuffer received) {
        List<Response> responses = new ArrayList<>();
        while (received.remaining() >= HEADER_BYTES) {
            int start = received.position();
            int length = received.getInt();
            if (length < HEADER_BYTES || length > received.limit() - start) {
                break;
            }
            int type = received.getShort() & 0xffff;
            int flags = received.getShort();
            int sequence = received.getInt();
            int sender = received.getInt();
            ByteBuffer body =
                    received.duplicate().order(ByteOrder.nativeOrder()).limit(start + length);
            responses.add(new Response(type, flags, sequence, sender, body));
            received.position(Math.min(received.limit(), (start + length + 3) & ~3));
        }
        return responses;
    }

    /** Returns the address family, AF_INET or AF_INET6. */
    public static int family(byte[] address) {
        return address.length == 4 ? LinuxSockets.AF_INET : LinuxSockets.AF_INET6;
    }

    static InetAddress address(byte[] bytes) {
        try {
            return InetAddress.getByAddress(bytes);
        } catch (UnknownHostException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public synchronized void close() throws IOException {
        if (!closed) {
            closed = true;
            LinuxFiles.close(descriptor);
        }
    }
}
