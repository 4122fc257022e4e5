package io.skep.network.kernel;

import com.google.protobuf.ByteString;
import io.skep.common.Subnet;
import io.skep.linux.LinuxException;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Encrypts the VXLAN traffic of encrypted overlay networks and drops their unencrypted traffic. It uses ESP in
 * transport mode, with the same keys and SPIs as Docker Engine.
 *
 * <p>Each peer has an inbound security association (SA) for every key, an outbound SA for the primary key, and a policy
 * that applies the outbound SA to marked packets. nftables rules mark the packets of encrypted networks. All state is
 * in the kernel and is reconciled with the desired state, so a restarted daemon reuses it.
 *
 * <p>Two independent mechanisms prevent cleartext from leaving. If the policies are missing, an nftables rule drops the
 * packets. If the nftables rules are missing, as after a firewall reload, a fallback policy selects the packets by UDP
 * source port and requires ESP for every destination.
 *
 * <p>Not thread-safe.
 */
public final class Ipsec {
    /**
     * The firewall mark of packets to encrypt, and the request id (reqid) of the SAs. Docker Engine uses the same
     * value.
     */
    static final int MARK = 0xd0c4e3;

    /** The source ports of encrypted networks. Other VXLAN links use ephemeral ports, which begin at 1024 or above. */
    static final int SOURCE_PORT_FIRST = 0x300;

    static final int SOURCE_PORT_LAST = 0x3ff;
    private static final int SOURCE_PORT_MASK = 0xff00;

    static final int NEW_STATE = 0x10;
    static final int DELETE_STATE = 0x11;
    private static final int GET_STATES = 0x12;
    private static final int NEW_POLICY = 0x13;
    static final int DELETE_POLICY = 0x14;
    private static final int GET_POLICIES = 0x15;
    static final int PUT_POLICY = 0x19;
    private static final int FLUSH_STATES = 0x1c;
    private static final int FLUSH_POLICIES = 0x1d;

    private static final int ATTRIBUTE_TEMPLATE = 5;
    private static final int ATTRIBUTE_CIPHER = 18;
    private static final int ATTRIBUTE_MARK = 21;
    private static final String CIPHER = "rfc4106(gcm(aes))";
    private static final int CIPHER_NAME_BYTES = 64;
    private static final int CHECK_BITS = 64;
    private static final int ESP = 50;
    private static final int UDP = 17;
    private static final int OUT = 1;
    private static final int ADDRESS_BYTES = 16;
    private static final int SELECTOR_BYTES = 56;
    private static final int STATE_BYTES = 224;
    private static final int STATE_OWNER = 208;
    private static final int STATE_FAMILY = 212;
    private static final int FNV_OFFSET = 0x811c9dc5;
    private static final int FNV_PRIME = 0x01000193;

    private static final String TABLE = "skep_encrypted";

    /** The error message for a node that cannot run encrypted networks. */
    public static final String UNSUPPORTED =
            "the kernel of this node has no ESP support; install the esp4 and gcm modules";

    private final NetworkNamespace host;

    /**
     * An encryption key shared by all nodes.
     *
     * @param bytes the 16-byte key
     * @param tag identifies the key across rotations
     */
    public record Key(ByteString bytes, int tag) {}

    /**
     * The desired IPsec configuration.
     *
     * @param local data path address of this host
     * @param port UDP port of VXLAN
     * @param keys the primary key first
     * @param peers data path addresses of the other hosts
     * @param vnis VNIs of the encrypted networks
     */
    public record Config(InetAddress local, int port, List<Key> keys, Set<InetAddress> peers, Set<Integer> vnis) {
        public Config {
            keys = List.copyOf(keys);
            peers = Set.copyOf(peers);
            vnis = Set.copyOf(vnis);
        }
    }

    /** A security association: one direction between two hosts, with one key. */
    record SecurityAssociation(InetAddress from, InetAddress to, int spi) {}

    /**
     * An outbound XFRM policy.
     *
     * @param from the wildcard address, as is {@code to}, for the fallback policy that selects by source port
     */
    private record Policy(InetAddress from, InetAddress to, int port) {
        static Policy bySourcePorts(Config paths) {
            InetAddress any = Netlink.address(new byte[paths.local().getAddress().length]);
            return new Policy(any, any, paths.port());
        }

        NetlinkMessage deletion() {
            return to.isAnyLocalAddress()
                    ? message(
                            DELETE_POLICY, selectedBySourcePorts(body(64), this).put(60, (byte) OUT))
                    : deletePolicy(from, to, port);
        }
    }

    public Ipsec(NetworkNamespace host) {
        this.host = host;
    }

    /**
     * Moves the primary key to the front. As in Docker Engine it is the middle one, which every node has during a
     * rotation.
     */
    public static List<Key> primaryFirst(List<Key> keys) {
        List<Key> sorted = new ArrayList<>(keys);
        sorted.sort(Comparator.comparingInt(Key::tag));
        if (sorted.size() > 1) {
            sorted.addFirst(sorted.remove(1));
        }
        return sorted;
    }

    /** Returns whether the kernel supports ESP, by adding and deleting a test SA. */
    public static boolean isSupported(NetworkNamespace host) {
        // These addresses are reserved for documentation, so no real host has them.
        SecurityAssociation probe =
                new SecurityAssociation(Subnet.address("192.0.2.1"), Subnet.address("192.0.2.2"), MARK);
        try {
            return host.run(() -> {
                try (Netlink netlink = Netlink.openForXfrm()) {
                    netlink.execute(add(probe, new Key(ByteString.copyFrom(new byte[16]), 0)), "add IPsec state");
                    netlink.execute(delete(probe), "delete IPsec state");
                    return true;
                }
            });
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Applies a configuration.
     *
     * @param only whether to delete all other SAs and policies that an engine created
     */
    public void apply(Config wanted, boolean only) throws IOException {
        host.run(() -> {
            try (Netlink netlink = Netlink.openForXfrm()) {
                Set<SecurityAssociation> before = states(netlink);
                Set<SecurityAssociation> now = new HashSet<>();
                Set<Policy> others = policies(netlink);
                Policy general = Policy.bySourcePorts(wanted);
                if (!wanted.vnis().isEmpty() && !others.remove(general)) {
                    netlink.execute(requireEncryption(general), "add the IPsec policy that requires encryption");
                }
                for (InetAddress peer : wanted.peers()) {
                    for (Key key : wanted.keys()) {
                        put(netlink, state(peer, wanted.local(), key), key, before, now);
                    }
                    Key own = wanted.keys().getFirst();
                    SecurityAssociation out = state(wanted.local(), peer, own);
                    put(netlink, out, own, before, now);
                    netlink.execute(policy(out, wanted.port()), "add IPsec policy for " + Subnet.text(peer));
                    others.remove(new Policy(wanted.local(), peer, wanted.port()));
                }
                if (!only) {
                    return true;
                }
                for (Policy each : others) {
                    deleteIfPresent(netlink, each.deletion());
                }
                before.removeAll(now);
                for (SecurityAssociation each : before) {
                    deleteIfPresent(netlink, delete(each));
                }
            }
            return true;
        });
        Nftables.run(host, rules(wanted));
    }

    /** Compares the kernel with the state that {@link #apply} created, and repairs it. */
    public void compare(NftablesComparison comparison, Config wanted) throws IOException {
        String where = "encrypted networks";
        NetworkDiff differences = comparison.differences();
        differences.reconcile(
                "IPsec configuration",
                () -> {
                    comparison.compare(
                            where, host, family(wanted) + " " + TABLE, draft -> Nftables.run(draft, rules(wanted)));
                    for (String each : host.run(() -> missing(wanted))) {
                        differences.add(where, each, NetworkDiff.RESTART_ENGINE);
                    }
                },
                () -> apply(wanted, false));
    }

    private static List<String> missing(Config wanted) throws IOException {
        try (Netlink netlink = Netlink.openForXfrm()) {
            Set<Policy> policies = policies(netlink);
            Set<SecurityAssociation> states = states(netlink);
            InetAddress local = wanted.local();
            List<String> missing = new ArrayList<>();
            if (!policies.contains(Policy.bySourcePorts(wanted))) {
                missing.add("the IPsec policy that requires encryption is missing");
            }
            for (InetAddress peer : wanted.peers()) {
                if (!policies.contains(new Policy(local, peer, wanted.port()))
                        || !states.contains(state(local, peer, wanted.keys().getFirst()))
                        || !wanted.keys().stream().allMatch(key -> states.contains(state(peer, local, key)))) {
                    missing.add("an IPsec state or policy for node " + Subnet.text(peer) + " is missing");
                }
            }
            return missing;
        }
    }

    private static String family(Config wanted) {
        return wanted.local().getAddress().length == 4 ? "ip" : "ip6";
    }

    private static void put(
            Netlink netlink,
            SecurityAssociation state,
            Key key,
            Set<SecurityAssociation> before,
            Set<SecurityAssociation> now)
            throws IOException {
        now.add(state);
        if (before.contains(state)) {
            return;
        }
        try {
            netlink.execute(
                    add(state, key),
                    "add IPsec state from " + Subnet.text(state.from()) + " to " + Subnet.text(state.to()));
        } catch (LinuxException e) {
            // Another engine on this host may have added the SA. The same SPI implies the same key.
            if (e.errno() != LinuxException.EEXIST) {
                throw e;
            }
        }
    }

    private static void deleteIfPresent(Netlink netlink, NetlinkMessage message) throws IOException {
        try {
            netlink.execute(message, "delete IPsec state or policy");
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.ESRCH && e.errno() != LinuxException.ENOENT) {
                throw e;
            }
        }
    }

    static SecurityAssociation state(InetAddress from, InetAddress to, Key key) {
        return new SecurityAssociation(from, to, spi(from, to, key.tag()));
    }

    /** Returns the security parameter index (SPI), which both hosts derive independently. */
    static int spi(InetAddress from, InetAddress to, int tag) {
        ByteBuffer hashed = ByteBuffer.allocate(2 * ADDRESS_BYTES + 4)
                .put(mapped(from))
                .putInt(tag)
                .put(mapped(to));
        int hash = FNV_OFFSET;
        for (byte each : hashed.array()) {
            hash = (hash ^ (each & 0xff)) * FNV_PRIME;
        }
        return hash;
    }

    private static byte[] mapped(InetAddress address) {
        byte[] bytes = address.getAddress();
        byte[] mapped = new byte[ADDRESS_BYTES];
        if (bytes.length == 4) {
            mapped[10] = (byte) 0xff;
            mapped[11] = (byte) 0xff;
        }
        System.arraycopy(bytes, 0, mapped, ADDRESS_BYTES - bytes.length, bytes.length);
        return mapped;
    }

    // ---- messages

    private static NetlinkMessage message(int type, ByteBuffer body) {
        byte[] bytes = bytes(body);
        int[] numbers = new int[bytes.length];
        for (int i = 0; i < bytes.length; i++) {
            numbers[i] = bytes[i];
        }
        return new NetlinkMessage(type, Netlink.REQUEST | Netlink.ACKNOWLEDGE).bytes(numbers);
    }

    private static ByteBuffer body(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
    }

    private static byte[] bytes(ByteBuffer body) {
        byte[] bytes = new byte[body.capacity()];
        body.get(0, bytes);
        return bytes;
    }

    private static void address(ByteBuffer body, int at, InetAddress address) {
        body.put(at, address.getAddress());
    }

    private static void bigEndian(ByteBuffer body, int at, int number) {
        body.put(at, ByteBuffer.allocate(4).putInt(number).array());
    }

    private static short family(InetAddress address) {
        return (short) Netlink.family(address.getAddress());
    }

    /** Writes infinite byte and packet limits for an SA or policy. */
    private static void unlimited(ByteBuffer body, int at) {
        for (int i = 0; i < 4; i++) {
            body.putLong(at + 8 * i, -1);
        }
    }

    /** Builds the request that adds a security association (struct xfrm_usersa_info). */
    static NetlinkMessage add(SecurityAssociation state, Key key) {
        ByteBuffer body = body(STATE_BYTES);
        address(body, SELECTOR_BYTES, state.to());
        bigEndian(body, SELECTOR_BYTES + 16, state.spi());
        body.put(SELECTOR_BYTES + 20, (byte) ESP);
        address(body, SELECTOR_BYTES + 24, state.from());
        unlimited(body, SELECTOR_BYTES + 40);
        body.putInt(STATE_OWNER, MARK);
        body.putShort(STATE_FAMILY, family(state.to()));
        ByteBuffer cipher = body(CIPHER_NAME_BYTES + 8 + key.bytes().size() + 4);
        cipher.put(0, CIPHER.getBytes(StandardCharsets.US_ASCII));
        cipher.putInt(CIPHER_NAME_BYTES, 8 * (key.bytes().size() + 4));
        cipher.putInt(CIPHER_NAME_BYTES + 4, CHECK_BITS);
        cipher.put(CIPHER_NAME_BYTES + 8, key.bytes().toByteArray());
        bigEndian(cipher, CIPHER_NAME_BYTES + 8 + key.bytes().size(), state.spi());
        return message(NEW_STATE, body).attribute(ATTRIBUTE_CIPHER, bytes(cipher));
    }

    static NetlinkMessage delete(SecurityAssociation state) {
        ByteBuffer body = body(24);
        address(body, 0, state.to());
        bigEndian(body, 16, state.spi());
        body.putShort(20, family(state.to()));
        body.put(22, (byte) ESP);
        return message(DELETE_STATE, body);
    }

    /** Writes a policy's traffic selector (struct xfrm_selector). */
    private static ByteBuffer selected(ByteBuffer body, InetAddress from, InetAddress to, int port) {
        byte length = (byte) (8 * to.getAddress().length);
        address(body, 0, to);
        address(body, 16, from);
        bigEndian(body, 32, port << 16 | 0xffff);
        body.putShort(40, family(to));
        body.put(42, length);
        body.put(43, length);
        body.put(44, (byte) UDP);
        return body;
    }

    private static ByteBuffer selectedBySourcePorts(ByteBuffer body, Policy policy) {
        selected(body, policy.from(), policy.to(), policy.port());
        bigEndian(body, 36, SOURCE_PORT_FIRST << 16 | SOURCE_PORT_MASK);
        // No prefixes: any source, any destination.
        return body.put(42, (byte) 0).put(43, (byte) 0);
    }

    /**
     * Builds the fallback policy, which encrypts with any SA for the destination. Without an SA, the kernel drops the
     * packet.
     */
    private static NetlinkMessage requireEncryption(Policy policy) {
        ByteBuffer body = selectedBySourcePorts(body(168), policy);
        unlimited(body, SELECTOR_BYTES);
        // The priority: policies that name an SA take precedence.
        body.putInt(152, 1);
        body.put(160, (byte) OUT);
        return message(PUT_POLICY, body)
                .attribute(ATTRIBUTE_TEMPLATE, template(new SecurityAssociation(policy.from(), policy.to(), 0)));
    }

    private static byte[] mark() {
        return body(8).putInt(MARK).putInt(-1).array();
    }

    /** Builds the policy that encrypts marked packets with an SA (struct xfrm_userpolicy_info and xfrm_user_tmpl). */
    static NetlinkMessage policy(SecurityAssociation state, int port) {
        ByteBuffer body = selected(body(168), state.from(), state.to(), port);
        unlimited(body, SELECTOR_BYTES);
        body.put(160, (byte) OUT);
        return message(PUT_POLICY, body)
                .attribute(ATTRIBUTE_TEMPLATE, template(state))
                .attribute(ATTRIBUTE_MARK, mark());
    }

    private static byte[] template(SecurityAssociation state) {
        ByteBuffer template = body(64);
        address(template, 0, state.to());
        bigEndian(template, 16, state.spi());
        template.put(20, (byte) ESP);
        template.putShort(24, family(state.to()));
        address(template, 28, state.from());
        template.putInt(44, MARK);
        template.putInt(52, -1).putInt(56, -1).putInt(60, -1);
        return bytes(template);
    }

    static NetlinkMessage deletePolicy(InetAddress from, InetAddress to, int port) {
        ByteBuffer body = selected(body(64), from, to, port);
        body.put(60, (byte) OUT);
        return message(DELETE_POLICY, body).attribute(ATTRIBUTE_MARK, mark());
    }

    // ---- kernel state

    /** Whether a notification of this type reports the removal of SAs or policies. */
    static boolean isRemoval(int type) {
        return type == DELETE_STATE || type == DELETE_POLICY || type == FLUSH_STATES || type == FLUSH_POLICIES;
    }

    private static InetAddress address(ByteBuffer body, int at, int family) {
        byte[] bytes = new byte[ADDRESS_BYTES];
        body.get(body.position() + at, bytes);
        return Netlink.address(family == Netlink.family(new byte[4]) ? Arrays.copyOf(bytes, 4) : bytes);
    }

    private static Set<SecurityAssociation> states(Netlink netlink) throws IOException {
        Set<SecurityAssociation> states = new HashSet<>();
        NetlinkMessage all = new NetlinkMessage(GET_STATES, Netlink.REQUEST | Netlink.DUMP);
        for (ByteBuffer each : netlink.request(all, NEW_STATE)) {
            int start = each.position();
            if (each.getInt(start + STATE_OWNER) == MARK) {
                int family = each.getShort(start + STATE_FAMILY);
                int number = each.duplicate().getInt(start + SELECTOR_BYTES + 16);
                states.add(new SecurityAssociation(
                        address(each, SELECTOR_BYTES + 24, family), address(each, SELECTOR_BYTES, family), number));
            }
        }
        return states;
    }

    private static Set<Policy> policies(Netlink netlink) throws IOException {
        Set<Policy> policies = new HashSet<>();
        NetlinkMessage all = new NetlinkMessage(GET_POLICIES, Netlink.REQUEST | Netlink.DUMP);
        for (ByteBuffer each : netlink.request(all, NEW_POLICY)) {
            int family = each.getShort(each.position() + 40);
            int port = each.duplicate().getShort(each.position() + 32) & 0xffff;
            Policy policy = new Policy(address(each, 16, family), address(each, 0, family), port);
            each.position(each.position() + 168);
            if (Netlink.attributes(each).stream()
                    .anyMatch(more -> more.type() == ATTRIBUTE_TEMPLATE
                            && more.value().getInt(more.value().position() + 44) == MARK)) {
                policies.add(policy);
            }
        }
        return policies;
    }

    // ---- nftables rules

    /** Returns the nftables rules that mark packets for encryption, and drop inbound and outbound cleartext. */
    static String rules(Config wanted) {
        String family = family(wanted);
        String begin = Nftables.deletion(family + " " + TABLE);
        if (wanted.vnis().isEmpty()) {
            return begin;
        }
        // The VNI is at bit 96: after the 8-byte UDP header and the first 4 bytes of the VXLAN header.
        String packets = "udp dport %d @th,96,24 { %s }"
                .formatted(
                        wanted.port(),
                        new TreeSet<>(wanted.vnis())
                                .stream().map(String::valueOf).collect(Collectors.joining(", ")));
        // Only the source ports identify the routing mesh traffic of an encrypted ingress network.
        String bySourcePorts =
                "udp sport %d-%d udp dport %d".formatted(SOURCE_PORT_FIRST, SOURCE_PORT_LAST, wanted.port());
        return begin + """
                table %s %s {
                 chain out {
                  type route hook output priority mangle; policy accept;
                  %s meta mark set %#x
                 }
                 chain last {
                  type filter hook output priority filter; policy accept;
                  %s rt ipsec missing drop
                  %s rt ipsec missing drop
                 }
                 chain in {
                  type filter hook input priority raw; policy accept;
                  meta secpath missing %s drop
                 }
                }
                """.formatted(family, TABLE, packets, MARK, packets, bySourcePorts, packets);
    }
}
