package io.skep.network.kernel;

import io.skep.linux.LinuxException;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Deletes the conntrack entries of flows that began while NAT rules were missing. NAT rules see only a flow's first
 * packet, so a UDP flow would stay untranslated for as long as its client sends.
 */
public final class Conntrack {
    private static final int NEW = 1 << 8;
    private static final int GET = 1 << 8 | 1;
    private static final int DELETE = 1 << 8 | 2;
    private static final int NESTED = 0x8000;

    // Attributes and status bits of linux/netfilter/nfnetlink_conntrack.h and nf_conntrack_common.h.
    private static final int ORIGINAL = 1;
    private static final int STATUS = 3;
    private static final int ZONE = 18;
    private static final int TUPLE_ADDRESSES = 1;
    private static final int TUPLE_PROTOCOL = 2;
    private static final int SOURCE = 1;
    private static final int SOURCE_IPV6 = 3;
    private static final int PROTOCOL_NUMBER = 1;
    private static final int DESTINATION_PORT = 3;
    private static final int REPLIED_OR_TRANSLATED = 0x02 | 0x10 | 0x20;

    private static final Map<Integer, String> PROTOCOLS = Map.of(6, "tcp", 17, "udp", 132, "sctp");

    /**
     * A flow as its client sent it.
     *
     * @param protocol tcp, udp, sctp, or empty for others
     * @param port of the destination, or 0
     */
    public record Flow(String protocol, InetAddress source, int port) {}

    private Conntrack() {}

    /** Deletes the selected ones among the entries that have neither a reply nor a translation. */
    public static void deleteUntranslated(NetworkNamespace host, Predicate<Flow> selected) throws IOException {
        host.run(() -> {
            try (Netlink netlink = Netlink.openForNetfilter()) {
                NetlinkMessage all = new NetlinkMessage(GET, Netlink.REQUEST | Netlink.DUMP).bytes(0, 0, 0, 0);
                for (ByteBuffer entry : netlink.dump(all, NEW)) {
                    int family = entry.get(entry.position());
                    entry.position(entry.position() + 4);
                    if ((number(entry, STATUS) & REPLIED_OR_TRANSLATED) == 0
                            && flow(entry).filter(selected).isPresent()) {
                        delete(netlink, family, entry);
                    }
                }
            }
            return true;
        });
    }

    private static Optional<Flow> flow(ByteBuffer entry) {
        String protocol = PROTOCOLS.getOrDefault(number(entry, ORIGINAL, TUPLE_PROTOCOL, PROTOCOL_NUMBER), "");
        int port = number(entry, ORIGINAL, TUPLE_PROTOCOL, DESTINATION_PORT);
        return value(entry, ORIGINAL, TUPLE_ADDRESSES, SOURCE)
                .or(() -> value(entry, ORIGINAL, TUPLE_ADDRESSES, SOURCE_IPV6))
                .map(source -> new Flow(protocol, Netlink.address(source), port));
    }

    private static void delete(Netlink netlink, int family, ByteBuffer entry) throws IOException {
        // Without the tuple the kernel would delete all entries.
        NetlinkMessage message = new NetlinkMessage(DELETE, Netlink.REQUEST | Netlink.ACKNOWLEDGE)
                .bytes(family, 0, 0, 0)
                .attribute(ORIGINAL | NESTED, value(entry, ORIGINAL).orElseThrow());
        value(entry, ZONE).ifPresent(zone -> message.attribute(ZONE, zone));
        try {
            netlink.execute(message, "delete a conntrack entry");
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.ENOENT) {
                throw e;
            }
        }
    }

    /** Returns a big-endian attribute, or 0. */
    private static int number(ByteBuffer attributes, int... path) {
        int number = 0;
        for (byte each : value(attributes, path).orElse(new byte[0])) {
            number = number << 8 | (each & 0xff);
        }
        return number;
    }

    private static Optional<byte[]> value(ByteBuffer attributes, int... path) {
        Optional<Netlink.Attribute> found = Optional.of(new Netlink.Attribute(0, attributes));
        for (int type : path) {
            List<Netlink.Attribute> inner =
                    found.map(each -> Netlink.attributes(each.value())).orElse(List.of());
            found = inner.stream().filter(each -> each.type() == type).findFirst();
        }
        return found.map(Netlink.Attribute::bytes);
    }
}
