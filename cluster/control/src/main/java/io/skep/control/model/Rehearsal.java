package io.skep.control.model;

import io.skep.apitypes.backup.RestoredState;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;

/** A cluster that was restored to test a backup. The real one may still run, so it must affect nothing outside. */
public final class Rehearsal {
    public static final String CONSTRAINT = RestoredState.REHEARSAL_CONSTRAINT;

    private Rehearsal() {}

    public static boolean isActive(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster != null && cluster.getRehearsal();
    }

    /** Rejects an action in a rehearsal. Its snapshots, for example, would become the real cluster's latest ones. */
    public static void refuse(ClusterState state, String action) {
        if (isActive(state)) {
            throw new CommandException(
                    CommandException.Code.FAILED_PRECONDITION,
                    "cannot " + action + ": this cluster is a rehearsal of a restore, and that could affect the real"
                            + " one; run the command on the real cluster");
        }
    }
}
