package io.skep.network.kernel;

import com.google.protobuf.ByteString;
import io.skep.common.network.Subnet;
import io.skep.network.kernel.Xfrm.Ports;
import io.skep.network.kernel.Xfrm.SecurityAssociation;
import io.skep.network.kernel.Xfrm.Selector;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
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

    private static final int ATTRIBUTE_CIPHER = 18;
    private static final int ATTRIBUTE_MARK = 21;
    private static final String CIPHER = "rfc4106(gcm(aes))";
    private static final int CHECK_BITS = 64;
    private static final int UDP = 17;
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

    /**
     * An outbound XFRM policy.
     *
     * @param from the wildcard address, as is {@code to}, for the fallback policy that selects by source port
     */
    private record Policy(InetAddress from, InetAddress to, int port) {
        static Policy bySourcePorts(Config paths) {
            InetAddress any = Xfrm.wildcard(paths.local());
            return new Policy(any, any, paths.port());
        }

        Selector selector() {
            Ports source = to.isAnyLocalAddress() ? new Ports(SOURCE_PORT_FIRST, SOURCE_PORT_MASK) : Ports.ANY;
            return new Selector(Xfrm.OUT, UDP, from, source, to, Ports.of(port));
        }

        NetlinkMessage deletion() {
            return to.isAnyLocalAddress() ? Xfrm.deletePolicy(selector()) : deletePolicy(from, to, port);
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
                    netlink.execute(Xfrm.delete(probe), "delete IPsec state");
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
                Set<SecurityAssociation> before = Xfrm.states(netlink, MARK);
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
                    Xfrm.deleteIfPresent(netlink, each.deletion());
                }
                before.removeAll(now);
                for (SecurityAssociation each : before) {
                    Xfrm.deleteIfPresent(netlink, Xfrm.delete(each));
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
                        differences.add(NetworkDiff.Kind.IPSEC, where, each, NetworkDiff.RESTART_ENGINE);
                    }
                },
                () -> apply(wanted, false));
    }

    private static List<String> missing(Config wanted) throws IOException {
        try (Netlink netlink = Netlink.openForXfrm()) {
            Set<Policy> policies = policies(netlink);
            Set<SecurityAssociation> states = Xfrm.states(netlink, MARK);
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
        if (!before.contains(state)) {
            Xfrm.addIfAbsent(netlink, state, add(state, key));
        }
    }

    static SecurityAssociation state(InetAddress from, InetAddress to, Key key) {
        return new SecurityAssociation(from, to, spi(from, to, key.tag()));
    }

    /** Returns the security parameter index (SPI), which both hosts derive independently. */
    static int spi(InetAddress from, InetAddress to, int tag) {
        ByteBuffer hashed = ByteBuffer.allocate(2 * Xfrm.ADDRESS_BYTES + 4)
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
        byte[] mapped = new byte[Xfrm.ADDRESS_BYTES];
        if (bytes.length == 4) {
            mapped[10] = (byte) 0xff;
            mapped[11] = (byte) 0xff;
        }
        System.arraycopy(bytes, 0, mapped, Xfrm.ADDRESS_BYTES - bytes.length, bytes.length);
        return mapped;
    }

    // ---- messages

    /** Builds the request that adds a security association. The SPI is the salt of its key. */
    static NetlinkMessage add(SecurityAssociation state, Key key) {
        byte[] salted = ByteBuffer.allocate(key.bytes().size() + 4)
                .put(key.bytes().toByteArray())
                .putInt(state.spi())
                .array();
        return Xfrm.add(state, MARK).attribute(ATTRIBUTE_CIPHER, Xfrm.algorithm(CIPHER, salted, CHECK_BITS));
    }

    /**
     * Builds the fallback policy, which encrypts with any SA for the destination. Policies that name an SA take
     * precedence.
     */
    private static NetlinkMessage requireEncryption(Policy policy) {
        return Xfrm.policy(policy.selector(), 1, new SecurityAssociation(policy.from(), policy.to(), 0), MARK);
    }

    private static byte[] mark() {
        return ByteBuffer.allocate(8)
                .order(ByteOrder.nativeOrder())
                .putInt(MARK)
                .putInt(-1)
                .array();
    }

    /** Builds the policy that encrypts marked packets with an SA. */
    static NetlinkMessage policy(SecurityAssociation state, int port) {
        return Xfrm.policy(new Policy(state.from(), state.to(), port).selector(), 0, state, MARK)
                .attribute(ATTRIBUTE_MARK, mark());
    }

    static NetlinkMessage deletePolicy(InetAddress from, InetAddress to, int port) {
        return Xfrm.deletePolicy(new Policy(from, to, port).selector()).attribute(ATTRIBUTE_MARK, mark());
    }

    private static Set<Policy> policies(Netlink netlink) throws IOException {
        return Xfrm.policies(netlink, MARK).stream()
                .map(each -> new Policy(each.from(), each.to(), each.toPorts().number()))
                .collect(Collectors.toCollection(HashSet::new));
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
