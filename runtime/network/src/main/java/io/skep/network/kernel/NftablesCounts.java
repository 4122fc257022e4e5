package io.skep.network.kernel;

import io.skep.linux.LinuxException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * Counts the rules and elements of an nftables table over netlink. That finds deleted ones without the processes that
 * {@link NftablesComparison} starts, which would be too slow for the tables of every container.
 */
public final class NftablesCounts {
    private static final int SUBSYSTEM = 10 << 8;
    private static final int NEW_RULE = SUBSYSTEM | 6;
    private static final int GET_RULE = SUBSYSTEM | 7;
    private static final int NEW_ELEMENT = SUBSYSTEM | 12;
    private static final int GET_ELEMENT = SUBSYSTEM | 13;
    private static final int GET_GENERATION = SUBSYSTEM | 16;
    private static final int GENERATION_ID = 1;
    private static final int TABLE = 1;
    private static final int SET = 2;
    private static final int ELEMENTS = 3;
    private static final int HEADER_BYTES = 4;

    private NftablesCounts() {}

    /** Returns a number that each transaction in the socket's namespace changes. */
    static long generation(Netlink socket) throws IOException {
        NetlinkMessage request = new NetlinkMessage(GET_GENERATION, Netlink.REQUEST).netfilter(0, 0);
        for (ByteBuffer response : socket.request(request, Netlink.NEW_GENERATION)) {
            for (Netlink.Attribute attribute : attributes(response)) {
                if (attribute.type() == GENERATION_ID) {
                    return Integer.toUnsignedLong(
                            ByteBuffer.wrap(attribute.bytes()).getInt());
                }
            }
        }
        throw new IOException("the kernel reports no nftables generation");
    }

    /** Returns 0 if the table does not exist. */
    public static int rules(NetworkNamespace namespace, int family, String table) throws IOException {
        return dump(namespace, request(GET_RULE, family, table), NEW_RULE).size();
    }

    /** Returns 0 if the set or map does not exist. */
    public static int elements(NetworkNamespace namespace, int family, String table, String set) throws IOException {
        return dump(namespace, request(GET_ELEMENT, family, table).attribute(SET, set), NEW_ELEMENT).stream()
                .flatMap(response -> attributes(response).stream())
                .filter(attribute -> attribute.type() == ELEMENTS)
                .mapToInt(attribute -> Netlink.attributes(attribute.value()).size())
                .sum();
    }

    private static NetlinkMessage request(int type, int family, String table) {
        return new NetlinkMessage(type, Netlink.REQUEST | Netlink.DUMP)
                .netfilter(family, 0)
                .attribute(TABLE, table);
    }

    private static List<ByteBuffer> dump(NetworkNamespace namespace, NetlinkMessage request, int type)
            throws IOException {
        return namespace.run(() -> {
            try (Netlink socket = Netlink.openForNetfilter()) {
                return socket.request(request, type);
            } catch (LinuxException e) {
                if (e.errno() == LinuxException.ENOENT) {
                    return List.of();
                }
                throw e;
            }
        });
    }

    private static List<Netlink.Attribute> attributes(ByteBuffer response) {
        return Netlink.attributes(response.position(response.position() + HEADER_BYTES));
    }
}
