package io.skep.agent;

import io.skep.wire.EncryptionKey;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.Peer;
import io.skep.wire.SessionMessage;
import io.skep.wire.WeightedPeer;
import java.util.List;

/**
 * What managers tell a node so that it can take part in the networks of the cluster.
 *
 * @param attachments the node's own place in each network that its tasks need, and in the ingress network
 * @param dataPort the UDP port of the traffic between containers of different nodes; 0 for the usual one
 * @param keys with which nodes tell each other who is where, and encrypt networks
 * @param managers whom to ask first for the others
 */
public record ClusterNetworking(
        List<NetworkAttachment> attachments, int dataPort, List<EncryptionKey> keys, List<Peer> managers) {
    public ClusterNetworking {
        attachments = List.copyOf(attachments);
        keys = List.copyOf(keys);
        managers = List.copyOf(managers);
    }

    /** Reads what a manager sent with the node. */
    static ClusterNetworking of(SessionMessage message) {
        Node node = message.getNode();
        // Older managers know of the ingress network alone.
        boolean old = node.getAttachmentsCount() == 0 && node.hasAttachment();
        return new ClusterNetworking(
                old ? List.of(node.getAttachment()) : node.getAttachmentsList(),
                node.getVXLANUDPPort(),
                message.getNetworkBootstrapKeysList(),
                message.getManagersList().stream().map(WeightedPeer::getPeer).toList());
    }

    /** Returns the part of a manager's message that says the same. */
    SessionMessage message() {
        SessionMessage.Builder message = SessionMessage.newBuilder()
                .setNode(Node.newBuilder().addAllAttachments(attachments).setVXLANUDPPort(dataPort))
                .addAllNetworkBootstrapKeys(keys);
        managers.forEach(each -> message.addManagers(WeightedPeer.newBuilder().setPeer(each)));
        return message.build();
    }
}
