package io.skep.network.overlay;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.Ipsec;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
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
final class OverlayEncryption {
    /** The ESP overhead of each packet. */
    static final int BYTES = 26;

    private final NetworkNamespace host;
    private final Ipsec ipsec;

    /** A file that exists while the kernel may have IPsec state of this process or a previous one. */
    private final Path marker;

    /** The last applied configuration if all other IPsec state was deleted with it; otherwise null. */
    private Ipsec.@Nullable Config exact;

    /** The last applied configuration. The kernel may have additional state. */
    private Ipsec.@Nullable Config applied;

    OverlayEncryption(NetworkNamespace host, Path directory) {
        this.host = host;
        this.ipsec = new Ipsec(host);
        this.marker = directory.resolve("encrypted");
    }

    /** Returns the MTU of an encrypted network, given that of a plain one; Docker Engine computes the same. */
    static int mtu(int plain) {
        return (plain - BYTES) & ~3;
    }

    /** Configures IPsec for a new encrypted network; fails if the kernel lacks ESP. */
    void enable(OverlayNetwork network, NodeNetworkConfig config, Collection<JoinedNetwork> networks)
            throws IOException {
        if (!Ipsec.isSupported(host)) {
            throw new IOException("network " + network.name() + " is encrypted, but " + Ipsec.UNSUPPORTED);
        }
        apply(config, networks, false);
    }

    /** Configures IPsec for the current peers and keys, and deletes everything else. */
    void update(NodeNetworkConfig config, Collection<JoinedNetwork> networks) throws IOException {
        apply(config, networks, true);
    }

    /** @param only whether the peers of these networks are all known, so that other IPsec state can be deleted */
    private void apply(NodeNetworkConfig config, Collection<JoinedNetwork> networks, boolean only) throws IOException {
        List<JoinedNetwork> encrypted =
                networks.stream().filter(each -> each.network.encrypted()).toList();
        if (encrypted.isEmpty() && !Files.exists(marker)) {
            return;
        }
        Ipsec.Config wanted = wanted(config, encrypted);
        if (only && wanted.equals(exact)) {
            return;
        }
        if (!Files.exists(marker)) {
            Files.createFile(marker);
        }
        exact = null;
        ipsec.apply(wanted, only);
        applied = wanted;
        exact = only ? wanted : null;
        if (encrypted.isEmpty()) {
            Files.delete(marker);
        }
    }

    private static Ipsec.Config wanted(NodeNetworkConfig config, List<JoinedNetwork> encrypted) throws IOException {
        Set<InetAddress> nodes = new HashSet<>();
        Set<Integer> identifiers = new HashSet<>();
        for (JoinedNetwork each : encrypted) {
            each.peers
                    .values()
                    .forEach(peer -> nodes.add(Subnet.address(peer.value().getTunnelEndpointIp())));
            if (each.links != null) {
                nodes.addAll(each.links.vteps());
            }
            each.network.segments().forEach(segment -> identifiers.add(segment.vni()));
        }
        nodes.remove(config.dataAddress());
        if (config.ipsecKeys().isEmpty() && !encrypted.isEmpty()) {
            throw new IOException("this node has received no IPsec keys from the managers");
        }
        return new Ipsec.Config(
                config.dataAddress(), config.vxlanPort(), Ipsec.primaryFirst(config.ipsecKeys()), nodes, identifiers);
    }

    /** Compares the kernel with the applied configuration. */
    void compare(NftablesComparison comparison) throws IOException {
        if (applied != null && !applied.vnis().isEmpty()) {
            ipsec.compare(comparison, applied);
        }
    }
}
