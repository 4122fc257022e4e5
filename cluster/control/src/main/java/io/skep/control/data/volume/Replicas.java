package io.skep.control.data.volume;

import io.skep.common.label.SkepLabel;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.mount.VolumeLabels;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.ReplicaHealth;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.RetiredReplica;
import io.skep.wire.RetiredReplica.Action;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Queries and changes the replication of a volume. docs/internals/volumes.md#replicated-volumes explains the states.
 *
 * <pre>
 * from                      to               when
 * pinned                    CONVERTING       replication is wanted
 * CONVERTING                ALONE            the replica is filled; pinned again if that fails
 * ALONE, SYNCING, IN_SYNC   ALONE, SYNCING   the primary may write alone, or the standby is outdated or replaced
 * ALONE, SYNCING            IN_SYNC          both disks are up to date, or only the standby's is
 * IN_SYNC                   IN_SYNC          the primary has stepped down for a move; the roles are exchanged
 * IN_SYNC                   PROMOTING        the primary's node is down, or it is not {@link Primary#WORKING}
 * PROMOTING                 ALONE            the standby has cut the primary off; the roles are exchanged
 * PROMOTING                 IN_SYNC, ALONE   the failover is given up
 * ALONE, SYNCING, IN_SYNC   REVERTING        replication is no longer wanted
 * REVERTING                 pinned           the data is copied out; ALONE if that fails
 * any but CONVERTING        RECOVERING       the cluster state is restored
 * RECOVERING                IN_SYNC, ALONE   DRBD has compared the replicas, or an administrator adopts one
 * </pre>
 */
public final class Replicas {
    private static final long SIZE_DEFAULT_BYTES = 2L << 30;

    /** What has been reported about the primary. It is WORKING again once it is in sync, or is replaced. */
    public enum Primary {
        WORKING,
        /** It shuts down or cannot use its replica. Its next request to write alone ends that too. */
        UNAVAILABLE,
        /** Its disk has failed, so it must not write alone. */
        OUTDATED
    }

    private Replicas() {}

    public static Primary primary(ReplicaPair pair) {
        return pair.getPrimaryOutdated()
                ? Primary.OUTDATED
                : pair.getPrimaryUnavailable() ? Primary.UNAVAILABLE : Primary.WORKING;
    }

    /** Returns whether a volume's data is in a replica. */
    public static boolean isReplicated(VolumeRecord volume) {
        return volume.getReplication().hasPair() && pair(volume).getState() != State.CONVERTING;
    }

    /** Returns whether the data is being copied into a replica, or out of it. */
    public static boolean isConverting(VolumeRecord volume) {
        return RecordedActivities.hasConversion(volume);
    }

    /** Returns whether any node may have a replica of a volume. */
    public static boolean hasReplicas(VolumeRecord volume) {
        return volume.getReplication().hasPair() || volume.getReplication().getRetiredCount() > 0;
    }

    public static ReplicaPair pair(VolumeRecord volume) {
        return volume.getReplication().getPair();
    }

    /** Returns whether the primary had no permission to write alone, as far as the record knows. */
    public static boolean isInSync(VolumeRecord volume) {
        return pair(volume).getState() == State.IN_SYNC || pair(volume).getState() == State.PROMOTING;
    }

    /** Returns the ID of the replica that a task must find mounted, or the empty string. */
    static String claimedId(VolumeRecord volume) {
        return isReplicated(volume) || pair(volume).getFresh() ? pair(volume).getId() : "";
    }

    public static long minimumBytes(VolumeRecord volume) {
        long labelled = VolumeLabels.sizeBytes(volume.getLabelsOrDefault(SkepLabel.VOLUME_SIZE.key(), ""));
        return labelled > 0 ? labelled : SIZE_DEFAULT_BYTES;
    }

    /** Returns whether a new replica of a volume would be sparse. The size label asks for reserved space. */
    public static boolean wouldBeSparse(VolumeRecord volume) {
        return !volume.containsLabels(SkepLabel.VOLUME_SIZE.key());
    }

    /** Returns why a node can have no replica, completing its name, or null. */
    public static @Nullable String unsupported(Node node) {
        if (!NodeCapabilities.isSkep(node)) {
            return "runs Docker Engine";
        }
        return Nodes.withoutExecutor(node).isEmpty() ? null : "has no container engine";
    }

    public static VolumeRecord with(VolumeRecord volume, Consumer<ReplicaPair.Builder> change) {
        VolumeRecord.Builder next = volume.toBuilder();
        change.accept(next.getReplicationBuilder().getPairBuilder());
        return next.build();
    }

    /** Begins a new epoch, which voids all reports that are under way. */
    public static VolumeRecord enter(VolumeRecord volume, State state, Instant now) {
        return with(volume, pair -> {
            if (state != State.ALONE) {
                pair.clearInSyncUntil().clearSeed();
            } else if (isInSync(volume)) {
                pair.setInSyncUntil(ProtoTimes.timestamp(now));
            }
            pair.setState(state).setEpoch(pair.getEpoch() + 1).clearReleased().clearPercent();
        });
    }

    /** Returns the next generation of a volume, in which the nodes have exchanged their roles. */
    public static VolumeRecord swapped(ClusterState state, VolumeRecord volume, State next, Instant now) {
        ReplicaPair before = pair(volume);
        return with(
                enter(nextGeneration(state, volume, before.getStandbyId()), next, now),
                pair -> pair.setStandbyId(volume.getNodeId())
                        .setPrimaryAddress(before.getStandbyAddress())
                        .setStandbyAddress(before.getPrimaryAddress())
                        .setPrimaryHealth(ReplicaHealth.newBuilder()
                                .setDiskBytes(before.getStandbyHealth().getDiskBytes()))
                        .setStandbyHealth(ReplicaHealth.newBuilder()
                                .setDiskBytes(before.getPrimaryHealth().getDiskBytes())
                                .setDamaged(before.getPrimaryHealth().getDamaged()))
                        .clearPrimaryUnavailable()
                        .clearPrimaryOutdated()
                        .clearPrimaryError()
                        .clearStandbyError()
                        .clearStandbyUnfitSince()
                        .clearObstacle()
                        .clearObstacleCode()
                        .clearObstacleHash());
    }

    /** Unlike {@link VolumeRecords#withOwner}, this keeps the replicas, and leaves no stale copy. */
    public static VolumeRecord nextGeneration(ClusterState state, VolumeRecord volume, String ownerId) {
        // A task that never became healthy may have written to the copy, which has the former generation's mark.
        boolean unused =
                volume.getData() == VolumeRecord.Data.NEW && volume.getStartedGeneration() != volume.getGeneration();
        return VolumeCopies.withoutCopy(volume, ownerId).toBuilder()
                .setNodeId(ownerId)
                .setNodeName(Nodes.name(state, ownerId))
                .setGeneration(VolumeCopies.nextGeneration(volume))
                .setData(unused ? VolumeRecord.Data.NEW : VolumeRecord.Data.ADOPTED)
                .build();
    }

    /** Returns a volume without its standby. */
    public static VolumeRecord withoutStandby(VolumeRecord volume, Action action, Instant now) {
        return with(
                enter(retired(volume, pair(volume).getStandbyId(), action), State.ALONE, now),
                pair -> pair.clearStandbyId()
                        .clearStandbyAddress()
                        .clearStandbyError()
                        .clearStandbyUnfitSince()
                        .clearInSyncUntil()
                        .clearStandbyEstablished()
                        .clearStandbyHealth()
                        .clearSeed()
                        .clearManual());
    }

    /** Returns a volume whose data is in no replica any longer. */
    public static VolumeRecord withoutPair(VolumeRecord volume, Action primary, Action standby) {
        if (!volume.getReplication().hasPair()) {
            return volume;
        }
        VolumeRecord.Builder next =
                retired(
                        retired(volume, volume.getNodeId(), primary),
                        pair(volume).getStandbyId(),
                        standby)
                        .toBuilder();
        next.getReplicationBuilder().clearPair();
        return (volume.getHold().getHolder().equals(pair(volume).getId()) ? next.clearHold() : next).build();
    }

    /** Returns a volume that is about to get other data. Its replicas stay until an administrator deletes them. */
    static VolumeRecord abandoned(VolumeRecord volume) {
        if (!hasReplicas(volume)) {
            return volume;
        }
        VolumeRecord.Builder next =
                withoutPair(volume, isReplicated(volume) ? Action.KEEP : Action.DELETE, Action.KEEP).toBuilder();
        next.getReplicationBuilder().getRetiredBuilderList().stream()
                .filter(replica -> replica.getAction() != Action.DELETE)
                .forEach(replica -> replica.setAction(Action.KEEP));
        return next.build();
    }

    static VolumeRecord retired(VolumeRecord volume, String nodeId, Action action) {
        if (nodeId.isEmpty()) {
            return volume;
        }
        ReplicaPair pair = pair(volume);
        VolumeRecord.Builder next = volume.toBuilder();
        next.getReplicationBuilder()
                .addRetiredBuilder()
                .setNodeId(nodeId)
                .setAction(action)
                .getPairBuilder()
                .setId(pair.getId())
                .setNumber(pair.getNumber())
                .setSecret(pair.getSecret())
                .setEpoch(pair.getEpoch())
                .setSizeBytes(pair.getSizeBytes())
                .setSparse(pair.getSparse());
        return next.build();
    }

    /** Decides about the standbys that were replaced. */
    public static VolumeRecord replaced(VolumeRecord volume, Action action) {
        VolumeRecord.Builder next = volume.toBuilder();
        next.getReplicationBuilder().getRetiredBuilderList().stream()
                .filter(replica -> replica.getAction() == Action.REPLACED)
                .forEach(replica -> replica.setAction(action));
        return next.build();
    }

    public static VolumeRecord withoutRetired(VolumeRecord volume, Predicate<RetiredReplica> gone) {
        VolumeRecord.Builder next = volume.toBuilder();
        next.getReplicationBuilder()
                .clearRetired()
                .addAllRetired(volume.getReplication().getRetiredList().stream()
                        .filter(gone.negate())
                        .toList());
        return next.build();
    }

    /** Returns the replicas that stay until an administrator deletes or adopts them, the newest last. */
    public static List<RetiredReplica> kept(VolumeRecord volume) {
        return volume.getReplication().getRetiredList().stream()
                .filter(replica -> replica.getAction() == Action.KEEP)
                .toList();
    }

    /** Returns whether a node has a replica that an administrator can adopt. */
    public static boolean isHolder(VolumeRecord volume, String nodeId) {
        return (isReplicated(volume)
                        && (volume.getNodeId().equals(nodeId)
                                || pair(volume).getStandbyId().equals(nodeId)))
                || kept(replaced(volume, Action.KEEP)).stream()
                        .anyMatch(replica -> replica.getNodeId().equals(nodeId));
    }

    /**
     * Converts a record from a backup. The lost cluster may have failed over, replaced the standby or converted the
     * volume since, so nothing is deleted, and no replica counts as current.
     */
    static VolumeRecord restored(VolumeRecord volume, Duration lost) {
        VolumeRecord.Builder next =
                (isReplicated(volume) ? volume : withoutPair(volume, Action.KEEP, Action.KEEP)).toBuilder();
        next.getReplicationBuilder().getRetiredBuilderList().forEach(replica -> replica.setAction(Action.KEEP));
        if (isReplicated(volume)) {
            next.setGeneration(VolumeCopies.nextGeneration(volume) + lost.toSeconds());
            next.getReplicationBuilder()
                    .getPairBuilder()
                    .setState(State.RECOVERING)
                    .clearForce()
                    .clearSeed()
                    .clearCaughtUp()
                    .clearLast();
        }
        return next.build();
    }
}
