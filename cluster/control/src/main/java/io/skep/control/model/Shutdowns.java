package io.skep.control.model;

import io.skep.common.label.ShutdownRecord;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import org.jspecify.annotations.Nullable;

/** Queries about {@code skep cluster shutdown}. */
public final class Shutdowns {
    private Shutdowns() {}

    /** Returns null unless the cluster is shutting down, or has not fully returned. */
    public static @Nullable ShutdownRecord current(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null
                ? null
                : ShutdownRecord.in(cluster.getSpec().getAnnotations().getLabelsMap());
    }

    /** Returns whether a node is expected back, so that its absence is no failure. */
    public static boolean awaits(ClusterState state, String nodeId) {
        ShutdownRecord shutdown = current(state);
        return shutdown != null && shutdown.bootIds().containsKey(nodeId);
    }
}
