package io.skep.network.overlay;

import io.skep.network.kernel.FilterComparison;
import io.skep.network.kernel.Ipsec;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Subnet;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps {@link Ipsec} in sync with this node's encrypted networks and their peers. IPsec is configured for a network
 * before its VXLAN interface exists, and for a peer before the network learns of it, so nothing is sent in cleartext.
 * Guarded by its owner.
 */
final class EncryptedPaths {
    /** What encryption needs of each packet. */
    private static final int BYTES = 26;

    private final NetworkNamespace host;
    private final Ipsec ipsec;

    /** Is there while the kernel may have been told something, by this process or one before. */
    private final Path used;

    /** What the kernel has, and nothing else. */
    private Ipsec.@Nullable Paths told;

    /** What the kernel has at least. */
    private Ipsec.@Nullable Paths applied;

    EncryptedPaths(NetworkNamespace host, Path folder) {
        this.host = host;
        this.ipsec = new Ipsec(host);
        this.used = folder.resolve("encrypted");
    }

    /** Returns the MTU of an encrypted network where others have this one; as on Docker Engines. */
    static int mtu(int plain) {
        return (plain - BYTES) & ~3;
    }

    /** Configures IPsec for a new encrypted network; fails if the kernel lacks ESP. */
    void begin(OverlayNetwork network, ClusterPlace place, int port, Collection<JoinedNetwork> networks)
            throws IOException {
        if (!Ipsec.isPossible(host)) {
            throw new IOException("network " + network.name() + " is encrypted, but " + Ipsec.IMPOSSIBLE);
        }
        apply(place, port, networks, false);
    }

    /** Configures IPsec for the current peers and keys, and deletes everything else. */
    void update(ClusterPlace place, int port, Collection<JoinedNetwork> networks) throws IOException {
        apply(place, port, networks, true);
    }

    /** @param only whether the kernel knows all other nodes of these networks, so that the rest can go */
    private void apply(ClusterPlace place, int port, Collection<JoinedNetwork> networks, boolean only)
            throws IOException {
        List<JoinedNetwork> encrypted =
                networks.stream().filter(each -> each.network.encrypted()).toList();
        if (encrypted.isEmpty() && !Files.exists(used)) {
            return;
        }
        Ipsec.Paths wanted = wanted(place, port, encrypted);
        if (only && wanted.equals(told)) {
            return;
        }
        if (!Files.exists(used)) {
            Files.createFile(used);
        }
        told = null;
        ipsec.apply(wanted, only);
        applied = wanted;
        told = only ? wanted : null;
        if (encrypted.isEmpty()) {
            Files.delete(used);
        }
    }

    private static Ipsec.Paths wanted(ClusterPlace place, int port, List<JoinedNetwork> encrypted) throws IOException {
        Set<InetAddress> nodes = new HashSet<>();
        Set<Integer> identifiers = new HashSet<>();
        for (JoinedNetwork each : encrypted) {
            each.peers
                    .values()
                    .forEach(peer -> nodes.add(Subnet.address(peer.value().getTunnelEndpointIp())));
            if (each.links != null) {
                nodes.addAll(each.links.ends());
            }
            each.network.segments().forEach(segment -> identifiers.add(segment.identifier()));
        }
        nodes.remove(place.dataAddress());
        if (place.pathKeys().isEmpty() && !encrypted.isEmpty()) {
            throw new IOException("this node has received no IPsec keys from the managers");
        }
        return new Ipsec.Paths(place.dataAddress(), port, Ipsec.inOrder(place.pathKeys()), nodes, identifiers);
    }

    /** Compares the kernel with the applied configuration. */
    void compare(FilterComparison comparison) throws IOException {
        if (applied != null && !applied.networks().isEmpty()) {
            ipsec.compare(comparison, applied);
        }
    }
}
