package io.skep.control.data.replica;

import io.skep.apitypes.volume.ReplicationDetails.ObstacleCode;
import io.skep.common.label.StackLabels;
import io.skep.common.text.HumanDuration;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.move.MoveTargetCheck;
import io.skep.control.data.move.VolumeGroup;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.deployment.update.UpdateFailover;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.Shutdowns;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Decides whether a group of volumes can fail over, and whether it may without a command. */
final class FailoverRules {
    record Obstacle(ObstacleCode code, String text) {}

    private FailoverRules() {}

    /** Returns why the volumes cannot fail over now, or null. */
    static @Nullable Obstacle obstacle(ClusterState state, VolumeGroup group, MoveTargetCheck check) {
        for (VolumeRecord volume : group.volumes()) {
            if (!PeriodicCopies.usesStandby(volume) || Replicas.isConverting(volume)) {
                return new Obstacle(ObstacleCode.UNREPLICATED_DATA, "its tasks also mount " + unreplicated(volume));
            }
        }
        PeriodicSet set = PeriodicSet.of(group);
        if (set != null && set.copy() == null) {
            List<String> missing = set.names(volume -> !PeriodicCopies.hasCopy(volume));
            return new Obstacle(
                    ObstacleCode.NOT_IN_SYNC,
                    missing.isEmpty()
                            ? "its volumes have not been copied together yet"
                            : "volume " + missing.getFirst() + " has no complete copy yet");
        }
        String standbyId =
                PeriodicCopies.standbyId(set == null ? group.volumes().getFirst() : set.first());
        Node standby = state.nodes().get(standbyId);
        String unfit =
                standby == null ? null : StandbyChoice.unfit(state, group, SwitchReturn.standby(group, standby), check);
        if (unfit == null && set != null && set.isDeletingOn(standbyId)) {
            unfit = "it is still deleting an expired volume";
        }
        if (unfit != null) {
            return new Obstacle(
                    ObstacleCode.STANDBY_UNFIT,
                    "standby " + Nodes.name(state, standbyId) + " cannot take over: " + unfit);
        }
        Obstacle lagging = lagging(state, group, standbyId);
        if (lagging != null) {
            return lagging;
        }
        for (VolumeRecord volume : group.volumes()) {
            String update = UpdateFailover.obstacle(state, volume);
            if (set == null && Replicas.pair(volume).getManual()) {
                return new Obstacle(
                        ObstacleCode.STANDBY_NEEDED_FOR_QUORUM,
                        "standby " + Nodes.name(state, standbyId)
                                + " is needed for the quorum, so the volume survives"
                                + " the loss of that node, but not of its primary; an automatic failover needs three managers, or a standby that is no manager");
            } else if (update != null) {
                return new Obstacle(ObstacleCode.SAFE_UPDATE, update);
            }
        }
        return null;
    }

    /** Returns which replicated volume of a group is not in sync with a node, or null. */
    static @Nullable Obstacle lagging(ClusterState state, VolumeGroup group, String standbyId) {
        return group.volumes().stream()
                .filter(Replicas::isReplicated)
                .filter(volume -> state.nodes().get(standbyId) == null
                        || !Replicas.isInSync(volume)
                        || !Replicas.pair(volume).getStandbyId().equals(standbyId))
                .map(volume -> new Obstacle(
                        ObstacleCode.NOT_IN_SYNC, "volume " + volume.getName() + " has no standby that is in sync"))
                .findFirst()
                .orElse(null);
    }

    /**
     * Returns whether a group leaves a node that is up but cannot use a replica, as after a failed switch. Its periodic
     * data must be unchanged, or its loss accepted.
     */
    static boolean leavesUnusableReplica(ClusterState state, VolumeGroup group, PeriodicSet set, Instant now) {
        List<ReplicaPair> pairs = group.volumes().stream().map(Replicas::pair).toList();
        boolean unchanged = set.volumes().stream()
                .allMatch(volume -> volume.getData() == VolumeRecord.Data.ADOPTED
                        && volume.getStartedGeneration() != volume.getGeneration()
                        && !PeriodicCopies.isOfEarlierData(volume));
        return pairs.stream()
                        .anyMatch(pair -> pair.getPrimaryUnavailable()
                                && !pair.getPrimaryError().isEmpty())
                && pairs.stream().noneMatch(ReplicaPair::getManual)
                && Nodes.isReady(state, set.sourceId())
                && set.shared().getError().isEmpty()
                && (unchanged || whyManual(state, group, set, now) == null)
                && group.volumes().stream().noneMatch(RecordedActivities::relyOn)
                && set.names().stream().noneMatch(new Activities(state)::isBusy);
    }

    private static String unreplicated(VolumeRecord volume) {
        if (!volume.getHostPath().isEmpty()) {
            return "the host path " + volume.getHostPath()
                    + (volume.getStack().isEmpty()
                            ? "; keep that data in a replicated volume"
                            : "; run \"" + StackLabels.command("protect", volume.getStack()) + "\"");
        }
        return "volume " + volume.getName() + ", which is not replicated"
                + (volume.getReplication().getWanted() || volume.hasPeriodicWish()
                        ? " yet"
                        : "; run \"skep volume replicate " + volume.getName() + "\"");
    }

    /**
     * Returns why a group with periodic data fails over only by a command, or null.
     *
     * @param lostAt when the leader finds the source down
     */
    static @Nullable String whyManual(ClusterState state, VolumeGroup group, PeriodicSet set, Instant lostAt) {
        Duration accepted = set.acceptedLoss();
        if (accepted == null) {
            return "no loss has been accepted";
        } else if (set.shared().getGuardId().isEmpty()
                || group.volumes().stream()
                        .anyMatch(volume -> Replicas.pair(volume).getManual())) {
            return "its node or its standby is needed for the quorum"
                    + (set.shared().hasUnfitSince() ? ", or the standby was down" : "");
        } else if (Shutdowns.isRebooting(state, set.sourceId())) {
            return "node " + VolumeRecords.ownerName(state, set.first()) + " is paused for \"skep cluster reboot\"";
        } else if (!set.shared().getLeased()) {
            return "node " + VolumeRecords.ownerName(state, set.first())
                    + " holds no lease, because its skepd was stopped, it is rebooting, or it cannot reach the standby on UDP port 7800";
        } else if (set.volumes().stream().anyMatch(PeriodicCopies::isOfEarlierData)) {
            return "the copy is from before a restore, an import or a rollback of the data";
        }
        return ProtoTimes.instant(PeriodicCopies.copy(set.first()).getAsOf())
                        .plus(accepted)
                        .isBefore(lostAt)
                ? "the copy can be older than the accepted loss of " + HumanDuration.format(accepted)
                : null;
    }
}
