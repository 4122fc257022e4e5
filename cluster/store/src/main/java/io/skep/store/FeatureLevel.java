package io.skep.store;

import io.skep.common.SupportedReleases;
import io.skep.wire.Cluster;
import org.jspecify.annotations.Nullable;

/**
 * The feature level that a cluster has recorded, which is also the format of its stored state.
 *
 * <p>Raising it writes a dedicated log change and raises the snapshot format, so that a release which cannot read the
 * data stops there.
 */
public final class FeatureLevel {

    /** Earlier formats have no mark in the log or the snapshot. */
    static final int FIRST_MARKED = 3;

    private FeatureLevel() {}

    /** Returns the highest level whose features the cluster has used. */
    public static int inUse(ClusterState state) {
        return recorded(state.cluster());
    }

    static int recorded(@Nullable Cluster cluster) {
        return cluster == null ? 0 : cluster.getFeatureLevel();
    }

    /** Returns the error for data that a newer release wrote. */
    public static String tooNewMessage(int level) {
        return "the cluster uses feature level " + level + ", but this version of Skep supports only level "
                + SupportedReleases.LEVEL + "; install the newer version again";
    }
}
