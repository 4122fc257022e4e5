package io.skep.control.network.allocator;

import io.skep.common.network.Subnet;
import io.skep.wire.IPAMConfig;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the owner of each address in one subnet.
 *
 * <p>Free addresses are allocated sequentially, wrapping around at the end. This delays reuse while other nodes may
 * still have cached the previous owner.
 */
final class SubnetAddressPool {
    private static final String RESERVED = "reserved";

    private final Subnet subnet;
    private final long rangeFirst;
    private final long rangeLast;
    private final Map<Long, String> owners = new HashMap<>();
    private long ownedInRange;
    private long next;

    /**
     * Creates an empty pool.
     *
     * @param range the part of the subnet that free addresses are allocated from
     */
    SubnetAddressPool(Subnet subnet, Subnet range) {
        this.subnet = subnet;
        this.rangeFirst = subnet.distanceTo(range.address()).longValueExact();
        this.rangeLast = rangeFirst + range.offsetCount() - 1;
        this.next = rangeFirst;
        if (subnet.offsetCount() > 2) {
            setOwner(0, RESERVED);
            if (subnet.isIpv4()) {
                setOwner(subnet.offsetCount() - 1, RESERVED);
            }
        }
    }

    /** Returns the pool of a subnet, with its gateway and auxiliary addresses reserved. */
    static SubnetAddressPool of(IPAMConfig config) {
        Subnet subnet = Subnet.parseNetwork(config.getSubnet());
        SubnetAddressPool pool = new SubnetAddressPool(
                subnet, config.getRange().isEmpty() ? subnet : Subnet.parseNetwork(config.getRange()));
        if (!config.getGateway().isEmpty()) {
            pool.reserve(Subnet.parseHost(config.getGateway()));
        }
        config.getReservedMap().values().forEach(address -> pool.reserve(Subnet.parseHost(address)));
        return pool;
    }

    Subnet subnet() {
        return subnet;
    }

    /** Excludes an address from allocation. An address outside the subnet is ignored. */
    private void reserve(InetAddress address) {
        long offset = subnet.offset(address);
        if (offset >= 0) {
            setOwner(offset, RESERVED);
        }
    }

    /** Returns whether the address is in this subnet, allocated or not. */
    boolean contains(InetAddress address) {
        return subnet.offset(address) >= 0;
    }

    /** Claims an address; returns false if it has another owner or is outside the subnet. */
    boolean claim(InetAddress address, String owner) {
        long offset = subnet.offset(address);
        if (offset < 0) {
            return false;
        }
        String current = owners.get(offset);
        if (current != null) {
            return current.equals(owner);
        }
        setOwner(offset, owner);
        if (isInRange(offset) && offset >= next) {
            next = offset == rangeLast ? rangeFirst : offset + 1;
        }
        return true;
    }

    @Nullable
    String owner(InetAddress address) {
        return owners.get(subnet.offset(address));
    }

    /** Allocates the next free address that is not withheld, in CIDR notation; returns null if there is none. */
    @Nullable
    String allocate(String owner, Predicate<InetAddress> withheld) {
        if (ownedInRange >= rangeLast - rangeFirst + 1) {
            return null;
        }
        long offset = next;
        while (owners.containsKey(offset) || withheld.test(subnet.at(offset))) {
            offset = offset == rangeLast ? rangeFirst : offset + 1;
            if (offset == next) {
                return null;
            }
        }
        setOwner(offset, owner);
        next = offset == rangeLast ? rangeFirst : offset + 1;
        return new Subnet(subnet.at(offset), subnet.length()).toString();
    }

    /** Releases an address if this owner has it, and returns whether it did. */
    boolean release(InetAddress address, String owner) {
        long offset = subnet.offset(address);
        if (offset < 0 || !owners.remove(offset, owner)) {
            return false;
        }
        if (isInRange(offset)) {
            ownedInRange--;
        }
        return true;
    }

    private void setOwner(long offset, String owner) {
        if (owners.put(offset, owner) == null && isInRange(offset)) {
            ownedInRange++;
        }
    }

    private boolean isInRange(long offset) {
        return offset >= rangeFirst && offset <= rangeLast;
    }
}
