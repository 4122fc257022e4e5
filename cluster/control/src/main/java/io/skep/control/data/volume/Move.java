package io.skep.control.data.volume;

import io.skep.common.label.StackLabels;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.activity.Holds;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeMove.Phase;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The transitions of one move. Each writes the records of all its volumes in one transaction.
 *
 * <p>The source owns the volumes until {@link #complete}, and its data is only read. Any other outcome of an attempt
 * releases the hold, so the tasks start on the source again.
 */
public final class Move {
    public static final Duration RETENTION_DEFAULT = Duration.ofDays(7);

    public static final int ATTEMPTS_MAX = 10;

    private final Transaction transaction;
    private final Instant now;
    private final VolumeMove move;

    public Move(Transaction transaction, Instant now, VolumeMove move) {
        this.transaction = transaction;
        this.now = now;
        this.move = move;
    }

    /** Returns whether a record is the first volume of its move, which represents the whole move. */
    public static boolean isFirst(VolumeRecord volume) {
        return volume.getMove().getVolumes(0).getName().equals(volume.getName());
    }

    public static List<String> names(VolumeMove move) {
        return move.getVolumesList().stream().map(VolumeMove.Volume::getName).toList();
    }

    /** Returns the records that still belong to a move. */
    public static List<VolumeRecord> records(ClusterState state, VolumeMove move) {
        return names(move).stream()
                .map(name -> state.volumes().get(name))
                .filter(Objects::nonNull)
                .filter(volume -> volume.getMove().getId().equals(move.getId()))
                .toList();
    }

    /** Returns the activity that keeps a move from beginning an attempt or stopping its tasks, or null. */
    public static @Nullable Activity blocker(ClusterState state, VolumeMove move) {
        List<VolumeRecord> volumes = records(state, move);
        ActivityConflict conflict =
                volumes.isEmpty() ? null : new Activities(state).conflict(RecordedActivities.move(volumes.getFirst()));
        return conflict == null ? null : conflict.blocker();
    }

    public static boolean mayHold(ClusterState state, VolumeMove move) {
        return records(state, move).stream().noneMatch(VolumeRecord::hasHold) && blocker(state, move) == null;
    }

    /**
     * Returns the move as it applies to the volumes now. While it waits, they may be restored, imported or converted on
     * its source.
     */
    public VolumeMove refreshed() {
        List<VolumeRecord> volumes = records(transaction.state(), move);
        if (move.getPhase() != Phase.WAITING
                || volumes.size() != move.getVolumesCount()
                || volumes.stream().anyMatch(volume -> !volume.getNodeId().equals(move.getSourceId()))) {
            return move;
        }
        VolumeMove.Builder next = move.toBuilder().clearVolumes();
        volumes.forEach(
                volume -> next.addVolumesBuilder().setName(volume.getName()).setGeneration(volume.getGeneration()));
        boolean switchover = suits(volumes, true);
        if (switchover != move.getSwitchover()
                && suits(volumes, switchover)
                && (switchover || volumes.stream().noneMatch(this::hasOwnWritesOnTarget))) {
            next.setSwitchover(switchover)
                    .setRetention(ProtoTimes.toProto(
                            volumes.stream().allMatch(Replicas::isReplicated) ? Duration.ZERO : RETENTION_DEFAULT));
        }
        return next.build();
    }

    /** A switchover sets such a copy aside, as from before a failover. Any other move would replace it. */
    private boolean hasOwnWritesOnTarget(VolumeRecord volume) {
        return volume.getStaleCopiesList().stream()
                .anyMatch(copy -> copy.getNodeId().equals(move.getTargetId()) && !copy.hasExpiresAt());
    }

    /**
     * Returns whether volumes can move by a switchover, or by a copy of the move's own, which would lack a project's
     * containers.
     */
    public static boolean suits(List<VolumeRecord> volumes, boolean switchover) {
        return switchover
                ? volumes.stream().allMatch(PeriodicCopies::usesStandby)
                : volumes.stream()
                        .noneMatch(volume -> Replicas.isReplicated(volume) || StackLabels.isProject(volume.getStack()));
    }

    /** Returns whether all volumes are still the generations that the move copies. */
    public boolean isIntact() {
        List<VolumeRecord> volumes = records(transaction.state(), move);
        return volumes.stream().allMatch(volume -> volume.getNodeId().equals(move.getSourceId()))
                && volumes.stream()
                        .map(VolumeRecord::getGeneration)
                        .toList()
                        .equals(move.getVolumesList().stream()
                                .map(VolumeMove.Volume::getGeneration)
                                .toList());
    }

    public void report(VolumeReport report) {
        boolean fromSource = report.getNodeId().equals(move.getSourceId());
        switch (report.getState()) {
            case RUNNING, READY -> {
                if (fromSource && report.hasProgress()) {
                    update(move.toBuilder()
                            .setProgress(report.getProgress())
                            .setCaughtUp(move.getCaughtUp() || report.getState() == VolumeReport.State.READY));
                }
            }
            case SUCCEEDED -> {
                if (!fromSource && move.getPhase() == Phase.FINAL_COPY) {
                    complete(report);
                }
            }
            case FAILED -> {
                String error = "node " + Nodes.name(transaction.state(), report.getNodeId()) + ": " + report.getError();
                if (report.getRetryable()) {
                    retry(error);
                } else {
                    end(Phase.FAILED, error);
                }
            }
            case UNRECOGNIZED -> {}
        }
    }

    public void update(VolumeMove.Builder next) {
        write(next, UnaryOperator.identity());
    }

    public void startAttempt(String relayId) {
        update(enter(Phase.COPYING).setAttempt(move.getAttempt() + 1).setRelayId(relayId));
    }

    public void hold() {
        String reason = "it is being moved to " + Nodes.name(transaction.state(), move.getTargetId());
        write(enter(Phase.STOPPING), volume -> Holds.place(volume, move.getId(), reason, now));
    }

    /** Records the target's copy before the target can create it, so that it is deleted if the move fails. */
    public void startFinalCopy() {
        write(
                enter(Phase.FINAL_COPY),
                volume -> VolumeCopies.hasStaleCopy(volume, move.getTargetId())
                        ? volume
                        : volume.toBuilder()
                                .addStaleCopies(StaleCopy.newBuilder()
                                        .setNodeId(move.getTargetId())
                                        .setGeneration(volume.getGeneration())
                                        .setSince(ProtoTimes.timestamp(now)))
                                .build());
    }

    /** The new epoch voids an earlier attempt's report that the primary has stepped down. */
    public void startDemotion() {
        write(
                enter(Phase.FINAL_COPY),
                volume -> Replicas.isReplicated(volume)
                        ? Replicas.with(
                                Replicas.enter(volume, ReplicaPair.State.IN_SYNC, now),
                                ReplicaPair.Builder::clearPrimaryError)
                        : volume);
    }

    public void completeSwitchover() {
        ClusterState state = transaction.state();
        Instant expiry = now.plus(ProtoTimes.duration(move.getRetention()));
        boolean drainsOnlyReplicas =
                move.getDraining() && records(state, move).stream().allMatch(Replicas::isReplicated);
        for (VolumeRecord before : records(state, move)) {
            VolumeRecord volume =
                    released(before).toBuilder().setMove(completed()).build();
            if (Replicas.isReplicated(volume)) {
                VolumeRecord leaving = drainsOnlyReplicas ? PeriodicCopies.leavingHome(volume) : volume;
                MovedCheckpoints.putMoved(
                        transaction, before, Replicas.swapped(state, leaving, ReplicaPair.State.IN_SYNC, now));
            } else {
                PeriodicCopies.put(
                        transaction,
                        VolumeCopies.withExpiry(
                                PeriodicCopies.takenOver(state, volume, move.getDraining(), now),
                                move.getSourceId(),
                                expiry));
            }
        }
    }

    private VolumeMove.Builder completed() {
        return enter(Phase.COMPLETED)
                .clearError()
                .clearDraining()
                .clearTasksStay()
                .clearFailedTargetIds();
    }

    private void complete(VolumeReport report) {
        ClusterState state = transaction.state();
        Node target = state.nodes().get(move.getTargetId());
        boolean held = records(state, move).stream().allMatch(volume -> Holds.isHeldBy(volume, move.getId()));
        if (target == null || !isIntact() || !held) {
            end(Phase.FAILED, "the volume or the target node changed during the move");
            return;
        }
        Instant expiry = now.plus(ProtoTimes.duration(move.getRetention()));
        write(
                completed().addAllSetAside(report.getSetAsideList()),
                volume -> VolumeCopies.withExpiry(
                        VolumeRecords.withOwner(state, released(volume), target, now), move.getSourceId(), expiry));
    }

    /** Ends the current attempt. The next one continues with what the target has received. */
    public void retry(String error) {
        if (move.getAttempt() >= ATTEMPTS_MAX) {
            end(Phase.FAILED, "gave up after " + ATTEMPTS_MAX + " attempts: " + error);
        } else {
            write(enter(Phase.WAITING).setError(error).clearCaughtUp(), this::released);
        }
    }

    public void end(Phase outcome, String error) {
        VolumeMove.Builder ended =
                enter(outcome).setError(error).setTasksStay(move.getTasksStay() && move.getDraining());
        if (outcome == Phase.FAILED) {
            ended.addFailedTargetIds(move.getTargetId());
        }
        write(
                ended,
                volume -> move.getSwitchover() || move.getRetainedOnTargetList().contains(volume.getName())
                        ? released(volume)
                        : VolumeCopies.withExpiry(released(volume), move.getTargetId(), now));
    }

    private VolumeMove.Builder enter(Phase phase) {
        return move.toBuilder().setPhase(phase).setSince(ProtoTimes.timestamp(now));
    }

    private VolumeRecord released(VolumeRecord volume) {
        return Holds.release(volume, move.getId());
    }

    private void write(VolumeMove.Builder next, UnaryOperator<VolumeRecord> change) {
        for (VolumeRecord volume : records(transaction.state(), move)) {
            VolumeRecord changed =
                    change.apply(volume).toBuilder().setMove(next).build();
            if (!changed.equals(volume)) {
                transaction.put(Kind.VOLUME, changed);
            }
        }
    }
}
