package io.skep.node;

import io.skep.common.network.HostAndPort;
import io.skep.network.kernel.Netlink;
import io.skep.node.SwarmException.Kind;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Resolves a node's listen, advertise and data path addresses by Docker's rules. A name always means an interface,
 * never a host. If no address is given, the host's only address is used; several addresses are an error that lists
 * them.
 *
 * @param interfaces the host's interfaces that are up, without loopback
 * @param leased the addresses that expire, as those from DHCP do
 * @param withoutSubnet the /32 and /128 addresses of interfaces that are not tunnels
 */
record SwarmAddresses(List<Interface> interfaces, Set<InetAddress> leased, Set<InetAddress> withoutSubnet) {
    static final int PORT_DEFAULT = 2377;

    /** Interfaces created by container engines, whose addresses are unreachable from other hosts. */
    private static final Pattern ENGINE_MADE =
            Pattern.compile("docker0|skep0|skep-.*|docker_gwbridge|br-[0-9a-f]{12}|veth.*");

    /** An interface and its addresses. */
    record Interface(String name, List<InetAddress> addresses) {
        Interface {
            addresses = List.copyOf(addresses);
        }
    }

    /** An IP address and a port. */
    record HostPort(InetAddress host, int port) {
        InetSocketAddress socketAddress() {
            return new InetSocketAddress(host, port);
        }

        @Override
        public String toString() {
            return new HostAndPort(host.getHostAddress(), port).toString();
        }
    }

    SwarmAddresses {
        interfaces = List.copyOf(interfaces);
        leased = Set.copyOf(leased);
        withoutSubnet = Set.copyOf(withoutSubnet);
    }

    /** A host with static addresses in subnets. */
    SwarmAddresses(List<Interface> interfaces) {
        this(interfaces, Set.of(), Set.of());
    }

    /** Reads the host's addresses, without the cluster's floating address. */
    static SwarmAddresses ofHost() {
        try (Netlink netlink = Netlink.open()) {
            List<Interface> found = new ArrayList<>();
            Set<InetAddress> withoutSubnet = new HashSet<>();
            for (NetworkInterface each : Collections.list(NetworkInterface.getNetworkInterfaces())) {
                if (each.isUp() && !each.isLoopback()) {
                    found.add(new Interface(each.getName(), Collections.list(each.getInetAddresses())));
                    if (!each.isPointToPoint()) {
                        each.getInterfaceAddresses().stream()
                                .filter(own -> own.getNetworkPrefixLength()
                                        == own.getAddress().getAddress().length * 8)
                                .forEach(own -> withoutSubnet.add(own.getAddress()));
                    }
                }
            }
            Set<InetAddress> floating = new HashSet<>(netlink.floatingAddresses());
            return new SwarmAddresses(found, new HashSet<>(netlink.leasedAddresses()), withoutSubnet).without(floating);
        } catch (IOException e) {
            throw new SwarmException(Kind.INTERNAL, "failed to read the host's addresses: " + e.getMessage());
        }
    }

    /** Returns this host without some of its addresses. */
    SwarmAddresses without(Set<InetAddress> hidden) {
        List<Interface> rest = interfaces.stream()
                .map(each -> new Interface(
                        each.name(),
                        each.addresses().stream()
                                .filter(address -> !hidden.contains(address))
                                .toList()))
                .toList();
        return new SwarmAddresses(rest, leased, withoutSubnet);
    }

    /** Resolves the listen address. */
    HostPort listen(String text) {
        if (text.isEmpty()) {
            throw new SwarmException(Kind.INVALID, "invalid ListenAddr \"\": invalid empty address");
        }
        return parse(text, PORT_DEFAULT)
                .orElseThrow(() -> new SwarmException(
                        Kind.INVALID,
                        "listen address must be an IP address or network interface (with optional port number)"));
    }

    /**
     * Resolves the advertise address.
     *
     * @param text the address in the request, or empty
     * @param defaultText the configured default, or empty
     * @param listen advertised if both are empty, unless it is a wildcard address
     */
    HostPort advertise(String text, String defaultText, HostPort listen) {
        if (!text.isEmpty()) {
            return parse(text, listen.port())
                    .filter(found -> !found.host().isAnyLocalAddress())
                    .orElseThrow(() -> new SwarmException(
                            Kind.INVALID,
                            "advertise address must be a non-zero IP address or network interface (with optional port"
                                    + " number)"));
        }
        if (!defaultText.isEmpty()) {
            InetAddress found = host(defaultText)
                    .filter(address -> !address.isAnyLocalAddress())
                    .orElseThrow(() -> new SwarmException(
                            Kind.INVALID,
                            "default advertise address must be a non-zero IP address or network interface (without a"
                                    + " port number)"));
            return new HostPort(found, listen.port());
        }
        if (!listen.host().isAnyLocalAddress()) {
            return listen;
        }
        return new HostPort(onlyAddress(), listen.port());
    }

    /** Resolves the data path address; empty means the advertise address. */
    Optional<InetAddress> dataPath(String text) {
        if (text.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(host(text)
                .filter(address -> !address.isAnyLocalAddress())
                .orElseThrow(() -> new SwarmException(
                        Kind.INVALID,
                        "data path address must be a non-zero IP address or network interface (without a port"
                                + " number)")));
    }

    /** Returns the address from which this machine reaches another; nothing is sent. */
    static InetAddress sourceAddressFor(InetSocketAddress remote) {
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(remote);
            return socket.getLocalAddress();
        } catch (IOException e) {
            throw new SwarmException(Kind.UNAVAILABLE, "no route to " + remote.getHostString() + ": " + e.getMessage());
        }
    }

    /** Adds the default port to a manager address that has none. */
    static String withPort(String address) {
        return HostAndPort.hasPort(address)
                ? address
                : HostAndPort.parse(address, PORT_DEFAULT).toString();
    }

    /** Returns whether the machine has this address. */
    static boolean isLocal(InetAddress address) {
        try {
            return address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null;
        } catch (SocketException e) {
            return false;
        }
    }

    /** Returns the name of the interface that has an address. */
    Optional<String> interfaceOf(InetAddress address) {
        return interfaces.stream()
                .filter(each -> each.addresses().contains(address))
                .map(Interface::name)
                .findFirst();
    }

    /** Returns the routable addresses of an interface that are of the same IP version as another address. */
    List<InetAddress> addressesLike(InetAddress other, String interfaceName) {
        return interfaces.stream()
                .filter(each -> each.name().equals(interfaceName))
                .flatMap(each -> each.addresses().stream())
                .filter(address -> address.getClass() == other.getClass() && !address.isLinkLocalAddress())
                // Without the scope that Java gives every IPv6 address of an interface.
                .map(address -> InetAddress.ofLiteral(address.getHostAddress().replaceFirst("%.*", "")))
                .toList();
    }

    private InetAddress onlyAddress() {
        String interfaceName = "";
        InetAddress only = null;
        for (Interface each : interfaces) {
            if (ENGINE_MADE.matcher(each.name()).matches()) {
                continue;
            }
            List<InetAddress> usable = usable(each);
            if (usable.size() > 1) {
                throw new SwarmException(
                        Kind.INVALID,
                        "could not choose an IP address to advertise since this system has multiple addresses on"
                                + " interface " + each.name() + " ("
                                + usable.get(0).getHostAddress() + " and "
                                + usable.get(1).getHostAddress() + ")");
            }
            if (usable.isEmpty()) {
                continue;
            }
            if (only != null) {
                throw new SwarmException(
                        Kind.INVALID,
                        "could not choose an IP address to advertise since this system has multiple addresses on"
                                + " different interfaces (" + only.getHostAddress() + " on " + interfaceName + " and "
                                + usable.get(0).getHostAddress() + " on " + each.name() + ")");
            }
            only = usable.get(0);
            interfaceName = each.name();
        }
        if (only == null) {
            throw new SwarmException(
                    Kind.INVALID, "could not find the system's IP address - specify one with --advertise-addr");
        }
        return only;
    }

    /** Returns an interface's IPv4 addresses or, if it has none, its global IPv6 addresses. */
    private static List<InetAddress> usable(Interface each) {
        List<InetAddress> old = each.addresses().stream()
                .filter(address -> address instanceof Inet4Address)
                .toList();
        if (!old.isEmpty()) {
            return old;
        }
        return each.addresses().stream()
                .filter(address -> !address.isLinkLocalAddress() && !address.isLoopbackAddress())
                .toList();
    }

    private Optional<HostPort> parse(String text, int portDefault) {
        HostAndPort parsed;
        try {
            parsed = HostAndPort.parse(text, portDefault);
        } catch (IllegalArgumentException _) {
            return Optional.empty();
        }
        return host(parsed.host()).map(host -> new HostPort(host, parsed.port()));
    }

    private Optional<InetAddress> host(String text) {
        Optional<InetAddress> literal = literal(text);
        if (literal.isPresent()) {
            return literal;
        }
        for (Interface each : interfaces) {
            if (each.name().equals(text)) {
                List<InetAddress> usable = usable(each);
                return usable.size() == 1 ? Optional.of(usable.get(0)) : Optional.empty();
            }
        }
        return Optional.empty();
    }

    /** Parses an IP address literal. Returns empty for a host name, which is never resolved. */
    private static Optional<InetAddress> literal(String text) {
        boolean looksLikeAddress =
                text.contains(":") || (!text.isEmpty() && text.chars().allMatch(c -> c == '.' || Character.isDigit(c)));
        if (!looksLikeAddress) {
            return Optional.empty();
        }
        try {
            return Optional.of(InetAddress.getByName(text));
        } catch (UnknownHostException e) {
            return Optional.empty();
        }
    }
}
