package io.skep.node;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.SupportedReleases;
import io.skep.control.model.TaskLimit;
import io.skep.control.status.explain.ClusterConditions;
import io.skep.linux.SearchPath;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.ReplicaEncryption;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The part of a node's description that only Skep managers read, such as its feature level and conditions. */
final class HostReport {
    /** Runs once, because each probe looks like damage to the IPsec state of encrypted networks. */
    private static final class EspProbe {
        static final boolean SUPPORTED = new ReplicaEncryption(NetworkNamespace.ofProcess()).isSupported();
    }

    private HostReport() {}

    static NodeDescription.Builder addTo(NodeDescription.Builder description, NodeConditions conditions) {
        return description
                .setFeatureLevel(SupportedReleases.LEVEL)
                .setTaskLimit(TaskLimit.ofHeap(Runtime.getRuntime().maxMemory()))
                .setEncryptsReplicas(encryptsReplicas())
                .setRebootReason(RebootCheck.reason(Path.of("/"), System.getProperty("os.version", "")))
                .addAllRoutes(HostRoutes.read())
                .addAllHostAddresses(HostAddresses.read())
                .addAllConditions(
                        conditions.all().stream().map(ConditionReports::of).toList());
    }

    /**
     * The probe loads kernel modules, so it waits for drbd-utils. Until then the answer is yes, or a replica could
     * connect unencrypted between their installation and the next report.
     */
    private static boolean encryptsReplicas() {
        return Stream.of("/lib/drbd/", "/usr/lib/drbd/", "")
                        .allMatch(directory ->
                                SearchPath.find(directory + "drbdsetup-84").isEmpty())
                || EspProbe.SUPPORTED;
    }

    /**
     * Raises a condition for each overlay network of this node that overlaps one of the host's routes.
     *
     * @param self this node as its manager sent it. That happens whenever its networks or its reported routes change
     */
    static void checkSubnets(Node self, NodeConditions conditions) {
        Node.Builder current = self.toBuilder();
        // Docker managers drop the routes from the description.
        current.getDescriptionBuilder().clearRoutes().addAllRoutes(HostRoutes.read());
        List<NodeCondition> collisions = ClusterConditions.collisions(current.build()).stream()
                .map(found -> new NodeCondition(
                        NodeCondition.Type.SUBNET_COLLISION, found.getSubject(), found.getMessage(), found.getFix()))
                .toList();
        conditions.replace(NodeCondition.Type.SUBNET_COLLISION, collisions);
    }
}
