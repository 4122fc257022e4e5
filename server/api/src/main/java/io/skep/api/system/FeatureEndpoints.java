package io.skep.api.system;

import io.skep.api.http.Router;
import io.skep.apitypes.cluster.ClusterFeatures;
import io.skep.apitypes.cluster.ClusterRoutes;
import io.skep.common.SupportedReleases;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;

/** Reports the feature level that all managers support, so that a client can avoid what they would reject. */
public final class FeatureEndpoints {
    private final SwarmNode node;

    public FeatureEndpoints(SwarmNode node) {
        this.node = node;
    }

    public void addTo(Router router) {
        router.add(ClusterRoutes.FEATURES, _ -> {
            var _ = new ClusterProvider(node).cluster();
            // Every supported release has this level, and no other can be a manager.
            return new ClusterFeatures(SupportedReleases.OLDEST_LEVEL);
        });
    }
}
