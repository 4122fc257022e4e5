package io.skep.agent.exec;

import io.skep.wire.EncryptionKey;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.Peer;
import io.skep.wire.SessionMessage;
import io.skep.wire.WeightedPeer;
import java.util.List;

/**
 * The configuration that managers send to a node so that it can join the overlay networks.
 *
 * @param attachments the node's own attachments to the ingress network and to each network that its tasks use
 * @param dataPort the VXLAN UDP port, or 0 for the default
 * @param keys the gossip and IPsec encryption keys
 * @param managers the initial gossip peers
 * @param windowsNodes the ingress addresses of the Windows nodes, with prefix lengths
 */
public record ClusterNetworkConfig(
        List<NetworkAttachment> attachments,
        int dataPort,
        List<EncryptionKey> keys,
        List<Peer> managers,
        List<String> windowsNodes) {
    public ClusterNetworkConfig {
        attachments = List.copyOf(attachments);
        keys = List.copyOf(keys);
        managers = List.copyOf(managers);
        windowsNodes = List.copyOf(windowsNodes);
    }

    /** A configuration without Windows nodes. */
    public ClusterNetworkConfig(
            List<NetworkAttachment> attachments, int dataPort, List<EncryptionKey> keys, List<Peer> managers) {
        this(attachments, dataPort, keys, managers, List.of());
    }

    /** Extracts the configuration from a session message. */
    public static ClusterNetworkConfig of(SessionMessage message) {
        Node node = message.getNode();
        // Old Docker managers send only the ingress attachment.
        boolean old = node.getAttachmentsCount() == 0 && node.hasAttachment();
        return new ClusterNetworkConfig(
                old ? List.of(node.getAttachment()) : node.getAttachmentsList(),
                node.getVXLANUDPPort(),
                message.getNetworkBootstrapKeysList(),
                message.getManagersList().stream().map(WeightedPeer::getPeer).toList(),
                message.getWindowsNodesList());
    }

    /** Returns the equivalent partial session message. */
    public SessionMessage toSessionMessage() {
        SessionMessage.Builder message = SessionMessage.newBuilder()
                .setNode(Node.newBuilder().addAllAttachments(attachments).setVXLANUDPPort(dataPort))
                .addAllNetworkBootstrapKeys(keys)
                .addAllWindowsNodes(windowsNodes);
        managers.forEach(each -> message.addManagers(WeightedPeer.newBuilder().setPeer(each)));
        return message.build();
    }
}
