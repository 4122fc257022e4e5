package io.skep.control.cluster;

import io.skep.common.SupportedReleases;
import io.skep.control.model.Loop;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Raises the level of a new, upgraded or restored cluster to that of the oldest supported release, whose features all
 * code uses without asking. A manager of an older release stops at this change, and so never misreads what follows.
 */
public final class FeatureLevelMigration implements Loop {
    @Override
    public void observe(Event<?> event, ClusterState state) {}

    @Override
    public void act(Transaction transaction, Instant now) {
        Cluster cluster = transaction.state().cluster();
        if (cluster != null && cluster.getFeatureLevel() < SupportedReleases.OLDEST_LEVEL) {
            transaction.put(
                    Kind.CLUSTER,
                    cluster.toBuilder()
                            .setFeatureLevel(SupportedReleases.OLDEST_LEVEL)
                            .build());
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
