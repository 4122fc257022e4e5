package io.skep.common.network;

import java.math.BigInteger;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Arrays;

/**
 * An IP address with a prefix length (CIDR). It denotes a network if the host bits are zero.
 *
 * @param address IPv4 or IPv6
 * @param length prefix length in bits
 */
public record Subnet(InetAddress address, int length) {
    /** Only the first 2^62 addresses of a larger subnet have an offset, so that offsets fit in a long. */
    private static final int OFFSET_BITS_MAX = 62;

    public Subnet {
        if (length < 0 || length > 8 * address.getAddress().length) {
            throw new IllegalArgumentException("invalid prefix length " + length + " for " + address.getHostAddress());
        }
    }

    /**
     * Parses CIDR notation such as 10.0.0.1/24, and keeps the host bits.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public static Subnet parse(String text) {
        int slash = text.indexOf('/');
        if (slash < 0) {
            throw new IllegalArgumentException("invalid CIDR address: " + text);
        }
        try {
            return new Subnet(address(text.substring(0, slash)), Integer.parseInt(text.substring(slash + 1)));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("invalid CIDR address: " + text, e);
        }
    }

    /**
     * Parses an IP address literal; never resolves a host name.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public static InetAddress address(String text) {
        return InetAddress.ofLiteral(text);
    }

    /**
     * Parses a subnet of a swarm object and clears its host bits. The address must satisfy {@link #parseHost}.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public static Subnet parseNetwork(String text) {
        int slash = text.indexOf('/');
        if (slash < 0) {
            throw new IllegalArgumentException("invalid subnet \"" + text + "\": expected ADDRESS/PREFIX");
        }
        InetAddress address = parseHost(text);
        int length;
        try {
            length = Integer.parseInt(text.substring(slash + 1));
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException("invalid subnet \"" + text + "\": expected a numeric prefix length", e);
        }
        int bits = Byte.SIZE * address.getAddress().length;
        if (length < 0 || length > bits) {
            throw new IllegalArgumentException(
                    "invalid subnet \"" + text + "\": expected a prefix length from 0 to " + bits);
        }
        return new Subnet(address, length).network();
    }

    /**
     * Parses an address of a swarm object, and ignores a prefix length. Unlike {@link #address(String)}, it rejects
     * abbreviated IPv4 addresses, which Docker Engines cannot parse, and IPv6 zones, which differ between nodes.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public static InetAddress parseHost(String text) {
        int slash = text.indexOf('/');
        String host = slash < 0 ? text : text.substring(0, slash);
        boolean fourParts = host.chars().filter(c -> c == '.').count() == 3;
        if (host.isEmpty() || host.indexOf('%') >= 0 || (host.indexOf(':') < 0 && !fourParts)) {
            throw new IllegalArgumentException("invalid IP address \"" + host + "\"");
        }
        return address(host);
    }

    public boolean isIpv4() {
        return address instanceof Inet4Address;
    }

    /** Returns the network this address is in. */
    public Subnet network() {
        byte[] bytes = address.getAddress();
        for (int bit = length; bit < 8 * bytes.length; bit++) {
            bytes[bit / 8] &= (byte) ~(0x80 >> (bit % 8));
        }
        return new Subnet(ofBytes(bytes), length);
    }

    public boolean contains(InetAddress other) {
        byte[] own = address.getAddress();
        byte[] bytes = other.getAddress();
        if (own.length != bytes.length) {
            return false;
        }
        int differing = Arrays.mismatch(own, bytes);
        if (differing < 0) {
            return true;
        }
        int equalBits = Integer.numberOfLeadingZeros((own[differing] ^ bytes[differing]) << 24);
        return 8 * differing + equalBits >= length;
    }

    public boolean contains(Subnet other) {
        return other.length >= length && contains(other.address);
    }

    public boolean overlaps(Subnet other) {
        return contains(other) || other.contains(this);
    }

    /** Returns the number of addresses, including the network and broadcast addresses. */
    public BigInteger size() {
        return BigInteger.ONE.shiftLeft(8 * address.getAddress().length - length);
    }

    /** Returns the number of addresses that have an {@link #offset}: all, but at most 2^62. */
    public long offsetCount() {
        return 1L << Math.min(8 * address.getAddress().length - length, OFFSET_BITS_MAX);
    }

    /** Returns the offset of an address from the network address; -1 if it is not below {@link #offsetCount}. */
    public long offset(InetAddress other) {
        if (!contains(other)) {
            return -1;
        }
        BigInteger distance = distanceTo(other);
        return distance.bitLength() > OFFSET_BITS_MAX ? -1 : distance.longValueExact();
    }

    /** Returns an address of the same family minus the network address. */
    public BigInteger distanceTo(InetAddress other) {
        return new BigInteger(1, other.getAddress())
                .subtract(new BigInteger(1, network().address.getAddress()));
    }

    /** Returns the address at an offset from the network address. */
    public InetAddress at(BigInteger offset) {
        byte[] first = network().address.getAddress();
        byte[] sum = new BigInteger(1, first).add(offset).toByteArray();
        byte[] bytes = new byte[first.length];
        int copied = Math.min(sum.length, bytes.length);
        System.arraycopy(sum, sum.length - copied, bytes, bytes.length - copied, copied);
        return ofBytes(bytes);
    }

    public InetAddress at(long offset) {
        return at(BigInteger.valueOf(offset));
    }

    public InetAddress last() {
        return at(size().subtract(BigInteger.ONE));
    }

    private static InetAddress ofBytes(byte[] bytes) {
        try {
            return InetAddress.getByAddress(bytes);
        } catch (UnknownHostException e) {
            throw new IllegalStateException(Arrays.toString(bytes), e);
        }
    }

    /** Returns the canonical text of an address (RFC 5952 for IPv6). */
    public static String text(InetAddress address) {
        byte[] bytes = address.getAddress();
        if (bytes.length == 4) {
            return address.getHostAddress();
        }
        int[] groups = new int[8];
        for (int i = 0; i < 8; i++) {
            groups[i] = (bytes[2 * i] & 0xff) << 8 | (bytes[2 * i + 1] & 0xff);
        }
        int bestStart = -1;
        int bestLength = 1;
        for (int start = 0; start < 8; start++) {
            int end = start;
            while (end < 8 && groups[end] == 0) {
                end++;
            }
            if (end - start > bestLength) {
                bestStart = start;
                bestLength = end - start;
            }
        }
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < 8; i++) {
            if (i == bestStart) {
                text.append("::");
                i += bestLength - 1;
                continue;
            }
            if (!text.isEmpty() && text.charAt(text.length() - 1) != ':') {
                text.append(':');
            }
            text.append(Integer.toHexString(groups[i]));
        }
        return text.toString();
    }

    @Override
    public String toString() {
        return text(address) + "/" + length;
    }
}
