package io.skep.control.volume;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.volume.ReplicationDetails.ObstacleCode;
import io.skep.common.ReplicaPorts;
import io.skep.common.ShellWords;
import io.skep.control.activity.Activity;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReplication;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Describes the replication of a volume for owners. */
public final class ReplicaStatus {
    private ReplicaStatus() {}

    /** Returns what the cluster is doing about a volume's replication, or why it cannot. */
    public static String describe(ClusterState state, VolumeRecord volume) {
        VolumeReplication replication = volume.getReplication();
        ReplicaPair pair = replication.getPair();
        String standby = VolumeRecords.nodeName(state, pair.getStandbyId());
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
        String standby = VolumeRecords.nodeName(state, pair.getStandbyId());
        if (pair.getStandbyId().isEmpty()) {
            return "no node can be its standby" + (pair.getObstacle().isEmpty() ? "" : " (" + pair.getObstacle() + ")");
        }
        return Replicas.isReady(state, pair.getStandbyId())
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

    /** Returns why no task may start on a replicated volume, or null. */
    static @Nullable VolumeObstacle obstacle(ClusterState state, VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        String subject = "volume " + volume.getName();
        String owner = VolumeRecords.ownerName(state, volume);
        if (!Replicas.isReplicated(volume)) {
            return null;
        } else if (pair.getState() == State.PROMOTING) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_FAILOVER,
                    subject + " is failing over to node " + VolumeRecords.nodeName(state, pair.getStandbyId()));
        } else if (pair.getState() == State.RECOVERING) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_RECOVERY,
                    "either replica of " + subject + " may be newer than the restored cluster state knows",
                    new Hint("wait until both nodes have reconnected", ""),
                    new Hint("choose the replica to use", "skep volume adopt " + volume.getName() + " --node NODE"));
        } else if (!Replicas.isLost(state, volume.getNodeId()) && !pair.getPrimaryUnavailable()) {
            return null;
        }
        List<Hint> choices = new ArrayList<>(List.of(new Hint("wait for the node", "")));
        if (ReplicaCommands.isStandbyUsable(volume)) {
            choices.add(adoptStandby(state, volume));
        }
        choices.add(new Hint("restore a backup", "skep volume restore " + volume.getName() + " --to NODE"));
        String cause = Replicas.isInSync(volume)
                ? pair.getObstacle()
                : pair.getStandbyId().isEmpty() ? "it has no standby" : "its standby lacks acknowledged writes";
        return new VolumeObstacle(
                WaitingReason.VOLUME_NODE,
                subject + " is on node " + owner + ", which is unavailable, and does not fail over"
                        + (cause.isEmpty() ? " yet" : ": " + cause),
                choices);
    }

    private static Hint adoptStandby(ClusterState state, VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        String standby = VolumeRecords.nodeName(state, pair.getStandbyId());
        String loss = pair.hasInSyncUntil()
                ? ", and lose the writes since "
                        + ProtoTimes.instant(pair.getInSyncUntil()).truncatedTo(ChronoUnit.SECONDS)
                : pair.getManual() ? ", and lose any writes from after the nodes lost contact" : "";
        return new Hint(
                "use the replica on " + standby + loss,
                "skep volume adopt " + volume.getName() + " --node " + ShellWords.quote(standby));
    }
}
