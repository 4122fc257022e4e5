package io.skep.backup.state;

import com.google.protobuf.Timestamp;
import io.skep.backup.file.StateBackup;
import io.skep.common.Times;
import io.skep.common.label.ShutdownRecord;
import io.skep.common.label.SkepLabel;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.replica.ReplicaCommands;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.deployment.update.UpdateRecords;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.Shutdowns;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.StateExport;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.ManagerTakeover;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/** Turns the state in a backup into the state that a new manager starts with. */
public final class RestoredCluster {
    /** An upper bound on the transactions that a leader commits per second. */
    private static final long VERSIONS_PER_SECOND = 10_000;

    private static final Duration CLOCK_ERROR = Duration.ofHours(1);

    /** The other workers are running, and hear of the new manager within seconds. */
    private static final Duration TAKEOVER_WORKER_TIMEOUT = Duration.ofMinutes(1);

    private RestoredCluster() {}

    /**
     * Returns the state without any manager.
     *
     * <p>Former managers become workers that are down. Workers keep their tasks, but get no new ones until they
     * reconnect. The version skips all that the lost cluster can have used since, so that no version number ever stands
     * for two different specs.
     *
     * @param workerTimeout how long workers have to reconnect before they are marked down
     */
    public static ClusterState prepare(StateBackup backup, Duration workerTimeout, Instant now) {
        Duration lost = Duration.between(backup.createdAt(), now).abs().plus(CLOCK_ERROR);
        Transaction transaction =
                new Transaction(StateExport.skipVersions(backup.state(), lost.toSeconds() * VERSIONS_PER_SECOND), now);
        for (Node node : backup.state().nodes().values()) {
            Node.Builder worker = node.toBuilder().setRole(NodeRole.WORKER).clearManagerStatus();
            worker.getSpecBuilder().setDesiredRole(NodeRole.WORKER);
            // The conditions in the backup are stale; a node reports its current ones when it reconnects.
            if (node.hasDescription()) {
                worker.getDescriptionBuilder().clearConditions();
            }
            if (isAwaited(node, workerTimeout)) {
                worker.setVolumesUnreported(NodeCapabilities.isSkep(node));
                worker.getStatusBuilder()
                        .setState(NodeStatus.State.UNKNOWN)
                        .setMessage("not reconnected since the restore");
            } else {
                worker.getStatusBuilder().setState(NodeStatus.State.DOWN).setMessage("lost before the restore");
            }
            transaction.put(Kind.NODE, worker.build());
        }
        backup.state()
                .volumes()
                .values()
                .forEach(volume -> transaction.put(Kind.VOLUME, RestoredVolumes.restore(volume, lost)));
        UpdateRecords.abandonAll(transaction, now);
        ActivityLeases.endAll(transaction);
        Cluster.Builder cluster = backup.cluster().toBuilder().setReconnectUntil(Times.of(now.plus(workerTimeout)));
        ShutdownRecord shutdown = Shutdowns.current(backup.state());
        if (shutdown != null) {
            // The leader then only frees the tasks that wait for the former nodes.
            cluster.getSpecBuilder()
                    .getAnnotationsBuilder()
                    .putLabels(
                            SkepLabel.CLUSTER_SHUTDOWN.key(),
                            new ShutdownRecord(ShutdownRecord.Phase.STARTING, 0, Map.of()).text());
        }
        if (cluster.hasBackups()) {
            cluster.getBackupsBuilder().setSince(Times.of(now));
            cluster.getBackupsBuilder().getOthersBuilderList().forEach(other -> other.setSince(Times.of(now)));
        }
        transaction.put(Kind.CLUSTER, cluster.build());
        return transaction.commit();
    }

    /** Returns a prepared state for a new machine that takes the place of the former ones. */
    public static ClusterState asReplacement(ClusterState restored, Instant now) {
        Cluster cluster = Lookups.requireCluster(restored);
        Transaction transaction = new Transaction(restored, now);
        transaction.put(
                Kind.CLUSTER,
                cluster.toBuilder()
                        .setRestoredAt(afterLastReplacement(cluster, now))
                        .build());
        return transaction.commit();
    }

    /** The order of replacements must not depend on the clocks. */
    private static Timestamp afterLastReplacement(Cluster cluster, Instant now) {
        return Times.of(Collections.max(List.of(
                now,
                Times.of(cluster.getTakeover().getAt()).plusSeconds(1),
                Times.of(cluster.getRestoredAt()).plusSeconds(1))));
    }

    /** Like {@link #prepare}, for a node of that cluster. Managers whose state lacks this takeover yield to it. */
    public static ClusterState takenOverBy(String nodeId, StateBackup backup, Instant now) {
        ClusterState restored = prepare(backup, TAKEOVER_WORKER_TIMEOUT, now);
        Transaction transaction = new Transaction(restored, now);
        ReplicaCommands.adoptSurvivors(transaction, now, backup.state(), nodeId);
        transaction.put(
                Kind.CLUSTER,
                Lookups.requireCluster(restored).toBuilder()
                        .setTakeover(ManagerTakeover.newBuilder()
                                .setAt(afterLastReplacement(backup.cluster(), now))
                                .setManagerId(nodeId))
                        .build());
        return transaction.commit();
    }

    /** Whether a node of the backup keeps its tasks while the new manager waits for it. */
    static boolean isAwaited(Node node, Duration workerTimeout) {
        return workerTimeout.isPositive()
                && node.getRole() == NodeRole.WORKER
                && node.hasDescription()
                && !Nodes.isDown(node);
    }
}
