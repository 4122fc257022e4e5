package io.skep.control.data.volume;

import io.skep.control.model.LiveCopies;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Derives the nodes' operations from a safe update, and records their reports in it. */
public final class UpdateOperations {
    private static final int RETRY_SECONDS_MAX = 60;

    private UpdateOperations() {}

    /** Returns the operations that an update calls for, at most one per node. */
    public static List<VolumeOperation> of(ClusterState state, StackUpdate update) {
        return update.getNodesList().stream()
                .map(work -> of(state, update, work))
                .filter(Objects::nonNull)
                .toList();
    }

    /** Returns the IDs of the nodes whose operations a change of an update may affect. */
    public static Stream<String> affectedNodes(Event<StackUpdate> event) {
        return Stream.concat(Stream.ofNullable(event.before()), Stream.ofNullable(event.after()))
                .flatMap(update -> update.getNodesList().stream())
                .map(NodeWork::getNodeId)
                .distinct();
    }

    private static @Nullable VolumeOperation of(ClusterState state, StackUpdate update, NodeWork work) {
        VolumeOperation.Builder operation = VolumeOperation.newBuilder()
                .setStack(update.getStack())
                .setNodeId(work.getNodeId())
                .addAllVolumes(work.getVolumesList());
        if (work.getCopy() == Copy.DISCARDING) {
            operation
                    .setDiscardCheckpoint(update.getId())
                    .setDiscardKeptSuffix(update.getPhase() == Phase.ROLLED_BACK ? update.getKeptSuffix() : "");
        } else if (update.getPhase() == Phase.PREPARING && work.getImagesCount() > 0) {
            // The pull comes first, so that the check of the free space accounts for the images.
            operation.clearVolumes().getPullBuilder().addAllImages(work.getImagesList());
        } else if (update.getPhaseValue() <= Phase.COPYING_VALUE
                && work.getVolumesCount() > 0
                && work.getCopy() != Copy.COMPLETE) {
            operation
                    .getCheckpointBuilder()
                    .setId(update.getId())
                    .setLast(update.getPhase() == Phase.COPYING)
                    .setLive(update.getLiveCopy())
                    .addAllKeepIds(keptIds(state, work));
        } else if (update.getPhase() == Phase.RESTORING && work.getCopy() == Copy.COMPLETE && !work.hasRetryAt()) {
            operation
                    .getRestoreCheckpointBuilder()
                    .setId(update.getUndoes().isEmpty() ? update.getId() : update.getUndoes())
                    .setKeptSuffix(update.getKeptSuffix());
        } else {
            return null;
        }
        String kind = operation.getKindCase().name().toLowerCase(Locale.ROOT);
        return operation
                .setId(update.getId() + "/" + kind + "/" + work.getNodeId() + "/" + work.getAttempt())
                .build();
    }

    /** Returns the IDs of the kept copies of a node's volumes, which another stack may have mounted earlier. */
    private static List<String> keptIds(ClusterState state, NodeWork work) {
        List<String> names = MovedCheckpoints.names(work);
        return state.stackUpdates().values().stream()
                .filter(update -> update.hasFinishedAt()
                        && update.getNodesList().stream().anyMatch(each -> each.getCopy() == Copy.COMPLETE)
                        && update.getVolumesList().stream().anyMatch(names::contains))
                .map(StackUpdate::getId)
                .sorted()
                .toList();
    }

    /** Applies a report, and returns whether its operation was current. */
    public static boolean report(Transaction transaction, Instant now, VolumeReport report) {
        ClusterState state = transaction.state();
        StackUpdate update = state.stackUpdates().get(report.getOperationId().split("/", 2)[0]);
        for (int i = 0; update != null && i < update.getNodesCount(); i++) {
            NodeWork work = update.getNodes(i);
            VolumeOperation operation = work.getNodeId().equals(report.getNodeId()) ? of(state, update, work) : null;
            if (operation != null && operation.getId().equals(report.getOperationId())) {
                NodeWork next = after(work, operation, report, now);
                if (operation.getCheckpoint().getLive() && report.getUncopiedCount() > 0) {
                    transaction.put(Kind.STACK_UPDATE, LiveCopies.without(update, i, report.getUncopiedMap()));
                } else if (next == null) {
                    transaction.put(
                            Kind.STACK_UPDATE, update.toBuilder().removeNodes(i).build());
                } else if (!next.equals(work)) {
                    transaction.put(
                            Kind.STACK_UPDATE,
                            update.toBuilder()
                                    .setNodes(i, next)
                                    .addAllUnrestoredVolumes(MovedCheckpoints.names(work).stream()
                                            .filter(report.getUnrestoredVolumesList()::contains)
                                            .toList())
                                    .build());
                    if (next.getCopy() == Copy.RESTORED) {
                        MovedCheckpoints.names(work).stream()
                                .filter(name ->
                                        !report.getUnrestoredVolumesList().contains(name))
                                .forEach(name -> beginGeneration(transaction, now, update, name));
                    }
                }
                return true;
            }
        }
        return false;
    }

    /**
     * Separates the data that an operator's rollback has restored from the rejected data, which may be in backups. That
     * of a failed update is in none.
     */
    private static void beginGeneration(Transaction transaction, Instant now, StackUpdate rollback, String name) {
        ClusterState state = transaction.state();
        StackUpdate undone = state.stackUpdates().get(rollback.getUndoes());
        VolumeRecord before = state.volumes().get(name);
        if (undone == null || before == null) {
            return;
        }
        VolumeRecord after = BackupRecords.rolledBack(
                state, Replicas.nextGeneration(state, before, before.getNodeId()), undone, now);
        MovedCheckpoints.putMoved(transaction, before, after);
        if (VolumeRecords.isMoving(after)) {
            // The move has waited for the rollback, and takes the restored data.
            VolumeMove.Builder move = after.getMove().toBuilder();
            move.getVolumesBuilderList().stream()
                    .filter(volume -> volume.getName().equals(name))
                    .forEach(volume -> volume.setGeneration(after.getGeneration()));
            new Move(transaction, now, after.getMove()).update(move);
        }
    }

    /** Returns null if the node has no further part in the update. */
    private static @Nullable NodeWork after(
            NodeWork work, VolumeOperation operation, VolumeReport report, Instant now) {
        NodeWork.Builder next = work.toBuilder();
        return switch (report.getState()) {
            case READY ->
                operation.hasCheckpoint()
                        ? next.setCopy(Copy.CAUGHT_UP)
                                .setBytes(report.getProgress().getTotalBytes())
                                .build()
                        : work;
            case SUCCEEDED ->
                switch (operation.getKindCase()) {
                    case PULL ->
                        work.getVolumesCount() == 0
                                ? null
                                : next.clearImages().clearPullProgress().build();
                    case CHECKPOINT ->
                        operation.getCheckpoint().getLast()
                                ? next.setCopy(Copy.COMPLETE).build()
                                : work;
                    case RESTORE_CHECKPOINT ->
                        next.setCopy(Copy.RESTORED).clearError().build();
                    default -> null;
                };
            case FAILED -> {
                if (operation.hasRestoreCheckpoint()) {
                    next.setRetryAt(
                            ProtoTimes.timestamp(now.plusSeconds(Math.min(work.getAttempt() + 1, RETRY_SECONDS_MAX))));
                }
                if (report.getMissingBytes() > 0) {
                    next.setMissingBytes(report.getMissingBytes())
                            .setErrorHash(report.getError().hashCode());
                }
                // The volume's next checkpoint deletes one that could not be discarded.
                yield work.getOptional() || operation.hasDiscardCheckpoint()
                        ? null
                        : next.setError(report.getError().isEmpty() ? "unknown error" : report.getError())
                                .build();
            }
            case RUNNING ->
                operation.hasPull() && report.hasProgress()
                        ? next.setPullProgress(report.getProgress()).build()
                        : work;
            case UNRECOGNIZED -> work;
        };
    }
}
