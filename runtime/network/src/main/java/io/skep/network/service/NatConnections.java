package io.skep.network.service;

import io.skep.linux.LinuxException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Deletes the conntrack entries of load-balanced connections. Once the entry for a removed task is gone, the client's
 * next packet reaches another task. Otherwise a UDP flow from one socket would be lost for as long as the client sends.
 */
final class NatConnections {
    private static final int SUBSYSTEM = 1;
    private static final int GET = SUBSYSTEM << 8 | 1;
    private static final int DELETE = SUBSYSTEM << 8 | 2;
    private static final int ORIGINAL = 1;
    private static final int REPLY = 2;
    private static final int STATUS = 3;
    private static final int SEEN_REPLY = 2;
    private static final int ZONE = 18;
    private static final int ADDRESSES = 1;
    private static final int SOURCE = 1;
    private static final int DESTINATION = 2;
    private static final int IPV6_ENDS = 2;
    private static final int PROTOCOL = 2;
    private static final int PROTOCOL_NUMBER = 1;
    private static final int DESTINATION_PORT = 3;
    private static final int UDP = 17;
    private static final int DESTINATION_NAT = 1 << 5;

    /**
     * Selects connections that DNAT has sent to a backend.
     *
     * @param destination the original destination; null for any other than the backend
     * @param unreplied whether to select only connections without a reply
     */
    record Filter(@Nullable InetAddress destination, InetAddress backend, boolean unreplied) {
        Filter(@Nullable InetAddress to, InetAddress went) {
            this(to, went, false);
        }
    }

    private NatConnections() {}

    /** Ends all of these kinds, which are all of IPv4 or all of IPv6. */
    static void delete(NetfilterSocket socket, Collection<Filter> kinds) throws IOException {
        if (kinds.isEmpty()) {
            return;
        }
        int family = kinds.iterator().next().backend().getAddress().length == 4
                ? NetfilterRequest.IPV4
                : NetfilterRequest.IPV6;
        delete(socket, family, connection -> kinds.stream().anyMatch(kind -> matches(kind, connection)));
    }

    /** Ends the UDP flows to some ports of some addresses. */
    static void deleteUdp(
            NetfilterSocket socket, Predicate<InetAddress> addresses, Set<Integer> ports, boolean untranslatedOnly)
            throws IOException {
        for (int family : new int[] {NetfilterRequest.IPV4, NetfilterRequest.IPV6}) {
            int type = family == NetfilterRequest.IPV4 ? DESTINATION : DESTINATION + IPV6_ENDS;
            delete(socket, family, flow -> {
                ByteBuffer protocol = nested(flow, ORIGINAL, PROTOCOL, PROTOCOL_NUMBER);
                ByteBuffer port = nested(flow, ORIGINAL, PROTOCOL, DESTINATION_PORT);
                ByteBuffer address = nested(flow, ORIGINAL, ADDRESSES, type);
                return protocol != null
                        && port != null
                        && address != null
                        && protocol.get() == UDP
                        && ports.contains(port.order(ByteOrder.BIG_ENDIAN).getShort() & 0xffff)
                        && !(untranslatedOnly && hasStatus(flow, DESTINATION_NAT))
                        && addresses.test(address(address));
            });
        }
    }

    private static InetAddress address(ByteBuffer value) {
        try {
            return InetAddress.getByAddress(bytes(value));
        } catch (UnknownHostException e) {
            throw new IllegalStateException("conntrack lists an address of an invalid length", e);
        }
    }

    private static void delete(NetfilterSocket socket, int family, Predicate<ByteBuffer> which) throws IOException {
        List<ByteBuffer> found = new ArrayList<>();
        NetfilterRequest all = new NetfilterRequest().message(GET, NetfilterRequest.DUMP, family, 0);
        socket.exchange(all, 0, answer -> {
            // Behind the family, a version and a resource.
            answer.position(answer.position() + 4);
            if (which.test(answer)) {
                found.add(answer);
            }
        });
        for (ByteBuffer each : found) {
            NetfilterRequest request = new NetfilterRequest().message(DELETE, 0, family, 0);
            for (int type : new int[] {ORIGINAL, ZONE}) {
                ByteBuffer value = attribute(each, type);
                if (value != null) {
                    request.bytes(type | (type == ORIGINAL ? NetfilterRequest.NESTED : 0), bytes(value));
                }
            }
            request.acknowledge();
            try {
                socket.exchange(request, 1, answer -> {});
            } catch (LinuxException e) {
                if (e.errno() != LinuxException.ENOENT) {
                    throw e;
                }
            }
        }
    }

    private static boolean matches(Filter kind, ByteBuffer connection) {
        if (!address(connection, REPLY, SOURCE, kind.backend())
                || (kind.unreplied() && hasStatus(connection, SEEN_REPLY))) {
            return false;
        }
        InetAddress to = kind.destination();
        return to == null
                ? !address(connection, ORIGINAL, DESTINATION, kind.backend())
                : address(connection, ORIGINAL, DESTINATION, to);
    }

    private static boolean hasStatus(ByteBuffer connection, int flag) {
        ByteBuffer status = attribute(connection, STATUS);
        return status != null && (status.order(ByteOrder.BIG_ENDIAN).getInt() & flag) != 0;
    }

    private static boolean address(ByteBuffer connection, int direction, int end, InetAddress wanted) {
        int type = wanted.getAddress().length == 4 ? end : end + IPV6_ENDS;
        ByteBuffer address = nested(connection, direction, ADDRESSES, type);
        return address != null && Arrays.equals(bytes(address), wanted.getAddress());
    }

    private static @Nullable ByteBuffer nested(ByteBuffer connection, int direction, int part, int type) {
        ByteBuffer tuple = attribute(connection, direction);
        ByteBuffer attributes = tuple == null ? null : attribute(tuple, part);
        return attributes == null ? null : attribute(attributes, type);
    }

    private static byte[] bytes(ByteBuffer value) {
        byte[] bytes = new byte[value.remaining()];
        value.duplicate().get(bytes);
        return bytes;
    }

    /** Returns the payload of an attribute. */
    private static @Nullable ByteBuffer attribute(ByteBuffer attributes, int type) {
        ByteBuffer rest = attributes.duplicate().order(ByteOrder.nativeOrder());
        while (rest.remaining() >= 4) {
            int start = rest.position();
            int length = rest.getShort() & 0xffff;
            int found = rest.getShort() & 0x3fff;
            if (length < 4 || start + length > rest.limit()) {
                return null;
            }
            if (found == type) {
                return rest.duplicate().order(ByteOrder.nativeOrder()).limit(start + length);
            }
            rest.position(Math.min(rest.limit(), (start + length + 3) & ~3));
        }
        return null;
    }
}
