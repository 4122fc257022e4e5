package io.skep.control.model;

import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.store.FeatureLevel;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeRole;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Distinguishes Skep nodes from Docker Engines. Only Skep nodes can become managers and serve calls from managers. */
public final class NodeCapabilities {

    private NodeCapabilities() {}

    public static boolean isWindows(@Nullable Node node) {
        return node != null && node.getDescription().getPlatform().getOs().equals("windows");
    }

    public static boolean isSkep(Node node) {
        return node.getDescription().getEngine().containsLabels(SkepLabel.VERSION.key());
    }

    /**
     * Returns whether all managers support a feature level. This gates fields that the leader writes without a command.
     * They do not raise the cluster's level, so an older manager that joins later must be able to ignore them.
     */
    public static boolean managersSupport(ClusterState state, int level) {
        return FeatureLevel.inUse(state) >= level
                || state.nodes().values().stream()
                        .allMatch(node -> node.getRole() != NodeRole.MANAGER || featureLevel(node) >= level);
    }

    /**
     * Raises the cluster's feature level if all present and future managers support it; returns whether it is in use.
     */
    public static boolean useLevel(Transaction transaction, int level) {
        if (FeatureLevel.inUse(transaction.state()) >= level) {
            return true;
        }
        Cluster cluster = transaction.state().cluster();
        List<Node> managers = transaction.state().nodes().values().stream()
                .filter(node ->
                        node.getRole() == NodeRole.MANAGER || node.getSpec().getDesiredRole() == NodeRole.MANAGER)
                .toList();
        if (cluster == null || managers.isEmpty() || managers.stream().anyMatch(node -> featureLevel(node) < level)) {
            return false;
        }
        transaction.put(Kind.CLUSTER, cluster.toBuilder().setFeatureLevel(level).build());
        return true;
    }

    /** Returns whether a node runs the HTTPS proxy while that is on. */
    public static boolean runsProxy(Node node) {
        return isSkep(node)
                && featureLevel(node) >= FeatureLevel.APPLICATIONS
                && Nodes.withoutExecutor(node).isEmpty();
    }

    /** Returns the feature level of a Skep node. One that reports none has that of its release. */
    public static int featureLevel(Node node) {
        NodeDescription description = node.getDescription();
        if (description.getFeatureLevel() != 0) {
            return description.getFeatureLevel();
        }
        // The first release had no overlay driver and did not report its addresses.
        boolean first = isSkep(node)
                && description.getAddressesCount() == 0
                && description.getEngine().getPluginsList().stream()
                        .noneMatch(plugin -> plugin.getName().equals("overlay"));
        return first ? FeatureLevel.FIRST : FeatureLevel.ACCESS_AND_REGISTRY;
    }
}
