package io.skep.network.kernel;

import io.skep.linux.LinuxException;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Deletes conntrack entries. NAT rules see only the first packet of a flow, so a flow follows a change of the rules
 * only once its entry is gone. Otherwise a UDP flow keeps its old destination for as long as its client sends.
 */
public final class Conntrack {
    /** Selects the entries of both IPv4 and IPv6. */
    public static final int ANY_FAMILY = 0;

    private static final int NEW = 1 << 8;
    private static final int GET = 1 << 8 | 1;
    private static final int DELETE = 1 << 8 | 2;
    private static final int GET_STATISTICS = 1 << 8 | 5;
    private static final int NETFILTER_HEADER_BYTES = 4;

    // Attributes and status bits of linux/netfilter/nfnetlink_conntrack.h and nf_conntrack_common.h.
    private static final int ENTRY_COUNT = 1;
    private static final int ORIGINAL = 1;
    private static final int REPLY = 2;
    private static final int STATUS = 3;
    private static final int PROTOCOL_INFO = 4;
    private static final int TCP_INFO = 1;
    private static final int TCP_STATE = 1;
    private static final int TCP_ESTABLISHED = 3;
    private static final int ZONE = 18;
    private static final int TUPLE_ADDRESSES = 1;
    private static final int TUPLE_PROTOCOL = 2;
    private static final int SOURCE = 1;
    private static final int DESTINATION = 2;
    private static final int SOURCE_IPV6 = 3;
    private static final int DESTINATION_IPV6 = 4;
    private static final int PROTOCOL_NUMBER = 1;
    private static final int SOURCE_PORT = 2;
    private static final int DESTINATION_PORT = 3;
    private static final int SEEN_REPLY = 0x02;
    private static final int SOURCE_NAT = 0x10;
    private static final int DESTINATION_NAT = 0x20;

    private static final Duration REPLY_POLL = Duration.ofMillis(25);

    /** Together longer than a round trip, and shorter than the second after which a client repeats its SYN. */
    private static final int REPLY_POLLS = 8;

    private static final Map<Integer, String> PROTOCOLS = Map.of(6, "tcp", 17, "udp", 132, "sctp");

    /**
     * A conntrack entry.
     *
     * @param protocol tcp, udp, sctp, or empty for others
     * @param destination the destination as the client sent it, before NAT
     * @param port the destination port before NAT, or 0
     * @param replySource the destination after NAT
     * @param established whether it is a TCP connection that neither side has closed
     */
    public record Flow(
            String protocol,
            InetAddress source,
            int sourcePort,
            InetAddress destination,
            int port,
            InetAddress replySource,
            int status,
            boolean established) {
        public boolean hasReply() {
            return (status & SEEN_REPLY) != 0;
        }

        public boolean hasDestinationNat() {
            return (status & DESTINATION_NAT) != 0;
        }

        boolean hasNat() {
            return (status & (SOURCE_NAT | DESTINATION_NAT)) != 0;
        }
    }

    /**
     * The requests for an entry that a dump has selected.
     *
     * @param lookup reads an unreplied entry again; null for others
     */
    private record Selection(
            int family, @Nullable NetlinkMessage lookup, NetlinkMessage deletion, boolean expectsReply) {}

    private Conntrack() {}

    /** Deletes the selected entries of a namespace. */
    public static void delete(NetworkNamespace namespace, Predicate<Flow> selected) throws IOException {
        try (Netlink netlink = namespace.run(Netlink::openForNetfilter)) {
            delete(netlink, ANY_FAMILY, selected);
        }
    }

    /** Deletes the selected entries of an address family, through a netfilter socket. */
    public static void delete(Netlink netlink, int family, Predicate<Flow> selected) throws IOException {
        delete(netlink, family, selected, _ -> false);
    }

    /**
     * Deletes the selected entries, but first gives some of them time for a reply. The kernel cannot delete an entry
     * only if it is unreplied, and a reply just before the deletion would leave the client with a broken connection.
     *
     * @param expectsReply selects those whose reply may be on its way
     */
    public static void delete(Netlink netlink, int family, Predicate<Flow> selected, Predicate<Flow> expectsReply)
            throws IOException {
        // A dump visits every bucket of a table that all namespaces share, however few entries this one has.
        if (isEmpty(netlink)) {
            return;
        }
        List<Selection> selections = new ArrayList<>();
        NetlinkMessage dump = new NetlinkMessage(GET, Netlink.REQUEST | Netlink.DUMP).netfilter(family, 0);
        // The table may be large, so only the selected entries are kept.
        netlink.exchange(dump, NEW, entry -> {
            int entryFamily = entry.get(entry.position());
            List<Netlink.Attribute> attributes = attributes(entry);
            Flow flow = flow(entryFamily, attributes);
            if (selected.test(flow)) {
                selections.add(new Selection(
                        entryFamily,
                        flow.hasReply() ? null : request(GET, entryFamily, attributes),
                        request(DELETE, entryFamily, attributes),
                        expectsReply.test(flow)));
            }
        });
        selections.sort(Comparator.comparing(Selection::expectsReply));
        int polls = 0;
        for (Selection selection : selections) {
            try {
                boolean stale = isStillSelected(netlink, selection, selected);
                for (; stale && selection.expectsReply() && polls < REPLY_POLLS; polls++) {
                    LockSupport.parkNanos(REPLY_POLL.toNanos());
                    stale = isStillSelected(netlink, selection, selected);
                }
                if (stale) {
                    netlink.execute(selection.deletion(), "delete a conntrack entry");
                }
            } catch (LinuxException e) {
                if (e.errno() != LinuxException.ENOENT) {
                    throw e;
                }
            }
        }
    }

    /** A dump takes longer than a handshake, so an unreplied entry may belong to an established connection by now. */
    private static boolean isStillSelected(Netlink netlink, Selection selection, Predicate<Flow> selected)
            throws IOException {
        NetlinkMessage lookup = selection.lookup();
        return lookup == null
                || netlink.request(lookup, NEW).stream()
                        .anyMatch(entry -> selected.test(flow(selection.family(), attributes(entry))));
    }

    private static boolean isEmpty(Netlink netlink) throws IOException {
        // The response has the multipart flag, so only the acknowledgement marks its end.
        NetlinkMessage request =
                new NetlinkMessage(GET_STATISTICS, Netlink.REQUEST | Netlink.ACKNOWLEDGE).netfilter(ANY_FAMILY, 0);
        for (ByteBuffer response : netlink.request(request, GET_STATISTICS)) {
            List<Netlink.Attribute> statistics = attributes(response);
            if (find(statistics, ENTRY_COUNT).isPresent()) {
                return number(statistics, ENTRY_COUNT) == 0;
            }
        }
        return false;
    }

    private static Flow flow(int family, List<Netlink.Attribute> entry) {
        boolean ipv4 = family == LinuxSockets.AF_INET;
        List<Netlink.Attribute> original = nested(entry, ORIGINAL);
        List<Netlink.Attribute> addresses = nested(original, TUPLE_ADDRESSES);
        List<Netlink.Attribute> protocol = nested(original, TUPLE_PROTOCOL);
        return new Flow(
                PROTOCOLS.getOrDefault(number(protocol, PROTOCOL_NUMBER), ""),
                address(addresses, ipv4 ? SOURCE : SOURCE_IPV6),
                number(protocol, SOURCE_PORT),
                address(addresses, ipv4 ? DESTINATION : DESTINATION_IPV6),
                number(protocol, DESTINATION_PORT),
                address(nested(nested(entry, REPLY), TUPLE_ADDRESSES), ipv4 ? SOURCE : SOURCE_IPV6),
                number(entry, STATUS),
                number(nested(nested(entry, PROTOCOL_INFO), TCP_INFO), TCP_STATE) == TCP_ESTABLISHED);
    }

    /**
     * Addresses an entry by its reply tuple, which names the backend. The original tuple would also match a newer
     * connection from the same client port to another backend.
     */
    private static NetlinkMessage request(int type, int family, List<Netlink.Attribute> entry) {
        // Without a tuple the kernel would delete all entries.
        NetlinkMessage message = new NetlinkMessage(type, Netlink.REQUEST | Netlink.ACKNOWLEDGE)
                .netfilter(family, 0)
                .attribute(
                        REPLY | NetlinkMessage.NESTED,
                        find(entry, REPLY).orElseThrow().bytes());
        find(entry, ZONE).ifPresent(zone -> message.attribute(ZONE, zone.bytes()));
        return message;
    }

    private static List<Netlink.Attribute> attributes(ByteBuffer response) {
        return Netlink.attributes(response.position(response.position() + NETFILTER_HEADER_BYTES));
    }

    private static InetAddress address(List<Netlink.Attribute> attributes, int type) {
        return Netlink.address(find(attributes, type).orElseThrow().bytes());
    }

    /** Returns a big-endian attribute, or 0. */
    private static int number(List<Netlink.Attribute> attributes, int type) {
        int number = 0;
        for (byte each : find(attributes, type).map(Netlink.Attribute::bytes).orElse(new byte[0])) {
            number = number << 8 | (each & 0xff);
        }
        return number;
    }

    private static List<Netlink.Attribute> nested(List<Netlink.Attribute> attributes, int type) {
        return find(attributes, type)
                .map(each -> Netlink.attributes(each.value()))
                .orElse(List.of());
    }

    private static Optional<Netlink.Attribute> find(List<Netlink.Attribute> attributes, int type) {
        for (Netlink.Attribute each : attributes) {
            if (each.type() == type) {
                return Optional.of(each);
            }
        }
        return Optional.empty();
    }
}
