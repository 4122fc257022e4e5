package io.skep.control.data.volume;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.OldDataAdvice;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.RetiredReplica.Action;
import io.skep.wire.VolumeRecord;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What the state of a replicated volume rules out: the start of a task, or a node as its standby. */
public final class ReplicaObstacles {
    private ReplicaObstacles() {}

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
                    subject + " is failing over to node " + Nodes.name(state, pair.getStandbyId()));
        } else if (pair.getState() == State.RECOVERING) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_RECOVERY,
                    "either replica of " + subject + " may be newer than the restored cluster state knows",
                    new Hint("wait until both nodes have reconnected", ""),
                    chooseReplica(state, volume));
        } else if (!Nodes.isLost(state, volume.getNodeId()) && !pair.getPrimaryUnavailable()) {
            return null;
        }
        List<Hint> choices = new ArrayList<>(List.of(new Hint("wait for the node", "")));
        if (isStandbyUsable(volume)) {
            choices.add(adoptStandby(state, volume));
        }
        choices.addAll(BackupRecords.restoreHints(volume));
        String cause = Replicas.isInSync(volume)
                ? pair.getObstacle()
                : pair.getStandbyId().isEmpty() ? "it has no standby" : "its standby lacks acknowledged writes";
        return new VolumeObstacle(
                WaitingReason.VOLUME_NODE,
                subject + " is on node " + owner + ", which is unavailable, and does not fail over"
                        + (cause.isEmpty() ? " yet" : ": " + cause),
                choices);
    }

    private static Hint chooseReplica(ClusterState state, VolumeRecord volume) {
        List<String> left = Stream.of(volume.getNodeId(), Replicas.pair(volume).getStandbyId())
                .filter(id -> !Nodes.isLost(state, id))
                .map(id -> Nodes.name(state, id))
                .toList();
        return left.size() == 1
                ? new Hint(
                        "use the replica on " + left.getFirst() + ", and lose any writes that it lacks",
                        OldDataAdvice.adoptCommand(volume.getName(), left.getFirst()))
                : new Hint("choose the replica to use", "skep volume adopt " + volume.getName() + " --node NODE");
    }

    private static Hint adoptStandby(ClusterState state, VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        String standby = Nodes.name(state, pair.getStandbyId());
        String loss = pair.hasInSyncUntil()
                ? ", and lose the writes since "
                        + ProtoTimes.instant(pair.getInSyncUntil()).truncatedTo(ChronoUnit.SECONDS)
                : pair.getManual() ? ", and lose any writes from after the nodes lost contact" : "";
        return new Hint(
                "use the replica on " + standby + loss,
                "skep volume adopt " + volume.getName() + " --node " + ShellWords.quote(standby));
    }

    /** Returns why an earlier replica of a volume keeps a node from becoming its standby, or null. */
    public static @Nullable String occupied(VolumeRecord volume, Node node) {
        return volume.getReplication().getRetiredList().stream()
                .filter(replica -> replica.getNodeId().equals(node.getId())
                        && replica.getPair()
                                .getId()
                                .equals(Replicas.pair(volume).getId()))
                .map(replica -> replica.getAction() == Action.KEEP
                        ? "it keeps a replica with old data, which " + OldDataAdvice.MAY_BE_NEWEST + "; "
                                + OldDataAdvice.DISPOSAL
                        : "it has yet to delete a replica with old data")
                .findFirst()
                .orElse(null);
    }

    /** Returns whether the standby has a complete copy, current or not. */
    public static boolean isStandbyUsable(VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        return !pair.getStandbyId().isEmpty()
                && (Replicas.isInSync(volume) || pair.hasInSyncUntil() || pair.getState() == State.RECOVERING);
    }
}
