package io.skep.api.system;

import io.skep.api.http.Router;
import io.skep.apitypes.cluster.ClusterFeatures;
import io.skep.apitypes.cluster.ClusterRoutes;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.FeatureLevel;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import java.util.List;

/** Reports the feature level that all managers support, so that a client can avoid what they would reject. */
public final class FeatureEndpoints {
    private final SwarmNode node;

    /** @param node the unfiltered node, because a caller's view may hide the managers */
    public FeatureEndpoints(SwarmNode node) {
        this.node = node;
    }

    public void addTo(Router router) {
        router.add(ClusterRoutes.FEATURES, _ -> features(new ClusterProvider(node).cluster()));
    }

    private ClusterFeatures features(ClusterAccess cluster) {
        ClusterState state = cluster.read();
        List<String> members = cluster.members().stream().map(Member::nodeId).toList();
        String self = node.status().nodeId();
        // This manager's description may date from before its upgrade.
        List<Node> others = state.nodes().values().stream()
                .filter(each -> !each.getId().equals(self)
                        && (members.contains(each.getId()) || each.getSpec().getDesiredRole() == NodeRole.MANAGER))
                .toList();
        int lowest = others.stream()
                .mapToInt(each -> each.getDescription().getFeatureLevel())
                .reduce(FeatureLevel.CURRENT, Math::min);
        // No manager can run below the level in use, whatever it last reported.
        return new ClusterFeatures(Math.max(lowest, FeatureLevel.inUse(state)));
    }
}
