package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Manages one engine's Linux bridges in a network namespace, and the veth pairs that connect containers to them.
 *
 * <p>Every interface that it creates has the engine's mark as its alias. That identifies the leftovers of a killed
 * engine, and protects the interfaces of other programs.
 */
public final class Bridges {
    private static final byte LOCAL_UNICAST = 2;
    private static final Pattern VLAN = Pattern.compile("(.+)\\.([1-9][0-9]{0,3})");
    private static final int VLAN_MAX = 4094;

    private final NetworkNamespace host;
    private final String mark;
    private final SecureRandom random = new SecureRandom();

    /**
     * MAC addresses by bridge name. A recreated bridge keeps its address, because containers have it in their ARP
     * caches.
     */
    private final Map<String, String> bridgeMacs = new ConcurrentHashMap<>();

    /** @param mark the alias of created interfaces; unique among the engines of the host */
    public Bridges(NetworkNamespace host, String mark) {
        this.host = host;
        this.mark = mark;
    }

    /**
     * A veth pair between a bridge and a container.
     *
     * @param bridge name of the bridge
     * @param hostLink name of the bridge-side interface
     * @param link name of the container-side interface
     * @param macAddress MAC address of the container-side interface
     * @param addresses IP addresses of the container
     * @param isolated whether the bridge port is isolated from other containers
     * @param mtu 0 for the default
     */
    public record VethPair(
            String bridge,
            String hostLink,
            String link,
            String macAddress,
            List<Subnet> addresses,
            boolean isolated,
            int mtu) {
        public VethPair {
            addresses = List.copyOf(addresses);
        }
    }

    /**
     * Ensures that a bridge exists, is up and has exactly these addresses.
     *
     * @param own whether the engine manages the bridge, rather than the user
     * @throws IOException if an interface of that name is not the engine's
     */
    public void ensure(String name, List<Subnet> addresses, int mtu, boolean own) throws IOException {
        ensure(name, addresses, mtu, own, true);
    }

    /** Compares a bridge of the engine and restores it. Addresses that others have added to it stay. */
    public void reconcile(NetworkDiff differences, String where, String name, List<Subnet> addresses, int mtu)
            throws IOException {
        differences.reconcile(
                "bridge " + name + " of " + where,
                () -> differences
                        .inventory(host)
                        .compareLink(differences, where, name, addresses, NetworkDiff.RESTART_ENGINE),
                () -> ensure(name, addresses, mtu, true, false));
    }

    /** Returns the sysctls that a bridge with these addresses needs. */
    public static List<Sysctl> sysctls(String name, List<Subnet> addresses) {
        List<Sysctl> sysctls = new ArrayList<>();
        // Lets the host reach published ports on 127.0.0.1. The firewall blocks containers from the host's loopback.
        sysctls.add(new Sysctl("ipv4/conf/" + name + "/route_localnet", "1"));
        if (addresses.stream().anyMatch(each -> !each.isIpv4())) {
            sysctls.add(new Sysctl("ipv6/conf/" + name + "/accept_ra", "0"));
        }
        return sysctls;
    }

    private void ensure(String name, List<Subnet> addresses, int mtu, boolean own, boolean exactly) throws IOException {
        host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                Optional<Netlink.Link> there = netlink.link(name);
                if (there.isEmpty()) {
                    if (!own) {
                        throw new IOException("bridge " + name + " not found");
                    }
                    String before = bridgeMacs.get(name);
                    netlink.addBridge(name, before == null ? randomMac() : bytes(before), mtu);
                } else if (!there.get().kind().equals("bridge")
                        || (own && !there.get().alias().equals(mark))) {
                    if (own) {
                        throw new IOException("interface " + name
                                + " already exists and was not created by Skep; choose another name");
                    }
                    throw new IOException("interface " + name + " is not a bridge");
                }
                Netlink.Link bridge = netlink.require(name);
                int index = bridge.index();
                if (own) {
                    bridgeMacs.put(name, bridge.macAddress());
                    netlink.setAlias(index, mark);
                    List<Subnet> before = exactly ? netlink.addresses(index) : List.of();
                    for (Subnet address : before) {
                        if (!addresses.contains(address) && !address.address().isLinkLocalAddress()) {
                            netlink.deleteAddress(index, address);
                        }
                    }
                    boolean six = addresses.stream().anyMatch(each -> !each.isIpv4());
                    set("ipv6/conf/" + name + "/disable_ipv6", six ? "0" : "1");
                    set("ipv6/conf/" + name + "/accept_ra", "0");
                    for (Subnet address : addresses) {
                        netlink.addAddress(index, address);
                    }
                }
                for (Sysctl sysctl : sysctls(name, own ? addresses : List.of())) {
                    var _ = sysctl.set();
                }
                netlink.setUp(index);
                if (own && there.isPresent()) {
                    for (Subnet address : addresses) {
                        netlink.restorePrefixRoute(index, address);
                    }
                }
            }
            return true;
        });
    }

    /** Returns the parent of a VLAN interface, such as {@code eth0} for {@code eth0.50}; empty for other names. */
    public static Optional<String> parentOfVlan(String name) {
        Matcher parts = VLAN.matcher(name);
        return parts.matches() && Integer.parseInt(parts.group(2)) <= VLAN_MAX
                ? Optional.of(parts.group(1))
                : Optional.empty();
    }

    /** Creates a VLAN interface, such as {@code eth0.50}, unless an interface of that name exists. */
    public void ensureVlan(String name) throws IOException {
        host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                if (netlink.link(name).isEmpty()) {
                    String parent =
                            parentOfVlan(name).orElseThrow(() -> new IOException("interface " + name + " not found"));
                    int at = netlink.require(parent).index();
                    netlink.setUp(at);
                    netlink.addVlan(name, at, Integer.parseInt(name.substring(parent.length() + 1)));
                    int made = netlink.require(name).index();
                    netlink.setAlias(made, mark);
                    netlink.setUp(made);
                }
                return true;
            } catch (LinuxException e) {
                throw e.errno() == LinuxException.EOPNOTSUPP
                        ? new IOException("the kernel has no VLAN support; install the 8021q module", e)
                        : e;
            }
        });
    }

    /** Deletes a VLAN interface that the engine created. */
    public void deleteVlan(String name) throws IOException {
        delete(name, "vlan");
    }

    /** Deletes a bridge that the engine created. */
    public void delete(String name) throws IOException {
        delete(name, "bridge");
    }

    private void delete(String name, String kind) throws IOException {
        bridgeMacs.remove(name);
        host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                Optional<Netlink.Link> there = netlink.link(name);
                if (there.isPresent()
                        && there.get().kind().equals(kind)
                        && there.get().alias().equals(mark)) {
                    netlink.delete(there.get().index());
                }
            }
            return true;
        });
    }

    /** Deletes all interfaces that have the engine's mark, except these. */
    public void deleteOthers(Set<String> kept) throws IOException {
        host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                for (Netlink.Link link : netlink.links()) {
                    if (isOwned(link) && !kept.contains(link.name())) {
                        netlink.delete(link.index());
                    }
                }
            }
            return true;
        });
    }

    /** Whether the engine created an interface. */
    public boolean isOwned(Netlink.Link link) {
        return link.alias().equals(mark);
    }

    /** Returns the destinations of the host's routes, except default routes and routes through these interfaces. */
    public List<Subnet> subnetsInUse(Set<String> exceptLinks) throws IOException {
        return host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                List<Integer> except = netlink.links().stream()
                        .filter(link -> exceptLinks.contains(link.name()))
                        .map(Netlink.Link::index)
                        .toList();
                return netlink.routes().stream()
                        // VPN clients split the default route into halves or quarters.
                        .filter(route -> route.destination().length() >= Byte.SIZE && !except.contains(route.link()))
                        .map(Netlink.Route::destination)
                        .toList();
            }
        });
    }

    /** Returns the names of all links of the host. */
    public List<String> linkNames() throws IOException {
        return host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                return netlink.links().stream().map(Netlink.Link::name).toList();
            }
        });
    }

    /** Returns the addresses of a user-managed bridge. */
    public List<Subnet> addresses(String name) throws IOException {
        return host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                return netlink.addresses(netlink.require(name).index());
            }
        });
    }

    /** Connects a container's namespace to a bridge, and rolls back on failure. */
    public void addVeth(NetworkNamespace container, VethPair veth) throws IOException {
        Path file = Objects.requireNonNull(container.path());
        host.run(() -> {
            int descriptor = LinuxFiles.open(file, LinuxFiles.O_RDONLY);
            try (Netlink netlink = Netlink.open()) {
                netlink.addVeth(
                        veth.hostLink(),
                        netlink.require(veth.bridge()).index(),
                        veth.mtu(),
                        veth.link(),
                        bytes(veth.macAddress()),
                        descriptor);
                int index = netlink.require(veth.hostLink()).index();
                netlink.setAlias(index, mark);
                // Hairpin mode: with br_netfilter, a container's packets to its own published port return through the
                // same bridge port.
                netlink.configureBridgePort(index, true, veth.isolated());
                // The host-side interface needs no address, not even an autoconfigured one.
                set("ipv6/conf/" + veth.hostLink() + "/disable_ipv6", "1");
            } finally {
                LinuxFiles.close(descriptor);
            }
            return true;
        });
        boolean done = false;
        try {
            setUp(container, veth.link(), veth.addresses());
            done = true;
        } finally {
            if (!done) {
                deleteVeth(veth.hostLink());
            }
        }
    }

    /**
     * Compares and repairs the bridge side of a veth pair.
     *
     * @param plug recreates the pair and the container's routes
     */
    public void reconcile(NetworkDiff differences, String where, VethPair veth, NetworkDiff.Step plug)
            throws IOException {
        differences.reconcile(
                "veth of " + where,
                () -> differences
                        .inventory(host)
                        .comparePort(differences, where, veth.hostLink(), veth.bridge(), NetworkDiff.RESTART_CONTAINER),
                () -> {
                    if (bridgeMacs.containsKey(veth.bridge())
                            && differences
                                    .inventory(host)
                                    .link(veth.bridge())
                                    .filter(this::isOwned)
                                    .isEmpty()) {
                        throw new IOException("bridge " + veth.bridge() + " is missing, or was not created by Skep");
                    }
                    if (!reattach(veth)) {
                        plug.run();
                    }
                });
    }

    /** Returns false if the veth pair is gone. */
    private boolean reattach(VethPair veth) throws IOException {
        return host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                Optional<Netlink.Link> end = netlink.link(veth.hostLink());
                if (end.isPresent()) {
                    int index = end.get().index();
                    netlink.setMaster(index, netlink.require(veth.bridge()).index());
                    netlink.configureBridgePort(index, true, veth.isolated());
                    netlink.setUp(index);
                }
                return end.isPresent();
            }
        });
    }

    /** Compares and repairs the container side of a veth pair. */
    public void reconcileContainerEnd(NetworkDiff differences, String where, NetworkNamespace container, VethPair veth)
            throws IOException {
        differences.reconcile(
                "interface of " + where,
                () -> differences.inventory(container).compareContainerEnd(differences, where, veth),
                () -> {
                    if (differences
                            .inventory(container)
                            .link(veth.link())
                            .filter(link -> link.macAddress().equals(veth.macAddress()))
                            .isEmpty()) {
                        // It was renamed, moved or replaced. The host's reconciler recreates a missing pair.
                        deleteVeth(veth.hostLink());
                        return;
                    }
                    setUp(container, veth.link(), veth.addresses());
                    container.run(() -> {
                        try (Netlink netlink = Netlink.open()) {
                            for (Subnet address : veth.addresses()) {
                                netlink.restorePrefixRoute(
                                        netlink.require(veth.link()).index(), address);
                            }
                        }
                        return true;
                    });
                });
    }

    public static void setUpLoopback(NetworkNamespace container) throws IOException {
        container.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                netlink.setUp(netlink.require("lo").index());
            }
            return true;
        });
    }

    /** Assigns addresses to a container's interface and brings it up. */
    static void setUp(NetworkNamespace container, String link, List<Subnet> addresses) throws IOException {
        container.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                int index = netlink.require(link).index();
                boolean six = addresses.stream().anyMatch(each -> !each.isIpv4());
                set("ipv6/conf/" + link + "/disable_ipv6", six ? "0" : "1");
                set("ipv6/conf/" + link + "/accept_ra", "0");
                for (Subnet address : addresses) {
                    netlink.addAddress(index, address);
                }
                netlink.setUp(index);
            }
            return true;
        });
    }

    /** Deletes a veth pair, if it exists. */
    public void deleteVeth(String hostLink) throws IOException {
        host.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                netlink.delete(hostLink);
            }
            return true;
        });
    }

    /** Replaces a container's default routes, with at most one gateway for each family. */
    public static void setGateways(NetworkNamespace container, List<InetAddress> gateways, String link)
            throws IOException {
        container.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                for (Netlink.Route route : netlink.routes()) {
                    InetAddress gateway = route.gateway();
                    if (route.destination().length() == 0 && gateway != null) {
                        netlink.deleteDefaultRoute(gateway, route.link());
                    }
                }
                if (!gateways.isEmpty()) {
                    int index = netlink.require(link).index();
                    for (InetAddress gateway : gateways) {
                        netlink.addDefaultRoute(gateway, index);
                    }
                }
            }
            return true;
        });
    }

    /** Enables IP forwarding. */
    public void enableForwarding(boolean six) throws IOException {
        for (Sysctl sysctl : forwarding(six)) {
            var _ = host.run(sysctl::set);
        }
    }

    /** Returns the sysctls that enable IP forwarding. */
    public static List<Sysctl> forwarding(boolean six) {
        Sysctl four = new Sysctl("ipv4/ip_forward", "1");
        return six ? List.of(four, new Sysctl("ipv6/conf/all/forwarding", "1")) : List.of(four);
    }

    /** Sets a sysctl in the calling thread's namespace. A missing sysctl, as on a kernel without IPv6, is ignored. */
    private static void set(String name, String value) throws IOException {
        var _ = new Sysctl(name, value).set();
    }

    private static byte[] bytes(String macAddress) {
        return HexFormat.ofDelimiter(":").parseHex(macAddress);
    }

    private byte[] randomMac() {
        byte[] bytes = new byte[6];
        random.nextBytes(bytes);
        bytes[0] = LOCAL_UNICAST;
        return bytes;
    }
}
