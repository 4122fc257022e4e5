package io.skep.store;

import io.skep.wire.Cluster;
import org.jspecify.annotations.Nullable;

/**
 * The feature levels of Skep's releases. A level stands for the commands, object kinds and fields that a node
 * understands; docs/operations/upgrade.md lists them.
 *
 * <p>The cluster records the highest level that it has used. From {@link #REPORTED} on, raising it also writes a
 * dedicated log change and raises the snapshot format, because earlier releases ignore the recorded level but stop at
 * data that they cannot read.
 */
public final class FeatureLevel {
    public static final int FIRST = 1;

    /** Access control, the cluster registry and CA rotation. */
    public static final int ACCESS_AND_REGISTRY = 2;

    /** The first level that nodes report. */
    public static final int REPORTED = 3;

    /** Pinned and shared volumes, their moves, and backups. */
    public static final int VOLUMES = 4;

    /** Shipped files, bound ports, shared network namespaces, fixed addresses, aliases, floating address and proxy. */
    public static final int APPLICATIONS = 5;

    /** The observed reachability of tasks, and the identity of a stack's data. */
    public static final int OBSERVED_APPS = 6;

    /** Registered activities on data, and host paths that are copied and moved like volumes. */
    public static final int DATA_ACTIVITIES = 7;

    /** Safeguards against the silent loss of data, and against access that lasts or opens unnoticed. */
    public static final int SAFEGUARDS = 8;

    /** The level of this release. */
    public static final int CURRENT = SAFEGUARDS;

    private FeatureLevel() {}

    /** Returns the highest level whose features the cluster has used. */
    public static int inUse(ClusterState state) {
        return Math.max(recorded(state.cluster()), state.registryImages().size() > 0 ? ACCESS_AND_REGISTRY : FIRST);
    }

    static int recorded(@Nullable Cluster cluster) {
        return cluster == null ? 0 : cluster.getFeatureLevel();
    }

    /** Returns the error for data that a newer release wrote. */
    public static String tooNewMessage(int level) {
        return "the cluster uses feature level " + level + ", but this version of Skep supports only level " + CURRENT
                + "; install the newer version again";
    }
}
