package io.skep.network.overlay;

import io.skep.common.network.Subnet;
import io.skep.gossip.Gossip;
import io.skep.network.kernel.Ipsec;
import java.net.InetAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * This node's cluster network configuration, as received from the managers.
 *
 * @param nodeId id of the node
 * @param listen listen address, or the wildcard address
 * @param advertised advertise address
 * @param dataAddress data path address, for container traffic between nodes
 * @param dataPort data path UDP port
 * @param ipsecKeys IPsec keys for encrypted networks
 * @param managers gossip seed addresses
 * @param gatewayBridge name of the gateway bridge, which connects overlay containers to external networks
 * @param ingress the ingress network, or null if there is none
 * @param ingressAddress the node's address on the ingress network, with its prefix length
 */
public record NodeNetworkConfig(
        String nodeId,
        InetAddress listen,
        InetAddress advertised,
        InetAddress dataAddress,
        int dataPort,
        List<Gossip.Key> keys,
        List<Ipsec.Key> ipsecKeys,
        List<InetAddress> managers,
        String gatewayBridge,
        @Nullable OverlayNetwork ingress,
        @Nullable Subnet ingressAddress) {
    private static final int DEFAULT_VXLAN_PORT = 4789;

    public NodeNetworkConfig {
        keys = List.copyOf(keys);
        ipsecKeys = List.copyOf(ipsecKeys);
        managers = List.copyOf(managers);
    }

    /** Returns the data path port, with its default applied. */
    int vxlanPort() {
        return dataPort == 0 ? DEFAULT_VXLAN_PORT : dataPort;
    }
}
