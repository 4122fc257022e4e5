package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import java.math.BigInteger;
import java.net.InetAddress;
import java.util.Collection;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/**
 * Allocates the IP addresses of one subnet, lowest first.
 *
 * <p>Thread-safe. The number of containers on the host bounds the allocated addresses, and a search skips only those.
 */
public final class IpAllocator {
    private final Subnet subnet;
    private final Subnet range;
    private final Set<InetAddress> used = new HashSet<>();

    /**
     * @param range the part of the subnet for automatic allocation
     * @param reserved addresses that are never allocated
     */
    public IpAllocator(Subnet subnet, Subnet range, Collection<InetAddress> reserved) {
        this.subnet = subnet.network();
        this.range = range.network();
        used.addAll(reserved);
        if (this.subnet.size().compareTo(BigInteger.TWO) > 0) {
            used.add(this.subnet.at(0));
            if (subnet.isIpv4()) {
                used.add(this.subnet.last());
            }
        }
    }

    public Subnet subnet() {
        return subnet;
    }

    /** Allocates the lowest free address; empty if all are in use. */
    public synchronized Optional<InetAddress> allocate() {
        for (BigInteger place = BigInteger.ZERO; place.compareTo(range.size()) < 0; place = place.add(BigInteger.ONE)) {
            InetAddress candidate = range.at(place);
            if (used.add(candidate)) {
                return Optional.of(candidate);
            }
        }
        return Optional.empty();
    }

    /** Allocates a specific address; false if it is in use or outside the subnet. */
    public synchronized boolean allocate(InetAddress address) {
        return subnet.contains(address) && used.add(address);
    }

    public synchronized void release(InetAddress address) {
        used.remove(address);
    }
}
