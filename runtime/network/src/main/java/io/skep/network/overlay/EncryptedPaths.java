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
 * The ways to other nodes that packets of encrypted networks may take, as {@link Ipsec} makes them. A network is on
 * them before it has a way out, and a node before the network knows of it, so nothing leaves in the clear. Guarded by
 * its owner.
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

    /** Lets an encrypted network begin on this node, if the kernel can do that. */
    void begin(OverlayNetwork network, ClusterPlace place, int port, Collection<JoinedNetwork> networks)
            throws IOException {
        if (!Ipsec.isPossible(host)) {
            throw new IOException("network " + network.name() + " is encrypted, and " + Ipsec.IMPOSSIBLE);
        }
        apply(place, port, networks, false);
    }

    /** Makes the ways those to the nodes that are known by now, with the keys of now, and takes all others away. */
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
            throw new IOException("managers gave this node no keys for encrypted networks");
        }
        return new Ipsec.Paths(place.dataAddress(), port, Ipsec.inOrder(place.pathKeys()), nodes, identifiers);
    }

    /** Names what is other in the kernel than it was told. */
    void compare(FilterComparison comparison) throws IOException {
        if (applied != null && !applied.networks().isEmpty()) {
            ipsec.compare(comparison, applied);
        }
    }
}
