package io.skep.network.overlay;

import io.skep.network.kernel.Subnet;
import java.math.BigInteger;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;

/**
 * A network of the cluster that reaches over several hosts, as managers made it.
 *
 * @param mtu that a user gave it, before what packets between hosts need; 0 for what the path carries
 * @param internal whether it has no way to the outside
 * @param ingress whether it is the one for published ports
 * @param encrypted whether nobody between the nodes may read its packets
 */
public record OverlayNetwork(
        String id, String name, List<Segment> segments, int mtu, boolean internal, boolean ingress, boolean encrypted) {
    public OverlayNetwork {
        segments = List.copyOf(segments);
    }

    /**
     * Returns a network that each node makes for itself and whose containers reach each other by the LAN: nodes only
     * tell each other what these are called.
     */
    public static OverlayNetwork ofNodes(String id, String name) {
        return new OverlayNetwork(id, name, List.of(), 0, false, false, false);
    }

    boolean isOfNodes() {
        return segments.isEmpty();
    }

    /** What is before the IPv4 address; managers give out the lowest addresses of a subnet, which never come so far. */
    private static final BigInteger FOR_IPV4 = BigInteger.valueOf(0xffffL << 32);

    private static final int IPV6_PREFIX_MAX = 80;

    /**
     * Returns the IPv6 address that stands for an IPv4 address in the subnet of another IPv6 address, such as
     * fd00::ffff:a00:105 for 10.0.1.5; nothing when that subnet is too small.
     */
    Optional<InetAddress> inIpv6(InetAddress address, InetAddress neighbour) {
        return segments.stream()
                .flatMap(each -> each.gateways().stream())
                .filter(each -> !each.isIpv4() && each.length() <= IPV6_PREFIX_MAX && each.contains(neighbour))
                .findFirst()
                .map(each -> each.at(FOR_IPV4.add(new BigInteger(1, address.getAddress()))));
    }

    /**
     * What is one link for containers, wherever they are.
     *
     * @param identifier which packets between hosts carry (VNI)
     * @param gateways the address of every host in it, with the prefix of the subnet: an IPv4 one first
     */
    public record Segment(int identifier, List<Subnet> gateways) {
        public Segment {
            gateways = List.copyOf(gateways);
        }

        boolean contains(InetAddress address) {
            return gateways.stream().anyMatch(each -> each.contains(address));
        }
    }
}
