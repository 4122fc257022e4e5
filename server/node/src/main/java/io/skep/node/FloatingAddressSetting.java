package io.skep.node;

import io.skep.certs.PrivateFiles;
import io.skep.common.network.FloatingAddressSyntax;
import io.skep.common.network.Subnet;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * The part of the cluster state that a manager needs for the floating address. It is also stored in a file, because a
 * manager that restarts without a quorum has only the state of its last snapshot.
 *
 * @param address empty if there is none, or if this node is not to be a manager
 */
record FloatingAddressSetting(String address, boolean drained) {
    static final FloatingAddressSetting OFF = new FloatingAddressSetting("", false);

    private static final String DRAINED = " drained";

    static FloatingAddressSetting of(ClusterState state, String nodeId) {
        Cluster cluster = state.cluster();
        if (cluster == null || cluster.getFloatingAddress().isEmpty()) {
            return OFF;
        }
        Node node = state.nodes().get(nodeId);
        return node == null || node.getSpec().getDesiredRole() != NodeRole.MANAGER
                ? OFF
                : new FloatingAddressSetting(
                        cluster.getFloatingAddress(), node.getSpec().getAvailability() == NodeSpec.Availability.DRAIN);
    }

    static FloatingAddressSetting read(Path file) throws IOException {
        try {
            String text = Files.readString(file).strip();
            return new FloatingAddressSetting(
                    Subnet.text(FloatingAddressSyntax.parse(text.replace(DRAINED, ""))), text.endsWith(DRAINED));
        } catch (NoSuchFileException _) {
            return OFF;
        } catch (IllegalArgumentException e) {
            throw new IOException(file + " is corrupt", e);
        }
    }

    void write(Path file) throws IOException {
        if (isOff()) {
            Files.deleteIfExists(file);
        } else {
            PrivateFiles.write(
                    file,
                    (address + (drained ? DRAINED : "") + "\n").getBytes(StandardCharsets.US_ASCII),
                    PrivateFiles.Readers.EVERYONE);
        }
    }

    boolean isOff() {
        return address.isEmpty();
    }
}
