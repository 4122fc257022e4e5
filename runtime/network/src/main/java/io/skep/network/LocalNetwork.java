package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.Subnet;
import io.skep.engine.record.NetworkIpamConfig;
import io.skep.engine.record.NetworkMember;
import io.skep.engine.record.NetworkRecord;
import io.skep.network.kernel.Firewall;
import io.skep.network.kernel.IpAllocator;
import io.skep.network.kernel.SubInterfaces;
import io.skep.network.overlay.OverlayNetwork;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A network on this host, with its allocated addresses and attached containers.
 *
 * <p>Thread-safe. A closed network accepts no more containers.
 */
public final class LocalNetwork {
    public static final String BRIDGE = "bridge";
    static final String HOST = "host";
    static final String NONE = "none";
    static final String OVERLAY = "overlay";

    /** The bridge that gives containers on overlay networks external connectivity, as with Docker. */
    static final String GATEWAY_BRIDGE = "docker_gwbridge";

    static final String OPTION_PARENT = "parent";
    static final String OPTION_MACVLAN_MODE = "macvlan_mode";
    static final String OPTION_IPVLAN_MODE = "ipvlan_mode";
    static final String OPTION_IPVLAN_FLAG = "ipvlan_flag";

    /**
     * The kernel constants for ipvlan modes and, below, for the flags that control traffic between containers on one
     * parent interface.
     */
    static final Map<String, Integer> IPVLAN_MODES = Map.of("", 0, "l2", 0, "l3", 1, "l3s", 2);

    static final Map<String, Integer> IPVLAN_FLAGS = Map.of("", 0, "bridge", 0, "private", 1, "vepa", 2);

    /** The kernel constants for macvlan modes. */
    static final Map<String, Integer> MACVLAN_MODES = Map.of("private", 1, "vepa", 2, "bridge", 4, "passthru", 8);

    public static final String OPTION_ENCRYPTED = "encrypted";
    static final String OPTION_NAME = "com.docker.network.bridge.name";
    static final String OPTION_ICC = "com.docker.network.bridge.enable_icc";
    static final String OPTION_MASQUERADE = "com.docker.network.bridge.enable_ip_masquerade";
    static final String OPTION_BINDING = "com.docker.network.bridge.host_binding_ipv4";
    static final String OPTION_DEFAULT = "com.docker.network.bridge.default_bridge";
    /** The VXLAN id (VNI) of each subnet, separated by commas. */
    private static final String OPTION_VNI_LIST = "com.docker.network.driver.overlay.vxlanid_list";

    static final String OPTION_MTU = "com.docker.network.driver.mtu";

    private final NetworkRecord record;
    private final List<SubnetPool> pools = new ArrayList<>();
    private final Map<String, NetworkMember> members = new TreeMap<>();
    private boolean closed;
    private boolean provisioned;

    /**
     * A subnet of the network.
     *
     * @param gateway address of the bridge
     * @param defaultGateway default gateway of containers: the bridge, or the auxiliary address that overrides it
     */
    private record SubnetPool(IpAllocator pool, Optional<InetAddress> gateway, Optional<InetAddress> defaultGateway) {}

    LocalNetwork(NetworkRecord record) {
        this.record = record;
        for (NetworkIpamConfig config : record.getIpam().getConfigList()) {
            if (config.getSubnet().isEmpty() || !hasAddresses()) {
                continue;
            }
            Subnet subnet = Subnet.parse(config.getSubnet());
            List<InetAddress> reserved = new ArrayList<>();
            Optional<InetAddress> gateway = config.getGateway().isEmpty()
                    ? Optional.empty()
                    : Optional.of(Subnet.address(withoutPrefixLength(config.getGateway())));
            gateway.ifPresent(reserved::add);
            config.getAuxiliaryAddressesMap().values().forEach(each -> reserved.add(Subnet.address(each)));
            Subnet range = config.getIpRange().isEmpty() ? subnet : Subnet.parse(config.getIpRange());
            String override = config.getAuxiliaryAddressesOrDefault(gatewayName(!subnet.isIpv4()), "");
            pools.add(new SubnetPool(
                    new IpAllocator(subnet, range, reserved),
                    gateway,
                    override.isEmpty() ? gateway : Optional.of(Subnet.address(override))));
        }
    }

    /** Returns the name that makes an auxiliary address the gateway of containers, as with Docker. */
    static String gatewayName(boolean ipv6) {
        return ipv6 ? "DefaultGatewayIPv6" : "DefaultGatewayIPv4";
    }

    static String withoutPrefixLength(String address) {
        int slash = address.indexOf('/');
        return slash < 0 ? address : address.substring(0, slash);
    }

    NetworkRecord record() {
        return record;
    }

    String id() {
        return record.getId();
    }

    String name() {
        return record.getName();
    }

    boolean isBridge() {
        return record.getDriver().equals(BRIDGE) && !record.getConfigOnly();
    }

    /** Whether it is a macvlan or ipvlan network. */
    boolean usesSubInterfaces() {
        return usesSubInterfaces(record.getDriver()) && !record.getConfigOnly();
    }

    /** Whether a driver is macvlan or ipvlan. */
    public static boolean usesSubInterfaces(String driver) {
        return driver.equals(SubInterfaces.MACVLAN) || driver.equals(SubInterfaces.IPVLAN);
    }

    /** Whether the DNS names of its containers are gossiped across nodes. */
    boolean hasSwarmDns() {
        return isOverlay() || (usesSubInterfaces() && record.getScope().equals(Networks.SCOPE_SWARM));
    }

    /** Whether the network assigns IP addresses to containers. */
    boolean hasAddresses() {
        return isBridge() || usesSubInterfaces() || isOverlay();
    }

    /** Returns the parent interface, or the empty string. */
    String parent() {
        return record.getOptionsOrDefault(OPTION_PARENT, "");
    }

    /** Returns a container's macvlan or ipvlan interface. */
    SubInterfaces.SubInterface subInterface(String link, String macAddress, List<Subnet> addresses) {
        boolean macvlan = record.getDriver().equals(SubInterfaces.MACVLAN);
        String mode = record.getOptionsOrDefault(OPTION_MACVLAN_MODE, "");
        return new SubInterfaces.SubInterface(
                parent(),
                record.getDriver(),
                macvlan
                        ? MACVLAN_MODES.getOrDefault(mode.isEmpty() ? "bridge" : mode, 0)
                        : IPVLAN_MODES.getOrDefault(record.getOptionsOrDefault(OPTION_IPVLAN_MODE, ""), 0),
                IPVLAN_FLAGS.getOrDefault(record.getOptionsOrDefault(OPTION_IPVLAN_FLAG, ""), 0),
                link,
                macvlan ? macAddress : "",
                addresses,
                mtu());
    }

    /** Whether it spans the nodes of a swarm. */
    boolean isOverlay() {
        return record.getDriver().equals(OVERLAY);
    }

    boolean isGatewayBridge() {
        return record.getName().equals(GATEWAY_BRIDGE);
    }

    /** Whether its containers resolve each other through the embedded DNS server. */
    boolean hasDns() {
        return !isDefault() && !isGatewayBridge();
    }

    /** Whether it is the default bridge network. */
    boolean isDefault() {
        return record.getName().equals(BRIDGE);
    }

    boolean isPredefined() {
        return isDefault() || name().equals(HOST) || name().equals(NONE);
    }

    /** Whether the routing mesh forwards IPv6 clients to the tasks on this network. */
    boolean hasIpv6Nat() {
        return isBridge()
                && record.getLabelsOrDefault(SkepLabel.IPV6_NAT.key(), "").equals("true");
    }

    boolean isIccEnabled() {
        return flag(OPTION_ICC);
    }

    private boolean flag(String option) {
        return record.getOptionsOrDefault(option, "true").equals("true");
    }

    int mtu() {
        return Integer.parseInt(record.getOptionsOrDefault(OPTION_MTU, "0"));
    }

    String link() {
        return record.getLink();
    }

    /** Returns the addresses of the bridge itself: the gateways of its subnets. */
    List<Subnet> bridgeAddresses() {
        List<Subnet> addresses = new ArrayList<>();
        for (SubnetPool part : pools) {
            part.gateway()
                    .ifPresent(each ->
                            addresses.add(new Subnet(each, part.pool().subnet().length())));
        }
        return addresses;
    }

    List<Subnet> subnets() {
        return pools.stream().map(part -> part.pool().subnet()).toList();
    }

    /** Returns the containers' default gateway for an address family, if any. An overlay network has none. */
    List<InetAddress> gateways(boolean ipv6) {
        if (isOverlay()) {
            return List.of();
        }
        return pools.stream()
                .filter(part -> part.pool().subnet().isIpv4() != ipv6)
                .flatMap(part -> part.defaultGateway().stream())
                .limit(1)
                .toList();
    }

    /** Returns the cluster-wide definition of an overlay network. */
    OverlayNetwork overlay() {
        List<OverlayNetwork.Segment> segments = new ArrayList<>();
        List<Subnet> ipv6 = new ArrayList<>();
        List<String> identifiers =
                List.of(record.getOptionsOrDefault(OPTION_VNI_LIST, "").split(","));
        for (SubnetPool part : pools) {
            Subnet subnet = part.pool().subnet();
            Subnet gateway = new Subnet(part.gateway().orElseGet(() -> subnet.at(1)), subnet.length());
            if (!subnet.isIpv4()) {
                ipv6.add(gateway);
            } else if (segments.size() < identifiers.size()) {
                segments.add(new OverlayNetwork.Segment(
                        Integer.parseInt(identifiers.get(segments.size())), List.of(gateway)));
            }
        }
        if (!ipv6.isEmpty() && !segments.isEmpty()) {
            List<Subnet> gateways = new ArrayList<>(segments.getFirst().gateways());
            gateways.addAll(ipv6);
            segments.set(0, new OverlayNetwork.Segment(segments.getFirst().vni(), gateways));
        }
        return new OverlayNetwork(
                id(),
                name(),
                segments,
                mtu(),
                record.getInternal(),
                record.getIngress(),
                record.containsOptions(OPTION_ENCRYPTED));
    }

    Firewall.Bridge firewallBridge() {
        return new Firewall.Bridge(link(), subnets(), record.getInternal(), flag(OPTION_MASQUERADE), isIccEnabled());
    }

    synchronized boolean provisioned() {
        return provisioned;
    }

    synchronized void provisioned(boolean now) {
        provisioned = now;
    }

    // ---- containers

    /** Registers a container, which prevents the removal of the network. */
    synchronized void join(String containerId, NetworkMember member) {
        if (closed) {
            throw EngineException.notFound("network " + name() + " not found");
        }
        members.put(containerId, member);
    }

    synchronized void leave(String containerId) {
        members.remove(containerId);
    }

    synchronized Map<String, NetworkMember> members() {
        return Map.copyOf(members);
    }

    /** Closes the network to new containers; returns false if it still has some. */
    synchronized boolean close() {
        closed = members.isEmpty();
        return closed;
    }

    /**
     * Allocates an address of one family.
     *
     * @param wanted the requested address, or empty
     * @return empty if the network has no subnet of that family, or the managers allocate its addresses
     */
    Optional<Subnet> allocate(boolean ipv6, String wanted) {
        if (isOverlay() && wanted.isEmpty()) {
            return Optional.empty();
        }
        boolean hasSubnet = false;
        for (SubnetPool part : pools) {
            IpAllocator pool = part.pool();
            if (pool.subnet().isIpv4() == ipv6) {
                continue;
            }
            hasSubnet = true;
            if (wanted.isEmpty()) {
                Optional<InetAddress> taken = pool.allocate();
                if (taken.isPresent()) {
                    return Optional.of(new Subnet(taken.get(), pool.subnet().length()));
                }
            } else if (pool.subnet().contains(Subnet.address(wanted))) {
                if (!pool.allocate(Subnet.address(wanted))) {
                    throw new EngineException(EngineException.Kind.FORBIDDEN, "Address already in use");
                }
                return Optional.of(
                        new Subnet(Subnet.address(wanted), pool.subnet().length()));
            }
        }
        if (!wanted.isEmpty()) {
            throw EngineException.invalid("no configured subnet or ip-range contain the IP address " + wanted);
        }
        if (hasSubnet) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "no available IPv" + (ipv6 ? 6 : 4) + " addresses on this network's address pools: " + name() + " ("
                            + id() + ")");
        }
        return Optional.empty();
    }

    void release(String address) {
        if (!address.isEmpty()) {
            pools.forEach(part -> part.pool().release(Subnet.address(address)));
        }
    }
}
