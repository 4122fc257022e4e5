package io.skep.control.volume.replica;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.volume.ReplicationDetails.ObstacleCode;
import io.skep.control.model.Shutdowns;
import io.skep.control.model.StackUpdates;
import io.skep.control.notification.NotificationOutbox;
import io.skep.control.volume.MoveTargetCheck;
import io.skep.control.volume.Replicas;
import io.skep.control.volume.VolumeGroup;
import io.skep.control.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Makes the standby of a group of volumes their primary, when that is lost.
 *
 * <p>The standby first cuts the primary off, which then cannot complete a write without the leader's permission. The
 * leader gives none while the volume is PROMOTING, so an attempt can be given up at any time. The roles of all volumes
 * change in one transaction.
 */
final class Failover {
    private record Obstacle(ObstacleCode code, String text) {}

    private Failover() {}

    /** Returns why the volumes would not fail over now, or null. */
    private static @Nullable Obstacle obstacle(ClusterState state, VolumeGroup group, MoveTargetCheck check) {
        for (VolumeRecord volume : group.volumes()) {
            if (!Replicas.isReplicated(volume) || Replicas.isConverting(volume)) {
                return new Obstacle(ObstacleCode.UNREPLICATED_DATA, "its tasks also mount " + unreplicated(volume));
            }
        }
        String standbyId = Replicas.pair(group.volumes().getFirst()).getStandbyId();
        Node standby = state.nodes().get(standbyId);
        String unfit = standby == null ? null : StandbyChoice.unfit(state, group, standby, check);
        if (unfit != null) {
            return new Obstacle(
                    ObstacleCode.STANDBY_UNFIT,
                    "standby " + VolumeRecords.nodeName(state, standbyId) + " cannot take over: " + unfit);
        }
        for (VolumeRecord volume : group.volumes()) {
            ReplicaPair pair = Replicas.pair(volume);
            if (standby == null
                    || !Replicas.isInSync(volume)
                    || !pair.getStandbyId().equals(standbyId)) {
                return new Obstacle(
                        ObstacleCode.NOT_IN_SYNC, "volume " + volume.getName() + " has no standby that is in sync");
            } else if (pair.getManual()) {
                return new Obstacle(
                        ObstacleCode.STANDBY_NEEDED_FOR_QUORUM,
                        "standby " + DisplayFormat.name(standby) + " is needed for the quorum, so the volume survives"
                                + " the loss of that node, but not of its primary; an automatic failover needs three managers, or a standby that is no manager");
            } else if (VolumeRecords.isReserved(volume)) {
                return new Obstacle(
                        ObstacleCode.SAFE_UPDATE,
                        "a safe update of " + StackUpdates.title(volume.getUpdatingStack()) + " is in progress");
            }
        }
        return null;
    }

    private static String unreplicated(VolumeRecord volume) {
        if (!volume.getHostPath().isEmpty()) {
            return "the host path " + volume.getHostPath() + "; keep that data in a replicated volume";
        }
        return "volume " + volume.getName() + ", which is not replicated"
                + (volume.getReplication().getWanted()
                        ? " yet"
                        : "; run \"skep volume replicate " + volume.getName() + "\"");
    }

    /** Begins, completes or gives up the failover of a group, and records what stands in its way. */
    static void advance(Transaction transaction, Instant now, VolumeGroup group, MoveTargetCheck check) {
        ClusterState state = transaction.state();
        Obstacle obstacle = obstacle(state, group, check);
        String text = obstacle == null ? "" : obstacle.text();
        String code = obstacle == null ? "" : JsonEnums.name(obstacle.code());
        String cause = Shutdowns.awaits(state, group.sourceId()) ? null : cause(state, group);
        boolean promoting = obstacle == null && cause != null;
        if (promoting && group.volumes().stream().allMatch(Failover::isFenced)) {
            complete(transaction, now, group, Objects.requireNonNull(cause));
            return;
        }
        for (VolumeRecord volume : group.volumes()) {
            ReplicaPair pair = Replicas.pair(volume);
            if (pair.getStandbyId().isEmpty()) {
                continue;
            }
            VolumeRecord next = Replicas.with(
                    volume, each -> each.setObstacle(text).setObstacleCode(code).setObstacleHash(text.hashCode()));
            if (promoting != (pair.getState() == State.PROMOTING)) {
                next = Replicas.enter(next, promoting ? State.PROMOTING : State.IN_SYNC, now);
            }
            if (!next.equals(volume)) {
                transaction.put(Kind.VOLUME, next);
            }
        }
    }

    private static boolean isFenced(VolumeRecord volume) {
        return Replicas.pair(volume).getState() == State.PROMOTING
                && Replicas.pair(volume).getReleased();
    }

    /** Returns what has happened to the primary, completing its name, or null if it works. */
    private static @Nullable String cause(ClusterState state, VolumeGroup group) {
        for (VolumeRecord volume : group.volumes()) {
            ReplicaPair pair = Replicas.pair(volume);
            String cause = switch (Replicas.primary(pair)) {
                case WORKING -> null;
                case OUTDATED -> "has a disk that fails";
                case UNAVAILABLE ->
                    pair.getPrimaryError().isEmpty()
                            ? "has shut down"
                            : "cannot use its replica: " + pair.getPrimaryError();
            };
            if (cause != null) {
                return cause;
            }
        }
        return Replicas.isLost(state, group.sourceId()) ? "is down" : null;
    }

    private static void complete(Transaction transaction, Instant now, VolumeGroup group, String cause) {
        ClusterState state = transaction.state();
        for (VolumeRecord volume : group.volumes()) {
            Replicas.putMoved(transaction, volume, Replicas.swapped(state, volume, State.ALONE, now));
        }
        VolumeRecord first = group.volumes().getFirst();
        String names = group.volumes().stream().map(VolumeRecord::getName).collect(Collectors.joining(", "));
        String primary = VolumeRecords.ownerName(state, first);
        NotificationOutbox.announce(
                transaction,
                now,
                (group.volumes().size() == 1 ? "volume " : "volumes ") + names + ": failed over from " + primary
                        + " to "
                        + VolumeRecords.nodeName(state, Replicas.pair(first).getStandbyId()),
                List.of("node " + primary + " " + cause, "no acknowledged write is lost"),
                "there is one current copy until " + primary
                        + " returns or is replaced as the standby\nskep volume ls");
    }
}
