package io.skep.control.model;

import io.skep.common.label.ShutdownRecord;
import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.ReplicaPair;
import org.jspecify.annotations.Nullable;

/** Queries about {@code skep cluster shutdown} and {@code reboot}. */
public final class Shutdowns {
    private Shutdowns() {}

    /** Returns null unless the cluster is shutting down, or has not fully returned. */
    public static @Nullable ShutdownRecord current(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null
                ? null
                : ShutdownRecord.in(cluster.getSpec().getAnnotations().getLabelsMap());
    }

    public static boolean beginsOrEnds(Commit commit) {
        return commit.events().stream()
                .anyMatch(event -> event.before() instanceof Cluster before
                        && event.after() instanceof Cluster after
                        && hasRecord(before) != hasRecord(after));
    }

    private static boolean hasRecord(Cluster cluster) {
        return cluster.getSpec().getAnnotations().containsLabels(SkepLabel.CLUSTER_SHUTDOWN.key());
    }

    /** Returns whether a node is expected back, so that its absence is no failure. */
    public static boolean awaits(ClusterState state, String nodeId) {
        ShutdownRecord shutdown = current(state);
        return shutdown != null && shutdown.bootIds().containsKey(nodeId);
    }

    /** Returns whether a node is paused during a rolling reboot, as it is for its turn. */
    public static boolean isRebooting(ClusterState state, String nodeId) {
        Cluster cluster = state.cluster();
        Node node = state.nodes().get(nodeId);
        return cluster != null
                && cluster.getSpec().getAnnotations().containsLabels(SkepLabel.CLUSTER_REBOOT.key())
                && node != null
                && node.getSpec().getAvailability() == NodeSpec.Availability.PAUSE;
    }

    /** Returns whether all tasks have stopped, and the hosts are being powered off. */
    public static boolean isPoweringOff(ClusterState state) {
        ShutdownRecord shutdown = current(state);
        return shutdown != null && shutdown.phase() == ShutdownRecord.Phase.OFF;
    }

    /** Returns whether a primary has to step down. Otherwise a standby that is powered off first would be outdated. */
    public static boolean demotes(ClusterState state, ReplicaPair pair) {
        return pair.getState() == ReplicaPair.State.IN_SYNC && !pair.getManual() && isPoweringOff(state);
    }
}
