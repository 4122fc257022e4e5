package io.skep.network.overlay;

import io.skep.gossip.Gossip;
import io.skep.network.kernel.Ipsec;
import io.skep.network.kernel.Subnet;
import java.net.InetAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * This node's place in the networks of its cluster, as managers tell it.
 *
 * @param nodeId in the cluster
 * @param listen where the node is reached by others, or the unspecified address
 * @param advertised as others know it
 * @param dataAddress for packets between containers of different nodes
 * @param dataPort UDP port of these
 * @param pathKeys for packets of encrypted networks between nodes
 * @param managers whom to ask first for the other nodes
 * @param outsideBridge by which containers in overlay networks reach everything else
 * @param ingress the network for published ports, or null while there is none
 * @param ingressAddress the node's own in it, with the network's prefix
 */
public record ClusterPlace(
        String nodeId,
        InetAddress listen,
        InetAddress advertised,
        InetAddress dataAddress,
        int dataPort,
        List<Gossip.Key> keys,
        List<Ipsec.Key> pathKeys,
        List<InetAddress> managers,
        String outsideBridge,
        @Nullable OverlayNetwork ingress,
        @Nullable Subnet ingressAddress) {
    public ClusterPlace {
        keys = List.copyOf(keys);
        pathKeys = List.copyOf(pathKeys);
        managers = List.copyOf(managers);
    }
}
