package io.skep.control.network.allocator;

import io.skep.common.network.Subnet;
import io.skep.wire.Cluster;
import io.skep.wire.Driver;
import io.skep.wire.HostOptions;
import io.skep.wire.IPAMConfig;
import io.skep.wire.IPAMOptions;
import io.skep.wire.Network;
import io.skep.wire.Service;
import java.math.BigInteger;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Allocates the subnets, VXLAN IDs and addresses of all overlay networks and tracks their owners.
 *
 * <p>A new leader rebuilds it from the state. Invariants: no two networks have overlapping subnets or share a VXLAN ID,
 * and no address has two owners.
 */
public final class NetworkAllocator {
    static final String OVERLAY = "overlay";
    public static final String VNI_LIST = "com.docker.network.driver.overlay.vxlanid_list";

    /** Drivers whose networks each node creates locally. Nothing is allocated for them. */
    private static final Set<String> NODE_LOCAL_DRIVERS = Set.of(
            "bridge",
            "host",
            "macvlan",
            "ipvlan",
            "null",
            "nat",
            "ics",
            "internal",
            "l2bridge",
            "l2tunnel",
            "private",
            "transparent");

    private static final String DEFAULT_IPAM_DRIVER = "default";
    private static final String DEFAULT_POOL = "10.0.0.0/8";

    /** Used when the hosts' routes cover the whole default pool. The subnets of bridge networks start above it. */
    private static final String SPARE_POOL = "172.16.0.0/16";

    private static final int DEFAULT_SUBNET_PREFIX = 24;
    private static final long VNI_FIRST = 4096;
    private static final long VNI_LAST = (1 << 24) - 1;

    private record Fixed(String networkName, InetAddress address) {
        Fixed {
            networkName = networkName.toLowerCase(Locale.ROOT);
        }
    }

    private final Map<String, List<SubnetAddressPool>> pools = new HashMap<>();
    /** The addresses that are allocated only on request, by network ID. */
    private final Map<String, Set<InetAddress>> reserved = new HashMap<>();

    /** The number of services that request each address. It can exceed one after an automatic rollback. */
    private final Map<Fixed, Integer> fixed = new HashMap<>();

    private final Map<Long, String> vniOwners = new HashMap<>();
    private long nextVni = VNI_FIRST;
    private final FormerAddresses former = new FormerAddresses();

    FormerAddresses former() {
        return former;
    }

    public static boolean isNodeLocal(String driver) {
        return NODE_LOCAL_DRIVERS.contains(driver);
    }

    /** Returns whether a network of that driver spans nodes; the empty name stands for the default driver. */
    public static boolean isOverlay(String driver) {
        return driver.isEmpty() || driver.equals(OVERLAY);
    }

    static boolean isOverlay(Network network) {
        return isOverlay(network.getSpec().getDriverConfig().getName());
    }

    static boolean isAllocated(Network network) {
        return network.hasDriverState();
    }

    /** Starts tracking an allocated network, unless it is already tracked. */
    void add(Network network) {
        if (!isOverlay(network) || !isAllocated(network) || pools.containsKey(network.getId())) {
            return;
        }
        pools.put(
                network.getId(),
                network.getIpam().getConfigsList().stream()
                        .map(SubnetAddressPool::of)
                        .toList());
        reserved.put(network.getId(), Set.copyOf(FixedAddresses.reserved(network.getSpec())));
        for (long vni : vnis(network.getDriverState())) {
            vniOwners.putIfAbsent(vni, network.getId());
        }
        skipVnis(network);
    }

    /** Gives later networks higher VXLAN IDs, because nodes may still have this network after its removal. */
    void skipVnis(Network network) {
        for (long vni : vnis(network.getDriverState())) {
            nextVni = Math.max(nextVni, vni + 1);
        }
    }

    void remove(Network network) {
        pools.remove(network.getId());
        reserved.remove(network.getId());
        vniOwners.values().removeIf(owner -> owner.equals(network.getId()));
    }

    /**
     * Sets a network's driver, and allocates the subnets and VXLAN IDs of an overlay network.
     *
     * @param cluster provides the default address pools
     * @param hosts the subnets that the nodes have routes to, which automatic subnets avoid
     * @return the network to store
     * @throws AllocationException if the subnets or IDs are exhausted or in use
     */
    Network allocate(Network network, Cluster cluster, List<Subnet> hosts) throws AllocationException {
        String driver = network.getSpec().getDriverConfig().getName();
        if (!isOverlay(driver)) {
            return network.toBuilder()
                    .setDriverState(Driver.newBuilder().setName(driver))
                    .setIpam(IPAMOptions.newBuilder().setDriver(Driver.getDefaultInstance()))
                    .build();
        }
        List<IPAMConfig> configs = allocateSubnets(network, cluster, hosts);
        long ipv4Subnets = configs.stream()
                .filter(config -> Subnet.parseNetwork(config.getSubnet()).isIpv4())
                .count();
        Driver driverConfig = network.getSpec().getDriverConfig();
        List<Long> vnis = allocateVnis(network, driverConfig, ipv4Subnets);
        Network allocated = network.toBuilder()
                .setDriverState(Driver.newBuilder()
                        .setName(OVERLAY)
                        .putAllOptions(driverConfig.getOptionsMap())
                        .putOptions(VNI_LIST, vnis.stream().map(String::valueOf).collect(Collectors.joining(","))))
                .setIpam(IPAMOptions.newBuilder()
                        .setDriver(ipamDriver(network.getSpec().getIpam().getDriver()))
                        .addAllConfigs(configs))
                .build();
        add(allocated);
        return allocated;
    }

    boolean hasPools(String networkId) {
        return pools.containsKey(networkId);
    }

    /** Withholds a service's fixed addresses from others (+1), or stops doing so (-1). */
    void countFixed(Service service, int change) {
        for (HostOptions.FixedAddress each : FixedAddresses.of(service.getSpec().getTask())) {
            fixed.merge(
                    new Fixed(each.getNetwork(), Subnet.parseHost(each.getAddress())),
                    change,
                    (count, added) -> count + added == 0 ? null : count + added);
        }
    }

    private boolean isFixed(Network network, InetAddress address) {
        return !fixed.isEmpty()
                && fixed.containsKey(
                        new Fixed(network.getSpec().getAnnotations().getName(), address));
    }

    private boolean isWithheld(Network network, InetAddress address) {
        return reserved.getOrDefault(network.getId(), Set.of()).contains(address) || isFixed(network, address);
    }

    /** The former addresses of services are used last. */
    private @Nullable String allocateFree(SubnetAddressPool pool, Network network, String owner) {
        String unused = pool.allocate(
                owner, address -> isWithheld(network, address) || former.contains(network.getId(), address));
        return unused != null ? unused : pool.allocate(owner, address -> isWithheld(network, address));
    }

    /** Allocates a service's virtual IP: the one that its name had before, if that is free. */
    String allocateVip(Network network, Service service, String owner) throws AllocationException {
        String address = former.of(service, network.getId()).orElse(null);
        return address != null
                        && !isWithheld(network, Subnet.parseHost(address))
                        && claim(network.getId(), address, owner)
                ? address
                : allocateIpv4(network, owner);
    }

    /** Returns the owner of an address, or null if it is free. */
    @Nullable
    String owner(String networkId, InetAddress address) {
        SubnetAddressPool pool = poolOf(networkId, address);
        return pool == null ? null : pool.owner(address);
    }

    /**
     * Allocates one address in CIDR notation per address family of a network: the fixed one, or else a free one.
     *
     * @throws AllocationException if one is unavailable; nothing is allocated then
     */
    List<String> allocateAddresses(Network network, List<InetAddress> fixedAddresses, String owner)
            throws AllocationException {
        List<String> taken = claimAll(network, fixedAddresses, owner);
        if (fixedAddresses.stream().noneMatch(Inet4Address.class::isInstance)) {
            try {
                taken.addFirst(allocateIpv4(network, owner));
            } catch (AllocationException e) {
                release(network.getId(), taken, owner);
                throw e;
            }
        }
        for (SubnetAddressPool pool : poolsOf(network.getId())) {
            if (!pool.subnet().isIpv4() && taken.size() == 1) {
                String address = allocateFree(pool, network, owner);
                if (address != null) {
                    taken.add(address);
                }
            }
        }
        return taken;
    }

    /**
     * Allocates a free IPv4 address, in CIDR notation.
     *
     * @throws AllocationException if the network has none left
     */
    String allocateIpv4(Network network, String owner) throws AllocationException {
        for (SubnetAddressPool pool : poolsOf(network.getId())) {
            if (pool.subnet().isIpv4()) {
                String address = allocateFree(pool, network, owner);
                if (address != null) {
                    return address;
                }
            }
        }
        throw new AllocationException("no free address in network "
                + network.getSpec().getAnnotations().getName() + "; create a network with a larger subnet");
    }

    /**
     * Allocates specific addresses.
     *
     * @return the addresses in CIDR notation
     * @throws AllocationException if one is outside the network or in use; nothing is allocated then
     */
    List<String> allocateRequested(Network network, List<String> wanted, String owner) throws AllocationException {
        List<InetAddress> addresses;
        try {
            addresses = wanted.stream().map(Subnet::parseHost).toList();
        } catch (IllegalArgumentException e) {
            throw new AllocationException("failed to allocate the requested address: " + e.getMessage());
        }
        for (InetAddress address : addresses) {
            if (isFixed(network, address)) {
                throw unavailable(network, address, "is already in use in");
            }
        }
        return claimAll(network, addresses, owner);
    }

    private List<String> claimAll(Network network, List<InetAddress> addresses, String owner)
            throws AllocationException {
        List<String> taken = new ArrayList<>();
        for (InetAddress address : addresses) {
            SubnetAddressPool pool = poolOf(network.getId(), address);
            if (pool == null || !pool.claim(address, owner)) {
                release(network.getId(), taken, owner);
                throw unavailable(network, address, pool == null ? "is outside" : "is already in use in");
            }
            taken.add(new Subnet(address, pool.subnet().length()).toString());
        }
        return taken;
    }

    private static AllocationException unavailable(Network network, InetAddress address, String reason) {
        return new AllocationException("address " + Subnet.text(address) + " " + reason + " network "
                + network.getSpec().getAnnotations().getName());
    }

    /** Claims an address; returns false if it has another owner or is outside the network. */
    boolean claim(String networkId, String cidr, String owner) {
        InetAddress address = Subnet.parseHost(cidr);
        SubnetAddressPool pool = poolOf(networkId, address);
        return pool != null && pool.claim(address, owner);
    }

    /** Releases addresses; returns whether the owner had any of them. */
    boolean release(String networkId, Iterable<String> cidrs, String owner) {
        boolean released = false;
        for (String cidr : cidrs) {
            InetAddress address = Subnet.parseHost(cidr);
            SubnetAddressPool pool = poolOf(networkId, address);
            released |= pool != null && pool.release(address, owner);
        }
        return released;
    }

    private List<SubnetAddressPool> poolsOf(String networkId) throws AllocationException {
        List<SubnetAddressPool> found = pools.get(networkId);
        if (found == null) {
            throw new AllocationException("network " + networkId + " has not been allocated a subnet yet");
        }
        return found;
    }

    private @Nullable SubnetAddressPool poolOf(String networkId, InetAddress address) {
        for (SubnetAddressPool pool : pools.getOrDefault(networkId, List.of())) {
            if (pool.contains(address)) {
                return pool;
            }
        }
        return null;
    }

    private List<IPAMConfig> allocateSubnets(Network network, Cluster cluster, List<Subnet> hosts)
            throws AllocationException {
        List<IPAMConfig> configs = new ArrayList<>();
        List<Subnet> own = new ArrayList<>();
        boolean ipv4 = false;
        for (IPAMConfig wanted : network.getSpec().getIpam().getConfigsList()) {
            Subnet subnet;
            if (wanted.getSubnet().isEmpty()) {
                subnet = freeSubnet(cluster, own, hosts);
            } else {
                try {
                    subnet = Subnet.parseNetwork(wanted.getSubnet());
                } catch (IllegalArgumentException e) {
                    throw new AllocationException("failed to allocate the network's subnet: " + e.getMessage());
                }
                requireFree(subnet, own);
            }
            own.add(subnet);
            ipv4 |= subnet.isIpv4();
            configs.add(resolved(wanted, subnet));
        }
        if (!ipv4) {
            configs.add(0, resolved(IPAMConfig.getDefaultInstance(), freeSubnet(cluster, own, hosts)));
        }
        return configs;
    }

    private static IPAMConfig resolved(IPAMConfig wanted, Subnet subnet) {
        IPAMConfig.Builder config = wanted.toBuilder()
                .setFamily(subnet.isIpv4() ? IPAMConfig.AddressFamily.IPV4 : IPAMConfig.AddressFamily.IPV6)
                .setSubnet(subnet.toString());
        if (wanted.getGateway().isEmpty()) {
            config.setGateway(Subnet.text(subnet.at(Math.min(1, subnet.offsetCount() - 1))));
        }
        return config.build();
    }

    private void requireFree(Subnet subnet, List<Subnet> own) throws AllocationException {
        for (Subnet other : own) {
            if (other.overlaps(subnet)) {
                throw new AllocationException("subnet " + subnet + " overlaps with " + other);
            }
        }
        for (Map.Entry<String, List<SubnetAddressPool>> entry : pools.entrySet()) {
            for (SubnetAddressPool pool : entry.getValue()) {
                if (pool.subnet().overlaps(subnet)) {
                    throw new AllocationException(
                            "subnet " + subnet + " overlaps with " + pool.subnet() + " of network " + entry.getKey());
                }
            }
        }
    }

    private Subnet freeSubnet(Cluster cluster, List<Subnet> own, List<Subnet> hosts) throws AllocationException {
        List<Subnet> taken = new ArrayList<>(own);
        pools.values().forEach(list -> list.forEach(pool -> taken.add(pool.subnet())));
        int prefix = cluster.getSubnetSize() == 0 ? DEFAULT_SUBNET_PREFIX : cluster.getSubnetSize();
        List<String> defaults =
                cluster.getDefaultAddressPoolCount() == 0 ? List.of(DEFAULT_POOL) : cluster.getDefaultAddressPoolList();
        List<Subnet> avoided = new ArrayList<>(taken);
        avoided.addAll(hosts);
        Subnet free = firstFree(defaults, prefix, avoided);
        if (free == null && defaults.equals(List.of(DEFAULT_POOL)) && !hosts.isEmpty()) {
            free = firstFree(List.of(SPARE_POOL), prefix, avoided);
        }
        if (free == null) {
            // The nodes report the collision.
            free = firstFree(defaults, prefix, taken);
        }
        if (free != null) {
            return free;
        }
        throw new AllocationException("all subnets of the default address pools " + String.join(", ", defaults)
                + " are in use; create the network with --subnet, or remove unused networks");
    }

    private static @Nullable Subnet firstFree(List<String> pools, int prefix, List<Subnet> taken) {
        for (String text : pools) {
            Subnet pool = Subnet.parseNetwork(text);
            int length = Math.max(prefix, pool.length());
            BigInteger step = new Subnet(pool.address(), length).size();
            BigInteger offset = BigInteger.ZERO;
            while (offset.compareTo(pool.size()) < 0) {
                Subnet candidate = new Subnet(pool.at(offset), length);
                Subnet overlapping = firstOverlapping(candidate, taken);
                if (overlapping == null) {
                    return candidate;
                }
                BigInteger last = pool.distanceTo(overlapping.last());
                offset = last.subtract(last.mod(step)).add(step);
            }
        }
        return null;
    }

    private static @Nullable Subnet firstOverlapping(Subnet candidate, List<Subnet> taken) {
        for (Subnet other : taken) {
            if (other.overlaps(candidate)) {
                return other;
            }
        }
        return null;
    }

    private List<Long> allocateVnis(Network network, Driver driverConfig, long count) throws AllocationException {
        List<Long> vnis = new ArrayList<>();
        for (long wanted : vnis(driverConfig)) {
            String owner = vniOwners.get(wanted);
            if (owner != null && !owner.equals(network.getId())) {
                throw new AllocationException("VXLAN ID " + wanted + " is already in use by network " + owner);
            }
            vnis.add(wanted);
        }
        while (vnis.size() < count) {
            vnis.add(freeVni(vnis));
        }
        return vnis;
    }

    private long freeVni(List<Long> own) throws AllocationException {
        for (long tried = VNI_FIRST; tried <= VNI_LAST; tried++) {
            long vni = nextVni > VNI_LAST ? VNI_FIRST : nextVni;
            nextVni = vni + 1;
            if (!vniOwners.containsKey(vni) && !own.contains(vni)) {
                return vni;
            }
        }
        throw new AllocationException("all VXLAN IDs are in use");
    }

    /**
     * Parses the VXLAN IDs in the driver options.
     *
     * @throws IllegalArgumentException if one is not a 24-bit number
     */
    public static List<Long> vnis(Driver driver) {
        String list = driver.getOptionsOrDefault(VNI_LIST, "");
        List<Long> vnis = new ArrayList<>();
        for (String text : list.isEmpty() ? new String[0] : list.split(",", -1)) {
            vnis.add(parseVni(text.strip()));
        }
        return vnis;
    }

    private static long parseVni(String text) {
        long vni;
        try {
            vni = Long.parseLong(text);
        } catch (NumberFormatException _) {
            vni = -1;
        }
        if (vni < 0 || vni > VNI_LAST) {
            throw new IllegalArgumentException("expected VXLAN IDs from 0 to " + VNI_LAST + ", not \"" + text + "\"");
        }
        return vni;
    }

    private static Driver ipamDriver(Driver wanted) {
        return wanted.getName().isEmpty()
                ? wanted.toBuilder().setName(DEFAULT_IPAM_DRIVER).build()
                : wanted;
    }
}
