package io.skep.network.service;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxSockets;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetlinkMessage;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesCounts;
import io.skep.network.service.ServiceNetwork.Port;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An atomic nftables transaction on the rules that load-balance virtual IPs to tasks inside a container's namespace.
 *
 * <pre>{@code
 * table ip skep_services {
 *   map services { 10.0.1.5 : goto s10.0.1.5 }
 *   chain output { type nat hook output priority -100; ct direction original ip daddr vmap @services }
 *   chain s10.0.1.5 { dnat to numgen inc mod 2 map { 0 : 10.0.1.6, 1 : 10.0.1.7 }; dnat to 10.0.1.6 }
 * }
 * }</pre>
 *
 * <p>Updating a service replaces the rules of its chain. NAT rules see only the first packet of a connection, so
 * established connections keep their task.
 *
 * <p>The last rule is a fallback without a map. A packet that is passing the old rules during an update finds their map
 * already empty, and its connection would stay untranslated.
 *
 * <p>All tasks with published ports share the ingress network, regardless of their stack. That interface therefore
 * allows only ICMP and inbound connections to the targets of published ports.
 */
final class VipRules {
    static final String TABLE = "skep_services";

    private static final String SERVICES = "services";
    private static final String OUTPUT = "output";
    private static final String PREROUTING = "prerouting";
    private static final String ANY_MAP = "__map%d";

    private static final int BEGIN = 16;
    private static final int END = 17;
    private static final int SUBSYSTEM = 10;
    private static final int NEW_TABLE = SUBSYSTEM << 8;
    private static final int GET_TABLE = SUBSYSTEM << 8 | 1;
    private static final int DELETE_TABLE = SUBSYSTEM << 8 | 2;
    private static final int NEW_CHAIN = SUBSYSTEM << 8 | 3;
    private static final int DELETE_CHAIN = SUBSYSTEM << 8 | 5;
    private static final int NEW_RULE = SUBSYSTEM << 8 | 6;
    private static final int DELETE_RULES = SUBSYSTEM << 8 | 8;
    private static final int NEW_SET = SUBSYSTEM << 8 | 9;
    private static final int NEW_ELEMENT = SUBSYSTEM << 8 | 12;
    private static final int DELETE_ELEMENT = SUBSYSTEM << 8 | 14;

    private static final int HOOK_PREROUTING = 0;
    private static final int HOOK_INPUT = 1;
    private static final int HOOK_OUTPUT = 3;
    private static final int PRIORITY_FILTER = 0;
    private static final int DROP = 0;
    private static final int ACCEPT = 1;
    private static final int META_INPUT_LINK = 6;
    private static final int META_OUTPUT_LINK = 7;
    private static final int LINK_NAME_BYTES = 16;
    private static final int CONNECTION_STATE = 0;
    private static final int ESTABLISHED_OR_RELATED = 2 | 4;
    private static final int NOT_EQUAL = 1;
    private static final int ICMP = 1;
    private static final int ICMP_IPV6 = 58;
    private static final int PRIORITY_DESTINATION = -100;
    private static final int MAP = 8;
    private static final int MAP_WITHOUT_NAME = 1 | 2 | MAP;
    private static final int TYPE_INTEGER = 4;
    private static final int TYPE_VERDICT = 0xffffff00;
    private static final int GOTO = -4;
    private static final int TO_VERDICT = 0;
    private static final int REGISTER = 1;
    private static final int LINK = 0;
    private static final int NETWORK_HEADER = 1;
    private static final int TRANSPORT_HEADER = 2;
    private static final int DESTINATION_PORT = 2;
    private static final int META_PROTOCOL = 16;
    private static final int CONNECTION_DIRECTION = 1;
    private static final int TCP = 6;

    /** The kernel constants that differ between IPv4 and IPv6. */
    private enum Family {
        IPV4(LinuxSockets.AF_INET, 4, 16, 7, 3),
        IPV6(LinuxSockets.AF_INET6, 16, 24, 8, 4);

        final int number;
        final int bytes;
        final int destination;
        final int type;
        final int portUnreachable;

        Family(int number, int bytes, int destination, int type, int portUnreachable) {
            this.number = number;
            this.bytes = bytes;
            this.destination = destination;
            this.type = type;
            this.portUnreachable = portUnreachable;
        }
    }

    /** A container's link in the ingress network, and its IPv4 address there. */
    record IngressLink(String name, InetAddress address) {}

    private final NetlinkMessage request = new NetlinkMessage(BEGIN, Netlink.REQUEST).netfilter(LINK, SUBSYSTEM);
    private final Family family;
    private int maps;
    private int rules;
    private int elements;

    /** @param six whether the rules are for IPv6 virtual IPs, which have a separate table */
    VipRules(boolean six) {
        family = six ? Family.IPV6 : Family.IPV4;
    }

    /**
     * Replaces the table, and redirects published ports on the ingress network to their target ports, because other
     * nodes send to the published ones.
     *
     * @param ingress null if the container is not on that network
     */
    VipRules createTable(@Nullable IngressLink ingress, List<Port> ports) {
        // Create the table first, so that the deletion succeeds even if it did not exist.
        message(NEW_TABLE, Netlink.CREATE).attribute(1, TABLE);
        message(DELETE_TABLE, 0).attribute(1, TABLE);
        message(NEW_TABLE, Netlink.CREATE).attribute(1, TABLE);
        message(NEW_SET, Netlink.CREATE)
                .attribute(1, TABLE)
                .attribute(2, SERVICES)
                .bigEndian(3, MAP)
                .bigEndian(4, family.type)
                .bigEndian(5, family.bytes)
                .bigEndian(6, TYPE_VERDICT)
                .bigEndian(10, ++maps);
        hook(OUTPUT, HOOK_OUTPUT);
        rule(OUTPUT, () -> {
            // This match is always true, but enables conntrack, without which the kernel skips NAT chains. The reject
            // rules depend on it too.
            expression("ct", () -> request.bigEndian(1, REGISTER).bigEndian(2, CONNECTION_DIRECTION));
            equal((byte) 0);
            payload(NETWORK_HEADER, family.destination, family.bytes);
            lookup(SERVICES, 0, TO_VERDICT);
        });
        if (ingress != null) {
            isolate("ingress-in", HOOK_INPUT, META_INPUT_LINK, ingress.name(), ports);
            isolate("ingress-out", HOOK_OUTPUT, META_OUTPUT_LINK, ingress.name(), List.of());
            if (!ports.isEmpty()) {
                redirect(ingress.address(), ports);
            }
        }
        return this;
    }

    /** Drops new connections on a link, except ICMP and those to the targets of these ports. */
    private void isolate(String chain, int hook, int linkKey, String link, List<Port> open) {
        hook(chain, hook, "filter", PRIORITY_FILTER);
        rule(chain, () -> {
            meta(linkKey);
            differs(Arrays.copyOf(link.getBytes(StandardCharsets.UTF_8), LINK_NAME_BYTES));
            verdict(ACCEPT);
        });
        rule(chain, () -> {
            expression("ct", () -> request.bigEndian(1, REGISTER).bigEndian(2, CONNECTION_STATE));
            expression("bitwise", () -> {
                request.bigEndian(1, REGISTER).bigEndian(2, REGISTER).bigEndian(3, Integer.BYTES);
                value(4, NetlinkMessage.nativeInt(ESTABLISHED_OR_RELATED));
                value(5, new byte[Integer.BYTES]);
            });
            differs(new byte[Integer.BYTES]);
            verdict(ACCEPT);
        });
        rule(chain, () -> {
            meta(META_PROTOCOL);
            equal((byte) (family == Family.IPV4 ? ICMP : ICMP_IPV6));
            verdict(ACCEPT);
        });
        for (Port port : open) {
            rule(chain, () -> {
                meta(META_PROTOCOL);
                equal((byte) protocol(port.protocol()));
                payload(TRANSPORT_HEADER, DESTINATION_PORT, 2);
                equal((byte) (port.target() >> 8), (byte) port.target());
                verdict(ACCEPT);
            });
        }
        rule(chain, () -> verdict(DROP));
    }

    /** Returns whether the table exists. */
    static boolean tableExists(Netlink socket, boolean six) throws IOException {
        NetlinkMessage query = new NetlinkMessage(GET_TABLE, Netlink.REQUEST | Netlink.ACKNOWLEDGE)
                .netfilter((six ? Family.IPV6 : Family.IPV4).number, 0)
                .attribute(1, TABLE);
        try {
            socket.execute(query, "look up nftables table " + TABLE);
            return true;
        } catch (LinuxException e) {
            if (e.errno() == LinuxException.ENOENT) {
                return false;
            }
            throw e;
        }
    }

    /** Deletes the table. */
    VipRules deleteTable() {
        message(NEW_TABLE, Netlink.CREATE).attribute(1, TABLE);
        message(DELETE_TABLE, 0).attribute(1, TABLE);
        return this;
    }

    private void redirect(InetAddress address, List<Port> ports) {
        hook(PREROUTING, HOOK_PREROUTING);
        for (Port port : ports) {
            rule(PREROUTING, () -> {
                payload(NETWORK_HEADER, family.destination, family.bytes);
                equal(address.getAddress());
                meta(META_PROTOCOL);
                equal((byte) protocol(port.protocol()));
                payload(TRANSPORT_HEADER, DESTINATION_PORT, 2);
                equal((byte) (port.published() >> 8), (byte) port.published());
                immediate((byte) (port.target() >> 8), (byte) port.target());
                expression("redir", () -> request.bigEndian(1, REGISTER));
            });
        }
    }

    private static int protocol(String name) {
        return switch (name) {
            case "tcp" -> TCP;
            case "udp" -> 17;
            case "sctp" -> 132;
            default -> throw new IllegalArgumentException("cannot publish a port with unsupported protocol " + name);
        };
    }

    /**
     * Balances a virtual IP across these backends, round robin.
     *
     * @param turn selects the backend that gets the first connection
     * @param known whether it already has a chain
     */
    VipRules put(InetAddress service, List<InetAddress> backends, int turn, boolean known) {
        String chain = chain(service);
        if (known) {
            message(DELETE_RULES, 0).attribute(1, TABLE).attribute(2, chain);
        } else {
            elements++;
            message(NEW_CHAIN, Netlink.CREATE).attribute(1, TABLE).attribute(3, chain);
            message(NEW_ELEMENT, Netlink.CREATE)
                    .attribute(1, TABLE)
                    .attribute(2, SERVICES)
                    .nest(
                            3,
                            () -> request.nest(1, () -> {
                                value(1, service.getAddress());
                                request.nest(
                                        2,
                                        () -> request.nest(
                                                2,
                                                () -> request.bigEndian(1, GOTO).attribute(2, chain)));
                            }));
        }
        if (backends.isEmpty()) {
            rule(chain, () -> {
                meta(META_PROTOCOL);
                equal((byte) TCP);
                expression("reject", () -> request.bigEndian(1, 1).attribute(2, new byte[1]));
            });
            rule(
                    chain,
                    () -> expression(
                            "reject",
                            () -> request.bigEndian(1, 0).attribute(2, new byte[] {(byte) family.portUnreachable})));
            return this;
        }
        if (backends.size() > 1) {
            roundRobin(chain, backends, turn);
        }
        rule(chain, () -> {
            immediate(backends.getFirst().getAddress());
            dnat();
        });
        return this;
    }

    private void roundRobin(String chain, List<InetAddress> backends, int turn) {
        int map = ++maps;
        message(NEW_SET, Netlink.CREATE)
                .attribute(1, TABLE)
                .attribute(2, ANY_MAP)
                .bigEndian(3, MAP_WITHOUT_NAME)
                .bigEndian(4, TYPE_INTEGER)
                .bigEndian(5, 4)
                .bigEndian(6, family.type)
                .bigEndian(7, family.bytes)
                .bigEndian(10, map)
                .nest(9, () -> request.bigEndian(1, backends.size()));
        message(NEW_ELEMENT, Netlink.CREATE)
                .attribute(1, TABLE)
                .attribute(2, ANY_MAP)
                .bigEndian(4, map)
                .nest(3, () -> {
                    for (int i = 0; i < backends.size(); i++) {
                        byte[] place = NetlinkMessage.nativeInt(i);
                        byte[] address = backends.get(Math.floorMod(i + turn, backends.size()))
                                .getAddress();
                        request.nest(1, () -> {
                            value(1, place);
                            value(2, address);
                        });
                    }
                });
        rule(chain, () -> {
            expression(
                    "numgen",
                    () -> request.bigEndian(1, REGISTER)
                            .bigEndian(2, backends.size())
                            .bigEndian(3, 0)
                            .bigEndian(4, 0));
            lookup(ANY_MAP, map, REGISTER);
            dnat();
        });
    }

    VipRules remove(InetAddress service) {
        message(DELETE_ELEMENT, 0)
                .attribute(1, TABLE)
                .attribute(2, SERVICES)
                .nest(3, () -> request.nest(1, () -> value(1, service.getAddress())));
        message(DELETE_RULES, 0).attribute(1, TABLE).attribute(2, chain(service));
        message(DELETE_CHAIN, 0).attribute(1, TABLE).attribute(3, chain(service));
        return this;
    }

    /** Whether a namespace's table has at least the rules and virtual IPs that this transaction would add. */
    boolean isCompleteIn(NetworkNamespace namespace) throws IOException {
        return NftablesCounts.rules(namespace, family.number, TABLE) >= rules
                && NftablesCounts.elements(namespace, family.number, TABLE, SERVICES) >= elements;
    }

    /** Commits the transaction. */
    void apply(Netlink socket) throws IOException {
        if (request.count() == 1) {
            return;
        }
        request.requestAcknowledgment();
        request.next(END, Netlink.REQUEST).netfilter(LINK, SUBSYSTEM);
        socket.execute(request, "update nftables table " + TABLE);
    }

    private static String chain(InetAddress service) {
        return "s" + Subnet.text(service);
    }

    private NetlinkMessage message(int type, int flags) {
        return request.next(type, Netlink.REQUEST | flags).netfilter(family.number, 0);
    }

    private void hook(String chain, int hook) {
        hook(chain, hook, "nat", PRIORITY_DESTINATION);
    }

    private void hook(String chain, int hook, String type, int priority) {
        message(NEW_CHAIN, Netlink.CREATE)
                .attribute(1, TABLE)
                .attribute(3, chain)
                .nest(4, () -> request.bigEndian(1, hook).bigEndian(2, priority))
                .attribute(7, type);
    }

    private void rule(String chain, Runnable expressions) {
        rules++;
        message(NEW_RULE, Netlink.CREATE | Netlink.APPEND)
                .attribute(1, TABLE)
                .attribute(2, chain)
                .nest(4, expressions);
    }

    private void expression(String name, Runnable attributes) {
        request.nest(1, () -> request.attribute(1, name).nest(2, attributes));
    }

    private void payload(int header, int offset, int length) {
        expression(
                "payload",
                () -> request.bigEndian(1, REGISTER)
                        .bigEndian(2, header)
                        .bigEndian(3, offset)
                        .bigEndian(4, length));
    }

    private void equal(byte... value) {
        expression(
                "cmp", () -> request.bigEndian(1, REGISTER).bigEndian(2, 0).nest(3, () -> request.attribute(1, value)));
    }

    private void differs(byte[] value) {
        expression(
                "cmp",
                () -> request.bigEndian(1, REGISTER)
                        .bigEndian(2, NOT_EQUAL)
                        .nest(3, () -> request.attribute(1, value)));
    }

    private void immediate(byte... value) {
        expression("immediate", () -> request.bigEndian(1, REGISTER).nest(2, () -> request.attribute(1, value)));
    }

    private void dnat() {
        expression(
                "nat", () -> request.bigEndian(1, 1).bigEndian(2, family.number).bigEndian(3, REGISTER));
    }

    private void meta(int key) {
        expression("meta", () -> request.bigEndian(1, REGISTER).bigEndian(2, key));
    }

    private void verdict(int code) {
        expression(
                "immediate",
                () -> request.bigEndian(1, TO_VERDICT)
                        .nest(2, () -> request.nest(2, () -> request.bigEndian(1, code))));
    }

    private void lookup(String map, int id, int to) {
        expression("lookup", () -> {
            request.attribute(1, map).bigEndian(2, REGISTER).bigEndian(3, to);
            if (id != 0) {
                request.bigEndian(4, id);
            }
        });
    }

    private void value(int type, byte[] value) {
        request.nest(type, () -> request.attribute(1, value));
    }
}
