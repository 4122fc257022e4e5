package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.network.kernel.Xfrm.Ports;
import io.skep.network.kernel.Xfrm.SecurityAssociation;
import io.skep.network.kernel.Xfrm.Selector;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import javax.crypto.KDF;
import javax.crypto.spec.HKDFParameterSpec;

/**
 * Encrypts the TCP connections between the two nodes of a replicated volume with ESP in transport mode, and drops their
 * cleartext. All state is in the kernel, under a reqid for each port.
 *
 * <p>The keys never change, so that a pair needs no daemon. Sequence numbers therefore repeat under one key: after a
 * boot, and after 2<sup>32</sup> packets. That rules out a replay window, and also GCM, whose nonce the kernel derives
 * from the sequence number. AES-CBC with HMAC-SHA256 tolerates it.
 */
public final class ReplicaEncryption {
    /** The reqid is this plus the port, and so never {@link Ipsec#MARK}. */
    private static final int OWNER_BASE = 0x5ce00000;

    private static final int ATTRIBUTE_CIPHER = 2;
    private static final int ATTRIBUTE_AUTHENTICATION = 20;
    private static final int ATTRIBUTE_EXTRA_FLAGS = 24;
    private static final int SEQUENCE_MAY_WRAP = 2;
    private static final int TCP = 6;
    private static final int CIPHER_KEY_BYTES = 16;
    private static final int AUTHENTICATION_KEY_BYTES = 32;
    private static final int CHECK_BITS = 128;

    /** Kernels before 5.9 ignore {@link #SEQUENCE_MAY_WRAP}, and stop sending after 2<sup>32</sup> packets. */
    private static final Pattern WITHOUT_WRAP = Pattern.compile("([0-4]|5\\.[0-8])\\b.*");

    private final NetworkNamespace host;

    /**
     * One node's view of a pair. Both nodes listen on the port, and connect to each other.
     *
     * @param secret random, and known to both nodes
     */
    public record Pair(InetAddress local, InetAddress peer, int port, String secret) {
        /** Omits the secret. */
        @Override
        public String toString() {
            return "TCP port " + port + " between " + Subnet.text(local) + " and " + Subnet.text(peer);
        }

        Direction outbound() {
            return Direction.derive(local, peer, port, secret);
        }

        Direction inbound() {
            return Direction.derive(peer, local, port, secret);
        }

        /** DRBD accepts a connection from any address, so the port requires the peer's SA of every host. */
        private List<Selector> selectors() {
            Ports own = Ports.of(port);
            return List.of(
                    new Selector(Xfrm.IN, TCP, Xfrm.wildcard(peer), Ports.ANY, local, own),
                    new Selector(Xfrm.IN, TCP, peer, own, local, Ports.ANY),
                    new Selector(Xfrm.OUT, TCP, local, Ports.ANY, peer, own),
                    new Selector(Xfrm.OUT, TCP, local, own, peer, Ports.ANY));
        }
    }

    /** An SA, and the request that adds it with its keys. */
    record Direction(SecurityAssociation state, NetlinkMessage request) {
        /** Nodes of different releases must derive the same SPI and keys. */
        private static Direction derive(InetAddress from, InetAddress to, int port, String secret) {
            byte[] purpose = ByteBuffer.allocate(2 * Xfrm.ADDRESS_BYTES + 4)
                    .put(0, from.getAddress())
                    .put(Xfrm.ADDRESS_BYTES, to.getAddress())
                    .putInt(2 * Xfrm.ADDRESS_BYTES, port)
                    .array();
            byte[] keys = expand(secret, purpose, CIPHER_KEY_BYTES + AUTHENTICATION_KEY_BYTES + 4);
            int end = keys.length - 4;
            // SPIs below 256 are reserved.
            SecurityAssociation state =
                    new SecurityAssociation(from, to, ByteBuffer.wrap(keys).getInt(end) | 1 << 31);
            byte[] cipher = Xfrm.algorithm("cbc(aes)", Arrays.copyOf(keys, CIPHER_KEY_BYTES));
            byte[] authentication =
                    Xfrm.algorithm("hmac(sha256)", Arrays.copyOfRange(keys, CIPHER_KEY_BYTES, end), CHECK_BITS);
            return new Direction(
                    state,
                    Xfrm.add(state, OWNER_BASE + port)
                            .attribute(ATTRIBUTE_CIPHER, cipher)
                            .attribute(ATTRIBUTE_AUTHENTICATION, authentication)
                            .attribute(ATTRIBUTE_EXTRA_FLAGS, SEQUENCE_MAY_WRAP));
        }

        private static byte[] expand(String secret, byte[] purpose, int bytes) {
            try {
                return KDF.getInstance("HKDF-SHA256")
                        .deriveData(HKDFParameterSpec.ofExtract()
                                .addIKM(secret.getBytes(StandardCharsets.UTF_8))
                                .addSalt("skep replica".getBytes(StandardCharsets.UTF_8))
                                .thenExpand(purpose, bytes));
            } catch (GeneralSecurityException e) {
                throw new IllegalStateException("HKDF is not available in this JDK", e);
            }
        }
    }

    public ReplicaEncryption(NetworkNamespace host) {
        this.host = host;
    }

    /** Returns whether the kernel can encrypt in each address family that it has, by adding and deleting test SAs. */
    public boolean isSupported() {
        // These addresses are reserved for documentation, so no real host has them.
        return letsSequenceWrap(System.getProperty("os.version", ""))
                && accepts(Subnet.address("192.0.2.1"))
                && (!Files.exists(Path.of("/proc/net/if_inet6")) || accepts(Subnet.address("2001:db8::1")));
    }

    static boolean letsSequenceWrap(String kernelRelease) {
        return !WITHOUT_WRAP.matcher(kernelRelease).matches();
    }

    private boolean accepts(InetAddress address) {
        Direction probe = Direction.derive(address, address, 0, "probe");
        try {
            return host.run(() -> {
                try (Netlink netlink = Netlink.openForXfrm()) {
                    Xfrm.addIfAbsent(netlink, probe.state(), probe.request());
                    Xfrm.deleteIfPresent(netlink, Xfrm.delete(probe.state()));
                    return true;
                }
            });
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Protects a pair's port, without disturbing connections that it already protects. A former peer loses its SAs, but
     * its policies stay until {@link #remove}, because a closed socket still sends what it has queued.
     */
    public void protect(Pair pair) throws IOException {
        if (pair.local().getAddress().length != pair.peer().getAddress().length) {
            throw new IOException("cannot encrypt " + pair + "; advertise both nodes with IPv4, or both with IPv6");
        }
        int owner = OWNER_BASE + pair.port();
        Direction in = pair.inbound();
        Direction out = pair.outbound();
        try {
            host.run(() -> {
                try (Netlink netlink = Netlink.openForXfrm()) {
                    Set<SecurityAssociation> others = Xfrm.states(netlink, owner);
                    for (Direction each : List.of(in, out)) {
                        if (!others.remove(each.state())) {
                            netlink.execute(each.request(), "add IPsec state");
                        }
                    }
                    for (Selector each : pair.selectors()) {
                        Direction direction = each.direction() == Xfrm.IN ? in : out;
                        netlink.execute(Xfrm.policy(each, 0, direction.state(), owner), "add IPsec policy");
                    }
                    delete(netlink, others);
                    return true;
                }
            });
        } catch (LinuxException e) {
            throw new IOException(
                    "failed to encrypt " + pair + ": " + e.getMessage()
                            + "; install the esp4, esp6, authenc and echainiv modules, or restart skepd to replicate"
                            + " without encryption",
                    e);
        }
    }

    /** Returns whether the kernel has all that {@link #protect} adds. Another program may have flushed it. */
    public boolean isProtected(Pair pair) throws IOException {
        int owner = OWNER_BASE + pair.port();
        List<SecurityAssociation> states =
                List.of(pair.inbound().state(), pair.outbound().state());
        return host.run(() -> {
            try (Netlink netlink = Netlink.openForXfrm()) {
                return Xfrm.states(netlink, owner).containsAll(states)
                        && Xfrm.policies(netlink, owner).containsAll(pair.selectors());
            }
        });
    }

    /** Lets a port use cleartext again. */
    public void remove(int port) throws IOException {
        host.run(() -> {
            try (Netlink netlink = Netlink.openForXfrm()) {
                for (Selector each : Xfrm.policies(netlink, OWNER_BASE + port)) {
                    Xfrm.deleteIfPresent(netlink, Xfrm.deletePolicy(each));
                }
                delete(netlink, Xfrm.states(netlink, OWNER_BASE + port));
            } catch (LinuxException e) {
                // A kernel without XFRM has nothing to remove.
                if (e.errno() != LinuxException.EPROTONOSUPPORT) {
                    throw e;
                }
            }
            return true;
        });
    }

    private static void delete(Netlink netlink, Set<SecurityAssociation> states) throws IOException {
        for (SecurityAssociation each : states) {
            Xfrm.deleteIfPresent(netlink, Xfrm.delete(each));
        }
    }
}
