package io.skep.api.system;

import io.skep.api.http.Router;
import io.skep.apitypes.cluster.ClusterFeatures;
import io.skep.apitypes.cluster.ClusterRoutes;
import io.skep.common.SupportedReleases;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.wire.NodeRole;

/** Reports the feature level that all managers support, so that a client can avoid what they would reject. */
public final class FeatureEndpoints {
    private final SwarmNode node;

    public FeatureEndpoints(SwarmNode node) {
        this.node = node;
    }

    public void addTo(Router router) {
        router.add(ClusterRoutes.FEATURES, _ -> {
            return new ClusterFeatures(new ClusterProvider(node)
                    .cluster().localState().nodes().values().stream()
                            .filter(each -> each.getRole() == NodeRole.MANAGER)
                            .mapToInt(each -> Math.max(
                                    SupportedReleases.OLDEST_LEVEL,
                                    each.getDescription().getFeatureLevel()))
                            .min()
                            .orElse(SupportedReleases.OLDEST_LEVEL));
        });
    }
}
