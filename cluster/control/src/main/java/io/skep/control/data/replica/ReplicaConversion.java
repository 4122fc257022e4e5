package io.skep.control.data.replica;

import io.skep.common.volume.ReplicaPorts;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.Holds;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.volume.MovedCheckpoints;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.IdSource;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.RetiredReplica.Action;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReplication;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Converts a pinned volume into a replicated one, and back. The owner copies the data while the tasks run, and the rest
 * after a hold has stopped them. The old form counts until the leader has committed the node's report of success.
 */
final class ReplicaConversion {
    static final Duration RETRY_DELAY = Duration.ofMinutes(10);

    private static final int SECRET_BYTES = 24;

    private ReplicaConversion() {}

    /** Returns whether a volume has to be converted, in either direction, and nothing else is at work on it. */
    static boolean isDue(ClusterState state, VolumeRecord volume) {
        VolumeReplication replication = volume.getReplication();
        State present = replication.getPair().getState();
        return replication.getWanted() != replication.hasPair()
                && (volume.getNodeId().isEmpty() || Nodes.isReady(state, volume.getNodeId()))
                && !Replicas.isConverting(volume)
                && present != State.PROMOTING
                && present != State.RECOVERING
                && !replication.getPair().getPrimaryOutdated()
                && !replication.getPair().getPrimaryUnavailable()
                && !volume.getAmbiguous()
                && volume.getRenamedTo().isEmpty()
                && RestoredVolumes.awaitedNodes(state, volume).isEmpty()
                && replication.getRetiredList().stream().noneMatch(replica -> replica.getAction() == Action.INSTALL)
                && blocker(state, volume) == null;
    }

    /** Returns the activity that a conversion waits for, or null. */
    static @Nullable Activity blocker(ClusterState state, VolumeRecord volume) {
        // The first task of a new volume waits for its replica, and these two wait for that task.
        Set<ActivityKind> ignored =
                volume.getNodeId().isEmpty() ? Set.of(ActivityKind.SAFE_UPDATE, ActivityKind.RUN) : Set.of();
        ActivityConflict conflict = new Activities(state).conflict(RecordedActivities.conversion(volume), ignored);
        return conflict == null ? null : conflict.blocker();
    }

    static VolumeRecord begin(ClusterState state, VolumeRecord volume, IdSource ids, Instant now) {
        if (Replicas.isReplicated(volume)) {
            return Replicas.enter(Replicas.withoutStandby(volume, Action.REPLACED, now), State.REVERTING, now);
        }
        int number = freeNumber(state);
        if (volume.getKind() != VolumeRecord.Kind.PINNED) {
            return failed(volume, "it is a shared volume", now);
        } else if (!volume.getHostPath().isEmpty()) {
            return failed(volume, "it is a path on the host; import it into a volume first", now);
        } else if (number == ReplicaPorts.COUNT) {
            return failed(
                    volume, "the cluster has " + ReplicaPorts.COUNT + " replicated volumes, which is the limit", now);
        }
        boolean fresh = volume.getNodeId().isEmpty();
        return Replicas.with(
                volume,
                pair -> pair.setId(ids.nextId())
                        .setNumber(number)
                        .setSecret(HexFormat.of().formatHex(ids.randomBytes(SECRET_BYTES)))
                        .setSizeBytes(Replicas.minimumBytes(volume))
                        .setSparse(Replicas.wouldBeSparse(volume))
                        .setFresh(fresh)
                        .setLast(fresh));
    }

    private static int freeNumber(ClusterState state) {
        BitSet used = new BitSet();
        for (VolumeRecord volume : state.volumes().values()) {
            if (volume.getReplication().hasPair()) {
                used.set(Replicas.pair(volume).getNumber());
            }
            volume.getReplication()
                    .getRetiredList()
                    .forEach(replica -> used.set(replica.getPair().getNumber()));
        }
        // A published port would take the replica's connections.
        state.services().values().stream()
                .map(Service::getSpec)
                .flatMap(spec -> Stream.concat(
                        spec.getEndpoint().getPortsList().stream(),
                        BoundPorts.of(spec.getTask()).stream().map(BoundPorts::portConfig)))
                .mapToInt(port -> port.getPublishedPort() - ReplicaPorts.of(0))
                .filter(number -> number >= 0 && number < ReplicaPorts.COUNT)
                .forEach(used::set);
        return used.nextClearBit(0);
    }

    /**
     * Advances a conversion.
     *
     * @param group the volumes of its tasks, which stop only once for all of them
     */
    static VolumeRecord advance(ClusterState state, VolumeRecord volume, List<VolumeRecord> group, Instant now) {
        ReplicaPair pair = Replicas.pair(volume);
        Node owner = state.nodes().get(volume.getNodeId());
        String unsupported = owner == null ? null : Replicas.unsupported(owner);
        if (volume.getReplication().getWanted() != (pair.getState() == State.CONVERTING)) {
            return cancelled(state, volume, now);
        } else if (volume.getNodeId().isEmpty()) {
            // It locks nothing yet, so it waits again for what has begun since, or the first task would set it off.
            return blocker(state, volume) == null ? volume : cancelled(state, volume, now);
        } else if (unsupported != null) {
            // That node knows no replicas: it has created none, and its tasks wait for none.
            VolumeRecord.Builder next = volume.toBuilder();
            next.getReplicationBuilder().clearPair();
            return failed(next.build(), "its node " + VolumeRecords.ownerName(state, volume) + " " + unsupported, now);
        } else if (!volume.hasHold() && !pair.getLast() && isCaughtUp(group)) {
            String form = pair.getState() == State.CONVERTING ? "replicated" : "pinned";
            return Holds.place(volume, pair.getId(), "it is being converted to a " + form + " volume", now);
        }
        return volume;
    }

    private static boolean isCaughtUp(List<VolumeRecord> group) {
        return group.stream()
                .filter(Replicas::isConverting)
                .allMatch(member -> Replicas.pair(member).getCaughtUp());
    }

    static void report(Transaction transaction, Instant now, VolumeRecord volume, VolumeReport report) {
        ClusterState state = transaction.state();
        switch (report.getState()) {
            case READY ->
                transaction.put(
                        Kind.VOLUME,
                        Replicas.with(volume, pair -> pair.setCaughtUp(true).setProgress(report.getProgress())));
            case RUNNING -> {
                if (Replicas.pair(volume).getLast() && report.hasProgress()) {
                    transaction.put(Kind.VOLUME, Replicas.with(volume, pair -> pair.setProgress(report.getProgress())));
                }
            }
            case SUCCEEDED -> {
                if (Replicas.pair(volume).getLast()) {
                    MovedCheckpoints.putMoved(transaction, volume, completed(state, volume, now));
                }
            }
            case FAILED ->
                fail(
                        transaction,
                        now,
                        volume,
                        "node " + VolumeRecords.ownerName(state, volume) + ": " + report.getError());
            case UNRECOGNIZED -> {}
        }
    }

    static void fail(Transaction transaction, Instant now, VolumeRecord volume, String error) {
        transaction.put(Kind.VOLUME, failed(cancelled(transaction.state(), volume, now), error, now));
    }

    private static VolumeRecord completed(ClusterState state, VolumeRecord volume, Instant now) {
        VolumeRecord next =
                Replicas.pair(volume).getFresh() ? volume : Replicas.nextGeneration(state, volume, volume.getNodeId());
        VolumeRecord.Builder done = (Replicas.isReplicated(volume)
                        ? Replicas.withoutPair(Replicas.replaced(next, Action.DELETE), Action.INSTALL, Action.DELETE)
                        : alone(next, now))
                .toBuilder();
        done.getReplicationBuilder().clearError().clearFailedAt();
        return done.build();
    }

    static VolumeRecord cancelled(ClusterState state, VolumeRecord volume, Instant now) {
        if (Replicas.isReplicated(volume)) {
            return alone(volume, now);
        }
        VolumeRecord pinned = Replicas.withoutPair(volume, Action.DELETE, Action.DELETE);
        // The next generation replaces the tasks that wait for the replica.
        return Replicas.pair(volume).getFresh() && !volume.getNodeId().isEmpty()
                ? Replicas.nextGeneration(state, pinned, volume.getNodeId())
                : pinned;
    }

    private static VolumeRecord alone(VolumeRecord volume, Instant now) {
        VolumeRecord.Builder next = Replicas.enter(volume, State.ALONE, now).toBuilder();
        next.getReplicationBuilder()
                .getPairBuilder()
                .clearCaughtUp()
                .clearLast()
                .clearProgress()
                .clearFresh();
        return Holds.release(next.build(), Replicas.pair(volume).getId());
    }

    private static VolumeRecord failed(VolumeRecord volume, String error, Instant now) {
        VolumeRecord.Builder next = volume.toBuilder();
        next.getReplicationBuilder().setError(error).setFailedAt(ProtoTimes.timestamp(now));
        return next.build();
    }
}
