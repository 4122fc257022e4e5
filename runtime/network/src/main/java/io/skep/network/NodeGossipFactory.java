package io.skep.network;

import io.skep.gossip.Gossip;
import io.skep.gossip.GossipNode;
import io.skep.network.overlay.ClusterNetworks;
import io.skep.network.overlay.NodeNetworkConfig;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Starts gossip under a node name that lasts until the next reboot, so that other nodes do not treat a restarted daemon
 * as failed. A new address needs a new name, because nodes reject a known name at another address.
 */
final class NodeGossipFactory implements ClusterNetworks.GossipFactory {
    private final Path file;
    private final Path addressFile;

    NodeGossipFactory(Path directory) {
        file = directory.resolve("name");
        addressFile = directory.resolve("address");
    }

    @Override
    public Gossip open(NodeNetworkConfig place, Gossip.Listener listener) throws IOException {
        String name = Files.exists(file) ? Files.readString(file) : "";
        String address = place.advertised().getHostAddress();
        if (name.isEmpty()
                || (Files.exists(addressFile) && !Files.readString(addressFile).equals(address))) {
            name = GossipNode.newName();
            Files.writeString(file, name);
        }
        Files.writeString(addressFile, address);
        return new GossipNode(
                name, new InetSocketAddress(place.listen(), GossipNode.PORT), place.advertised(), listener);
    }
}
