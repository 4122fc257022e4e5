package io.skep.control.data.replica;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.volume.ReplicationDetails.ObstacleCode;
import io.skep.common.volume.ReplicaPorts;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReplication;
import org.jspecify.annotations.Nullable;

/** Describes the replication of a volume for owners. */
public final class ReplicaStatus {
    private ReplicaStatus() {}

    /** Returns what the cluster is doing about a volume's replication, or why it cannot. */
    public static String describe(ClusterState state, VolumeRecord volume) {
        VolumeReplication replication = volume.getReplication();
        ReplicaPair pair = replication.getPair();
        String standby = Nodes.name(state, pair.getStandbyId());
        if (!Replicas.isConverting(volume) && replication.getWanted() != replication.hasPair()) {
            Activity blocker = ReplicaConversion.blocker(state, volume);
            return replication.getError().isEmpty()
                    ? "waiting for " + (blocker == null ? "its node" : blocker.title())
                    : replication.getError();
        } else if (!replication.hasPair()) {
            return "not replicated";
        } else if (volume.getNodeId().isEmpty()) {
            return "waiting for its first task";
        } else if (!pair.getPrimaryError().isEmpty()) {
            return "node " + VolumeRecords.ownerName(state, volume) + ": " + pair.getPrimaryError();
        } else if (!pair.getStandbyError().isEmpty()) {
            return "standby " + standby + ": " + pair.getStandbyError();
        }
        return switch (pair.getState()) {
            case CONVERTING, REVERTING ->
                pair.getLast() || volume.hasHold()
                        ? "stopping its tasks, and copying the last changes"
                        : "copying its data while the tasks run";
            case ALONE -> alone(state, volume);
            case SYNCING -> "syncing to standby " + standby + ": " + pair.getPercent() + " %";
            case IN_SYNC -> "in sync with standby " + standby;
            case PROMOTING -> "failing over to " + standby;
            case RECOVERING, UNRECOGNIZED -> "comparing its replicas, because the cluster state was restored";
        };
    }

    private static String alone(ClusterState state, VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        String standby = Nodes.name(state, pair.getStandbyId());
        if (pair.getStandbyId().isEmpty()) {
            return "no node can be its standby" + (pair.getObstacle().isEmpty() ? "" : " (" + pair.getObstacle() + ")");
        }
        return Nodes.isReady(state, pair.getStandbyId())
                ? "waiting for standby " + standby + " to connect on TCP port " + ReplicaPorts.of(pair.getNumber())
                        + (pair.getEncrypted() ? ", inside ESP (IP protocol 50)" : "")
                : "standby " + standby + " is down";
    }

    /** Returns why a volume would not fail over if its primary's node were lost, or the empty string. */
    public static String failoverObstacle(ClusterState state, VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        Node owner = state.nodes().get(volume.getNodeId());
        if (!pair.getObstacle().isEmpty()
                || pair.getStandbyId().isEmpty()
                || owner == null
                || !StandbyChoice.isNeededForQuorum(state, owner)) {
            return pair.getObstacle();
        }
        return "its node " + DisplayFormat.name(owner) + " is needed for the quorum, so the standby takes over only"
                + " after you have recovered the cluster; an automatic failover needs three managers, or both replicas"
                + " on workers";
    }

    /** Returns the code of {@link #failoverObstacle}, or null if there is no obstacle. */
    public static @Nullable ObstacleCode failoverObstacleCode(ClusterState state, VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        if (pair.getObstacle().isEmpty()) {
            return failoverObstacle(state, volume).isEmpty() ? null : ObstacleCode.PRIMARY_NEEDED_FOR_QUORUM;
        } else if (pair.getStandbyId().isEmpty()) {
            return ObstacleCode.NO_STANDBY;
        }
        return pair.getObstacleHash() == pair.getObstacle().hashCode()
                ? JsonEnums.find(ObstacleCode.class, pair.getObstacleCode())
                : ObstacleCode.UNKNOWN;
    }
}
