package io.skep.network.overlay;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkInventory;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.VxlanLinks;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The kernel state of one overlay network on this host: a namespace with a bridge and a VXLAN interface for each
 * segment, as in Docker Engine. Local containers attach to the bridges; the VXLAN interfaces hold the entries for
 * remote containers.
 *
 * <p>The state outlives the process. Traffic continues during a restart, and opening the network again reuses it.
 *
 * <p>Thread-safe; changes are serialized.
 */
final class OverlayLinks implements AutoCloseable {
    /**
     * The alias of a VXLAN interface that uses the source ports of encrypted networks. They can be set only at
     * creation.
     */
    private static final String ENCRYPTED = "encrypted";

    private final NetworkNamespace host;
    private final NetworkNamespace inside;
    private final Path file;
    private final OverlayNetwork network;
    private final Bridges bridges;
    private final Netlink netlink;
    private final int port;
    private final int mtu;
    private final boolean six;

    /** Link indexes, by segment. */
    private final int[] tunnels;

    /** The remote peers that are programmed in the kernel, by IP address. */
    private final Map<InetAddress, VxlanLinks.Peer> peers = new HashMap<>();

    private OverlayLinks(
            NetworkNamespace host, Path file, String mark, OverlayNetwork network, int port, int mtu, boolean six)
            throws IOException {
        this.host = host;
        this.inside = NetworkNamespace.at(file);
        this.file = file;
        this.network = network;
        this.bridges = new Bridges(inside, mark);
        this.netlink = inside.run(Netlink::open);
        this.port = port;
        this.mtu = mtu;
        this.six = six;
        this.tunnels = new int[network.segments().size()];
    }

    /**
     * Creates the missing parts of a network.
     *
     * @param host namespace of the underlay network
     * @param file mount point of the namespace
     * @param mark the engine's interface alias
     * @param mtu for containers
     * @param six whether the underlay network is IPv6
     */
    static OverlayLinks open(
            NetworkNamespace host, Path file, String mark, OverlayNetwork network, int port, int mtu, boolean six)
            throws IOException {
        boolean there = NetworkNamespace.existsAt(file);
        if (!there) {
            NetworkNamespace.create(file);
        }
        OverlayLinks links = null;
        boolean done = false;
        try {
            links = new OverlayLinks(host, file, mark, network, port, mtu, six);
            links.ensure();
            done = true;
            return links;
        } finally {
            if (!done && links != null) {
                links.close();
            }
            if (!done && !there) {
                delete(file);
            }
        }
    }

    private synchronized void ensure() throws IOException {
        host.run(() -> {
            try (Netlink ofHost = Netlink.open()) {
                ofHost.monitorNamespace(file);
            }
            return true;
        });
        bridges.enableForwarding(true);
        for (int i = 0; i < tunnels.length; i++) {
            bridges.ensure("br" + i, network.segments().get(i).gateways(), mtu, true);
            Optional<Netlink.Link> tunnel = netlink.link("vxlan" + i);
            if (tunnel.isPresent()) {
                tunnels[i] = tunnel.get().index();
                for (VxlanLinks.Peer peer : VxlanLinks.peers(netlink, tunnels[i])) {
                    peers.put(peer.address(), peer);
                }
            }
            if (tunnel.isEmpty()
                    || (network.encrypted() && !tunnel.get().alias().equals(ENCRYPTED))) {
                replaceTunnel(i);
            }
        }
    }

    /** Recreates the VXLAN interface of a segment, with all its peers. */
    private synchronized void replaceTunnel(int segment) throws IOException {
        String name = "vxlan" + segment;
        int bridge = netlink.require("br" + segment).index();
        int identifier = network.segments().get(segment).vni();
        netlink.delete(name);
        VxlanLinks.add(host, inside, name, bridge, identifier, port, mtu, six, network.encrypted());
        tunnels[segment] = netlink.require(name).index();
        if (network.encrypted()) {
            netlink.setAlias(tunnels[segment], ENCRYPTED);
        }
        for (VxlanLinks.Peer peer : peers(segment)) {
            VxlanLinks.put(netlink, tunnels[segment], peer);
        }
    }

    private Set<VxlanLinks.Peer> peers(int segment) {
        return peers.values().stream()
                .filter(each -> network.segments().get(segment).contains(each.address()))
                .collect(Collectors.toSet());
    }

    /**
     * Connects a container's namespace to the network.
     *
     * @param hostLink name of the bridge-side interface
     * @param link name of the container-side interface
     * @param addresses the container's addresses, with their prefix lengths
     */
    void addVeth(NetworkNamespace container, String hostLink, String link, String hardware, List<Subnet> addresses)
            throws IOException {
        int own = segment(addresses.getFirst().address());
        for (Subnet address : addresses) {
            removePeer(address.address());
        }
        bridges.addVeth(container, vethPair(own, hostLink, link, hardware, addresses));
        addSegmentRoutes(container, link, addresses);
    }

    private void addSegmentRoutes(NetworkNamespace container, String link, List<Subnet> addresses) throws IOException {
        int own = segment(addresses.getFirst().address());
        container.run(() -> {
            try (Netlink inContainer = Netlink.open()) {
                int index = inContainer.require(link).index();
                for (SegmentRoute way : segmentRoutes(own, addresses)) {
                    VxlanLinks.addRoute(inContainer, way.destination(), way.gateway(), index);
                }
            }
            return true;
        });
    }

    private Bridges.VethPair vethPair(int own, String hostLink, String link, String hardware, List<Subnet> addresses) {
        return new Bridges.VethPair("br" + own, hostLink, link, hardware, addresses, false, mtu);
    }

    private record SegmentRoute(Subnet destination, InetAddress gateway) {}

    /** Returns a container's routes from its own segment to the others. */
    private List<SegmentRoute> segmentRoutes(int own, List<Subnet> addresses) {
        List<SegmentRoute> ways = new ArrayList<>();
        for (int i = 0; i < network.segments().size(); i++) {
            for (Subnet other :
                    i == own ? List.<Subnet>of() : network.segments().get(i).gateways()) {
                for (Subnet gateway : network.segments().get(own).gateways()) {
                    if (gateway.isIpv4() == other.isIpv4()
                            && addresses.stream().anyMatch(each -> each.isIpv4() == other.isIpv4())) {
                        ways.add(new SegmentRoute(other, gateway.address()));
                    }
                }
            }
        }
        return ways;
    }

    /**
     * Compares the kernel with the desired state for these containers, and repairs the part outside their namespaces.
     */
    void compare(NetworkDiff differences, Map<OverlayEndpoint, NetworkNamespace> containers) throws IOException {
        String where = "network " + network.name();
        if (!NetworkNamespace.existsAt(file)) {
            differences.add(
                    NetworkDiff.Kind.NAMESPACE,
                    where,
                    "network namespace is missing on this node (" + file + ")",
                    NetworkDiff.RESTART_ENGINE);
            return;
        }
        for (int i = 0; i < tunnels.length; i++) {
            int segment = i;
            bridges.reconcile(
                    differences, where, "br" + i, network.segments().get(i).gateways(), mtu);
            differences.reconcile(
                    "interface vxlan" + i + " of " + where,
                    () -> compareTunnel(differences, where, segment),
                    () -> replaceTunnel(segment));
        }
        for (Map.Entry<OverlayEndpoint, NetworkNamespace> container : containers.entrySet()) {
            OverlayEndpoint at = container.getKey();
            bridges.reconcile(
                    differences,
                    differences.container(at.container()) + " in " + where,
                    vethPair(at),
                    () -> addVeth(container.getValue(), at.hostLink(), at.link(), at.macAddress(), at.addresses()));
        }
        if (!differences.isRepairing()) {
            for (Map.Entry<OverlayEndpoint, NetworkNamespace> container : containers.entrySet()) {
                compareInside(differences, container.getKey(), container.getValue());
            }
            compareStale(differences, where, containers.keySet());
        }
    }

    private synchronized void compareTunnel(NetworkDiff differences, String where, int segment) throws IOException {
        NetworkInventory there = differences.inventory(inside);
        if (there.comparePort(differences, where, "vxlan" + segment, "br" + segment, NetworkDiff.RESTART_ENGINE)) {
            VxlanLinks.compare(differences, where, netlink, tunnels[segment], peers(segment));
        }
    }

    private Bridges.VethPair vethPair(OverlayEndpoint endpoint) throws IOException {
        int own = segment(endpoint.addresses().getFirst().address());
        return vethPair(own, endpoint.hostLink(), endpoint.link(), endpoint.macAddress(), endpoint.addresses());
    }

    /** Compares and repairs an endpoint's interface and routes inside its container. */
    void compareInside(NetworkDiff differences, OverlayEndpoint endpoint, NetworkNamespace container)
            throws IOException {
        String who = differences.container(endpoint.container()) + " in network " + network.name();
        bridges.reconcileContainerEnd(differences, who, container, vethPair(endpoint));
        int own = segment(endpoint.addresses().getFirst().address());
        differences.reconcile(
                "routes of " + who,
                () -> {
                    for (SegmentRoute way : segmentRoutes(own, endpoint.addresses())) {
                        if (!differences.inventory(container).routes(way.destination(), way.gateway())) {
                            differences.add(
                                    NetworkDiff.Kind.ROUTE,
                                    who,
                                    "route to " + way.destination().network() + " is missing",
                                    NetworkDiff.RESTART_CONTAINER);
                        }
                    }
                },
                () -> addSegmentRoutes(container, endpoint.link(), endpoint.addresses()));
    }

    /** Reports unexpected interfaces, which are never removed. */
    private void compareStale(NetworkDiff differences, String where, Set<OverlayEndpoint> endpoints)
            throws IOException {
        NetworkInventory there = differences.inventory(inside);
        Set<String> links = new HashSet<>(Set.of("lo"));
        for (int i = 0; i < tunnels.length; i++) {
            links.add("br" + i);
            links.add("vxlan" + i);
        }
        endpoints.forEach(endpoint -> links.add(endpoint.hostLink()));
        for (Netlink.Link link : there.links()) {
            if (!links.contains(link.name())) {
                differences.add(
                        NetworkDiff.Kind.INTERFACE,
                        where,
                        "interface " + link.name() + " is stale: no container uses it",
                        NetworkDiff.RESTART_ENGINE);
            }
        }
    }

    /** Deletes a veth pair, if it exists. */
    void deleteVeth(String hostLink) throws IOException {
        bridges.deleteVeth(hostLink);
    }

    /** Deletes all veth pairs except these. */
    void deleteOtherVeths(Set<String> hostLinks) throws IOException {
        Set<String> kept = new HashSet<>(hostLinks);
        for (int i = 0; i < network.segments().size(); i++) {
            kept.add("br" + i);
        }
        bridges.deleteOthers(kept);
    }

    private int segment(InetAddress address) throws IOException {
        for (int i = 0; i < network.segments().size(); i++) {
            if (network.segments().get(i).contains(address)) {
                return i;
            }
        }
        throw new IOException("address " + Subnet.text(address) + " is not in any subnet of network " + network.name());
    }

    // ---- remote peers

    /** Adds or replaces a remote peer. */
    synchronized void putPeer(VxlanLinks.Peer peer) throws IOException {
        VxlanLinks.Peer before = peers.get(peer.address());
        if (peer.equals(before)) {
            return;
        }
        if (before != null && !before.macAddress().equals(peer.macAddress())) {
            removePeer(peer.address());
        }
        VxlanLinks.put(netlink, tunnels[segment(peer.address())], peer);
        // The FDB has only one VTEP per MAC address.
        peers.replaceAll((address, other) -> other.macAddress().equals(peer.macAddress())
                ? new VxlanLinks.Peer(address, peer.macAddress(), peer.vtep())
                : other);
        peers.put(peer.address(), peer);
    }

    /** Removes a remote peer, if it exists. */
    synchronized void removePeer(InetAddress address) throws IOException {
        VxlanLinks.Peer peer = peers.remove(address);
        if (peer != null) {
            // All addresses of an endpoint share one MAC address.
            boolean last =
                    peers.values().stream().noneMatch(each -> each.macAddress().equals(peer.macAddress()));
            VxlanLinks.remove(netlink, tunnels[segment(address)], peer, last);
        }
    }

    /** Returns the addresses of the remote peers, including those that a previous process programmed. */
    synchronized Set<InetAddress> peerAddresses() {
        return Set.copyOf(peers.keySet());
    }

    /** Returns the VTEPs of the peers in the kernel. */
    synchronized Set<InetAddress> vteps() {
        return peers.values().stream().map(VxlanLinks.Peer::vtep).collect(Collectors.toSet());
    }

    /** Deletes the network from this host. */
    void delete() throws IOException {
        close();
        delete(file);
    }

    /** Deletes the namespace of any overlay network. */
    static void delete(Path file) throws IOException {
        if (NetworkNamespace.existsAt(file)) {
            // The kernel destroys a namespace asynchronously, and its VNIs could not be reused until then.
            NetworkNamespace.at(file).run(() -> {
                try (Netlink netlink = Netlink.open()) {
                    for (Netlink.Link link : netlink.links()) {
                        if (link.kind().equals("vxlan")) {
                            netlink.delete(link.index());
                        }
                    }
                }
                return true;
            });
        }
        NetworkNamespace.delete(file);
    }

    /** Closes the netlink socket; the kernel state keeps working. */
    @Override
    public void close() throws IOException {
        netlink.close();
    }

    @Override
    public String toString() {
        return network.name() + " in " + inside.path() + (Files.exists(file) ? "" : " (gone)");
    }
}
