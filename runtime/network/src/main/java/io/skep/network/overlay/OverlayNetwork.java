package io.skep.network.overlay;

import io.skep.common.network.Subnet;
import java.math.BigInteger;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;

/**
 * A multi-host network, as the managers have allocated it.
 *
 * @param mtu the configured MTU, before encapsulation overhead; 0 for that of the data path interface
 * @param internal whether it has no external connectivity
 * @param ingress whether it is the ingress network
 * @param encrypted whether its traffic between nodes is encrypted
 */
public record OverlayNetwork(
        String id, String name, List<Segment> segments, int mtu, boolean internal, boolean ingress, boolean encrypted) {
    public OverlayNetwork {
        segments = List.copyOf(segments);
    }

    /** Returns a node-local network, whose containers communicate over the LAN. Only their names are gossiped. */
    public static OverlayNetwork nodeLocal(String id, String name) {
        return new OverlayNetwork(id, name, List.of(), 0, false, false, false);
    }

    /** Returns the first IPv4 gateway address. No container or node is ever given it. */
    public InetAddress gateway() {
        return segments.getFirst().gateways().getFirst().address();
    }

    boolean hasIpv6() {
        return segments.stream().flatMap(each -> each.gateways().stream()).anyMatch(each -> !each.isIpv4());
    }

    boolean isNodeLocal() {
        return segments.isEmpty();
    }

    /**
     * The bits that precede an embedded IPv4 address. Managers allocate from the start of a subnet, and never reach
     * this range.
     */
    private static final BigInteger FOR_IPV4 = BigInteger.valueOf(0xffffL << 32);

    private static final int IPV6_PREFIX_MAX = 80;

    /**
     * Embeds an IPv4 address in the IPv6 subnet of {@code neighbour}: 10.0.1.5 becomes fd00::ffff:a00:105. Empty if
     * that subnet is too small.
     */
    Optional<InetAddress> mapToIpv6(InetAddress address, InetAddress neighbour) {
        return segments.stream()
                .flatMap(each -> each.gateways().stream())
                .filter(each -> !each.isIpv4() && each.length() <= IPV6_PREFIX_MAX && each.contains(neighbour))
                .findFirst()
                .map(each -> each.at(FOR_IPV4.add(new BigInteger(1, address.getAddress()))));
    }

    /**
     * A layer 2 segment that spans the hosts.
     *
     * @param vni VXLAN network identifier (VNI)
     * @param gateways gateway addresses, the same on every host, with their prefix lengths, IPv4 first
     */
    public record Segment(int vni, List<Subnet> gateways) {
        public Segment {
            gateways = List.copyOf(gateways);
        }

        boolean contains(InetAddress address) {
            return gateways.stream().anyMatch(each -> each.contains(address));
        }
    }
}
