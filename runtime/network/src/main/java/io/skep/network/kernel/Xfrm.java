package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;

/**
 * The netlink messages of linux/xfrm.h for ESP in transport mode. The request id (reqid) of a security association (SA)
 * or policy identifies its owner.
 */
final class Xfrm {
    static final int NEW_STATE = 0x10;
    static final int DELETE_STATE = 0x11;
    private static final int GET_STATES = 0x12;
    private static final int NEW_POLICY = 0x13;
    static final int DELETE_POLICY = 0x14;
    private static final int GET_POLICIES = 0x15;
    static final int PUT_POLICY = 0x19;
    private static final int FLUSH_STATES = 0x1c;
    private static final int FLUSH_POLICIES = 0x1d;

    static final int IN = 0;
    static final int OUT = 1;
    static final int ADDRESS_BYTES = 16;

    private static final int ATTRIBUTE_TEMPLATE = 5;
    private static final int ALGORITHM_NAME_BYTES = 64;
    private static final int ESP = 50;
    private static final int SELECTOR_BYTES = 56;
    private static final int STATE_BYTES = 224;
    private static final int STATE_OWNER = 208;
    private static final int STATE_FAMILY = 212;
    private static final int POLICY_BYTES = 168;
    private static final int POLICY_PRIORITY = 152;
    private static final int POLICY_DIRECTION = 160;
    private static final int TEMPLATE_OWNER = 44;

    /** A security association: one direction between two hosts, with one key. */
    record SecurityAssociation(InetAddress from, InetAddress to, int spi) {}

    /** The ports that equal a number in the bits of a mask. */
    record Ports(int number, int mask) {
        static final Ports ANY = new Ports(0, 0);

        static Ports of(int port) {
            return new Ports(port, 0xffff);
        }
    }

    /** The packets that a policy applies to. A {@linkplain #wildcard wildcard} address selects all hosts. */
    record Selector(int direction, int protocol, InetAddress from, Ports fromPorts, InetAddress to, Ports toPorts) {}

    private Xfrm() {}

    /** Returns the wildcard address of an address's family. */
    static InetAddress wildcard(InetAddress address) {
        return Netlink.address(new byte[address.getAddress().length]);
    }

    /** Builds the request that adds an SA without a replay window (struct xfrm_usersa_info). It lacks the keys. */
    static NetlinkMessage add(SecurityAssociation state, int owner) {
        ByteBuffer body = body(STATE_BYTES);
        identify(body, SELECTOR_BYTES, state);
        body.put(SELECTOR_BYTES + 24, state.from().getAddress());
        unlimited(body, SELECTOR_BYTES + 40);
        body.putInt(STATE_OWNER, owner);
        body.putShort(STATE_FAMILY, family(state.to()));
        return message(NEW_STATE, body);
    }

    /** Builds a struct xfrm_algo. */
    static byte[] algorithm(String name, byte[] key) {
        return named(name, 4 + key.length).putInt(8 * key.length).put(key).array();
    }

    /** Builds a struct xfrm_algo_aead or xfrm_algo_auth, whose integrity check value has a length. */
    static byte[] algorithm(String name, byte[] key, int checkBits) {
        return named(name, 8 + key.length)
                .putInt(8 * key.length)
                .putInt(checkBits)
                .put(key)
                .array();
    }

    private static ByteBuffer named(String name, int moreBytes) {
        return body(ALGORITHM_NAME_BYTES + moreBytes)
                .put(name.getBytes(StandardCharsets.US_ASCII))
                .position(ALGORITHM_NAME_BYTES);
    }

    static NetlinkMessage delete(SecurityAssociation state) {
        ByteBuffer body = body(24);
        body.put(0, state.to().getAddress());
        bigEndian(body, 16, state.spi());
        body.putShort(20, family(state.to()));
        body.put(22, (byte) ESP);
        return message(DELETE_STATE, body);
    }

    /**
     * Builds the request that adds or replaces a policy (struct xfrm_userpolicy_info and xfrm_user_tmpl). Without the
     * SA, the kernel drops the selected packets.
     *
     * @param priority the lowest one takes precedence
     */
    static NetlinkMessage policy(Selector selector, int priority, SecurityAssociation state, int owner) {
        ByteBuffer body = selected(body(POLICY_BYTES), selector);
        unlimited(body, SELECTOR_BYTES);
        body.putInt(POLICY_PRIORITY, priority);
        body.put(POLICY_DIRECTION, (byte) selector.direction());
        byte[] templateBytes = new byte[64];
        ByteBuffer template = ByteBuffer.wrap(templateBytes).order(ByteOrder.nativeOrder());
        identify(template, 0, state);
        template.putShort(24, family(state.to()));
        template.put(28, state.from().getAddress());
        template.putInt(TEMPLATE_OWNER, owner);
        template.putInt(52, -1).putInt(56, -1).putInt(60, -1);
        return message(PUT_POLICY, body).attribute(ATTRIBUTE_TEMPLATE, templateBytes);
    }

    static NetlinkMessage deletePolicy(Selector selector) {
        return message(DELETE_POLICY, selected(body(64), selector).put(60, (byte) selector.direction()));
    }

    /** Sends a request of {@link #add}. Another engine on this host may have been first, with the same keys. */
    static void addIfAbsent(Netlink netlink, SecurityAssociation state, NetlinkMessage request) throws IOException {
        try {
            netlink.execute(
                    request, "add IPsec state from " + Subnet.text(state.from()) + " to " + Subnet.text(state.to()));
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.EEXIST) {
                throw e;
            }
        }
    }

    static void deleteIfPresent(Netlink netlink, NetlinkMessage message) throws IOException {
        try {
            netlink.execute(message, "delete IPsec state or policy");
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.ESRCH && e.errno() != LinuxException.ENOENT) {
                throw e;
            }
        }
    }

    /** Whether a notification of this type reports the removal of SAs or policies. */
    static boolean isRemoval(int type) {
        return type == DELETE_STATE || type == DELETE_POLICY || type == FLUSH_STATES || type == FLUSH_POLICIES;
    }

    static Set<SecurityAssociation> states(Netlink netlink, int owner) throws IOException {
        Set<SecurityAssociation> states = new HashSet<>();
        NetlinkMessage all = new NetlinkMessage(GET_STATES, Netlink.REQUEST | Netlink.DUMP);
        for (ByteBuffer each : netlink.request(all, NEW_STATE)) {
            int start = each.position();
            if (each.getInt(start + STATE_OWNER) == owner) {
                int family = each.getShort(start + STATE_FAMILY);
                states.add(new SecurityAssociation(
                        address(each, SELECTOR_BYTES + 24, family),
                        address(each, SELECTOR_BYTES, family),
                        bigEndian(each, SELECTOR_BYTES + 16)));
            }
        }
        return states;
    }

    static Set<Selector> policies(Netlink netlink, int owner) throws IOException {
        Set<Selector> policies = new HashSet<>();
        NetlinkMessage all = new NetlinkMessage(GET_POLICIES, Netlink.REQUEST | Netlink.DUMP);
        for (ByteBuffer each : netlink.request(all, NEW_POLICY)) {
            int start = each.position();
            int family = each.getShort(start + 40);
            Selector selector = new Selector(
                    each.get(start + POLICY_DIRECTION),
                    each.get(start + 44) & 0xff,
                    address(each, 16, family),
                    ports(each, 36),
                    address(each, 0, family),
                    ports(each, 32));
            if (Netlink.attributes(each.position(start + POLICY_BYTES)).stream()
                    .anyMatch(more -> more.type() == ATTRIBUTE_TEMPLATE
                            && more.value().getInt(more.value().position() + TEMPLATE_OWNER) == owner)) {
                policies.add(selector);
            }
        }
        return policies;
    }

    private static NetlinkMessage message(int type, ByteBuffer body) {
        int[] numbers = new int[body.capacity()];
        Arrays.setAll(numbers, body::get);
        return new NetlinkMessage(type, Netlink.REQUEST | Netlink.ACKNOWLEDGE).bytes(numbers);
    }

    private static ByteBuffer body(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
    }

    /** Writes a struct xfrm_id. */
    private static void identify(ByteBuffer body, int at, SecurityAssociation state) {
        body.put(at, state.to().getAddress());
        bigEndian(body, at + 16, state.spi());
        body.put(at + 20, (byte) ESP);
    }

    /** Writes a struct xfrm_selector. */
    private static ByteBuffer selected(ByteBuffer body, Selector selector) {
        body.put(0, selector.to().getAddress());
        body.put(16, selector.from().getAddress());
        bigEndian(
                body, 32, selector.toPorts().number() << 16 | selector.toPorts().mask());
        bigEndian(
                body,
                36,
                selector.fromPorts().number() << 16 | selector.fromPorts().mask());
        body.putShort(40, family(selector.to()));
        body.put(42, prefixLength(selector.to()));
        body.put(43, prefixLength(selector.from()));
        return body.put(44, (byte) selector.protocol());
    }

    private static byte prefixLength(InetAddress address) {
        return (byte) (address.isAnyLocalAddress() ? 0 : 8 * address.getAddress().length);
    }

    /** Writes infinite byte and packet limits for an SA or policy. */
    private static void unlimited(ByteBuffer body, int at) {
        for (int i = 0; i < 4; i++) {
            body.putLong(at + 8 * i, -1);
        }
    }

    private static void bigEndian(ByteBuffer body, int at, int number) {
        body.put(at, ByteBuffer.allocate(4).putInt(number).array());
    }

    private static int bigEndian(ByteBuffer body, int at) {
        return body.duplicate().order(ByteOrder.BIG_ENDIAN).getInt(body.position() + at);
    }

    private static Ports ports(ByteBuffer body, int at) {
        int both = bigEndian(body, at);
        return new Ports(both >>> 16, both & 0xffff);
    }

    private static short family(InetAddress address) {
        return (short) Netlink.family(address.getAddress());
    }

    private static InetAddress address(ByteBuffer body, int at, int family) {
        byte[] bytes = new byte[ADDRESS_BYTES];
        body.get(body.position() + at, bytes);
        return Netlink.address(family == Netlink.family(new byte[4]) ? Arrays.copyOf(bytes, 4) : bytes);
    }
}
