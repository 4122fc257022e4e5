package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Reads a host's IPv4 routing rules, and asks the kernel how it would route a packet. No packet is sent. */
public final class PolicyRouting implements AutoCloseable {
    public static final int MAIN_TABLE = Netlink.ROUTE_TABLE_MAIN;

    // From linux/rtnetlink.h and linux/fib_rules.h. Rules and routes have headers of the same layout.
    private static final int GET_ROUTE = 26;
    private static final int NEW_RULE = 32;
    private static final int DELETE_RULE = 33;
    private static final int GET_RULE = 34;
    private static final int HEADER_BYTES = 12;
    private static final int TYPE_OFFSET = 7;
    private static final int TABLE = 15;
    private static final int ROUTE_MARK = 16;
    private static final int MATCHING_ROUTE = 0x3000;
    private static final int RULE_FROM_LINK = 3;
    private static final int RULE_TARGET = 4;
    private static final int RULE_PRIORITY = 6;
    private static final int RULE_MARK = 10;
    private static final int RULE_MASK = 16;
    private static final int RULE_PROTOCOL = 21;
    private static final int GOTO = 2;

    /**
     * A routing rule.
     *
     * @param target the priority that it jumps to, or 0
     */
    public record Rule(long priority, int table, int target) {}

    /**
     * A route and its table.
     *
     * @param link 0 if it has several or none
     */
    public record TableRoute(
            int table,
            Subnet destination,
            int link,
            @Nullable InetAddress gateway) {}

    private final Netlink netlink;

    public PolicyRouting(NetworkNamespace host) throws IOException {
        netlink = host.run(Netlink::open);
    }

    /** Returns the rules in the order in which they apply. */
    public List<Rule> rules() throws IOException {
        List<Rule> rules = new ArrayList<>();
        netlink.exchange(dump(GET_RULE), NEW_RULE, message -> {
            Map<Integer, Netlink.Attribute> attributes = attributes(message);
            rules.add(new Rule(
                    Integer.toUnsignedLong(number(attributes, RULE_PRIORITY)),
                    number(attributes, TABLE),
                    number(attributes, RULE_TARGET)));
        });
        return rules;
    }

    /** Adds a rule that lets marked packets from a link skip all rules before its target. */
    public void addJump(Rule jump, String link, int mark, int mask) throws IOException {
        netlink.execute(
                jump(NEW_RULE, Netlink.CREATE, jump)
                        .attribute(RULE_FROM_LINK, link)
                        .attribute(RULE_MARK, mark)
                        .attribute(RULE_MASK, mask)
                        .attribute(RULE_PROTOCOL, new byte[] {Netlink.ROUTE_PROTOCOL_KERNEL}),
                "add routing rule " + jump.priority());
    }

    public void deleteJump(Rule jump) throws IOException {
        netlink.execute(jump(DELETE_RULE, 0, jump), "delete routing rule " + jump.priority());
    }

    private static NetlinkMessage jump(int type, int flags, Rule jump) {
        return new NetlinkMessage(type, Netlink.REQUEST | Netlink.ACKNOWLEDGE | flags)
                .bytes(LinuxSockets.AF_INET, 0, 0, 0, 0, 0, 0, GOTO)
                .number(0)
                .attribute(RULE_PRIORITY, (int) jump.priority())
                .attribute(RULE_TARGET, jump.target());
    }

    /** Returns the unicast routes of the main table. */
    public List<TableRoute> mainRoutes() throws IOException {
        List<TableRoute> routes = new ArrayList<>();
        netlink.exchange(
                dump(GET_ROUTE),
                Netlink.NEW_ROUTE,
                message -> unicast(message)
                        .filter(route -> route.table() == MAIN_TABLE)
                        .ifPresent(routes::add));
        return routes;
    }

    /** Returns the route of a packet from this host; empty if the destination is local or unreachable. */
    public Optional<TableRoute> lookUp(InetAddress to, int mark) throws IOException {
        NetlinkMessage request = new NetlinkMessage(GET_ROUTE, Netlink.REQUEST)
                .bytes(LinuxSockets.AF_INET, Integer.SIZE, 0, 0, 0, 0, 0, 0)
                .number(MATCHING_ROUTE)
                .attribute(Netlink.ROUTE_DESTINATION, to.getAddress())
                .attribute(ROUTE_MARK, mark);

        try {
            return unicast(netlink.request(request, Netlink.NEW_ROUTE).getFirst());
        } catch (LinuxException _) {
            // Each type of rejecting route has its own errno.
            return Optional.empty();
        }
    }

    private static NetlinkMessage dump(int type) {
        return new NetlinkMessage(type, Netlink.REQUEST | Netlink.DUMP)
                .bytes(LinuxSockets.AF_INET, 0, 0, 0, 0, 0, 0, 0)
                .number(0);
    }

    private static Optional<TableRoute> unicast(ByteBuffer message) {
        if (message.get(message.position() + TYPE_OFFSET) != Netlink.ROUTE_UNICAST) {
            return Optional.empty();
        }
        Map<Integer, Netlink.Attribute> attributes = attributes(message);
        Netlink.Attribute destination = attributes.get(Netlink.ROUTE_DESTINATION);
        Netlink.Attribute gateway = attributes.get(Netlink.ROUTE_GATEWAY);
        return Optional.of(new TableRoute(
                number(attributes, TABLE),
                new Subnet(
                        Netlink.address(destination == null ? new byte[4] : destination.bytes()),
                        message.get(message.position() + 1)),
                number(attributes, Netlink.ROUTE_LINK),
                gateway == null ? null : Netlink.address(gateway.bytes())));
    }

    private static Map<Integer, Netlink.Attribute> attributes(ByteBuffer message) {
        Map<Integer, Netlink.Attribute> byType = new HashMap<>();
        Netlink.attributes(message.duplicate().position(message.position() + HEADER_BYTES))
                .forEach(each -> byType.put(each.type(), each));
        return byType;
    }

    private static int number(Map<Integer, Netlink.Attribute> attributes, int type) {
        Netlink.Attribute attribute = attributes.get(type);
        return attribute == null
                ? 0
                : attribute.value().getInt(attribute.value().position());
    }

    @Override
    public void close() throws IOException {
        netlink.close();
    }
}
