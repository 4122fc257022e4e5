package io.skep.control.data.node;

import io.skep.common.text.ControlCharacters;
import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.rename.VolumeRenames;
import io.skep.control.data.replica.PeriodicOperations;
import io.skep.control.data.replica.ReplicaOperations;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.StaleCopyReaper;
import io.skep.control.data.volume.UpdateOperations;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.CommandResults;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.CommandResult;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Derives from the volume records what the nodes have to do, and applies their reports.
 *
 * <p>An operation is not stored. It exists while a record calls for it, so it survives any restart or leader change,
 * and its node cancels it when the record changes. To add a kind: extend {@link VolumeOperation}, derive it in
 * {@link #of}, handle its reports in {@link #report}, and implement it in the node's {@code VolumeOperator}.
 */
public final class VolumeOperations {
    private static final int ERROR_CHARS_MAX = 1000;

    private VolumeOperations() {}

    /** Returns the operations of a node, in a stable order. Reads all volume records and safe updates. */
    public static List<VolumeOperation> ofNode(ClusterState state, String nodeId) {
        return Stream.concat(
                        state.volumes().values().stream().flatMap(volume -> of(state, volume).stream()),
                        state.stackUpdates().values().stream()
                                .flatMap(update -> UpdateOperations.of(state, update).stream()))
                .filter(operation -> operation.getNodeId().equals(nodeId))
                .sorted(Comparator.comparing(VolumeOperation::getId))
                .toList();
    }

    /** Returns the operations that a record calls for, on all nodes. */
    public static List<VolumeOperation> of(ClusterState state, VolumeRecord volume) {
        List<VolumeOperation> operations = new ArrayList<>();
        if (VolumeRecords.isMoving(volume) && Move.isFirst(volume)) {
            addMove(state, volume.getMove(), operations);
        }
        if (VolumeJobs.isActive(volume)) {
            operations.add(VolumeJobs.operation(state, volume));
        }
        VolumeOperation rename = VolumeRenames.operation(state, volume);
        if (rename != null) {
            operations.add(rename);
        }
        if (Replicas.hasReplicas(volume)) {
            ReplicaOperations.add(state, volume, operations);
        }
        if (volume.hasPeriodic()) {
            PeriodicOperations.add(state, volume, operations);
        }
        for (StaleCopy copy : volume.getStaleCopiesList()) {
            if (copy.getDeleting()) {
                operations.add(VolumeOperation.newBuilder()
                        .setId(String.join(
                                "/",
                                "delete",
                                volume.getUid(),
                                copy.getNodeId(),
                                Long.toString(
                                        ProtoTimes.instant(copy.getExpiresAt()).toEpochMilli())))
                        .setNodeId(copy.getNodeId())
                        .addVolumes(claim(volume).setGeneration(copy.getGeneration()))
                        .setDeleteCopy(true)
                        .build());
            }
        }
        return operations;
    }

    private static void addMove(ClusterState state, VolumeMove move, List<VolumeOperation> operations) {
        if (move.getAttempt() == 0 || move.getSwitchover()) {
            return;
        }
        boolean waiting = move.getPhase() == VolumeMove.Phase.WAITING;
        VolumeOperation.Builder common = VolumeOperation.newBuilder();
        VolumeOperation.Receive.Builder receive = VolumeOperation.Receive.newBuilder()
                .setMoveId(move.getId())
                .setRelayId(waiting ? "" : move.getRelayId());
        for (VolumeRecord volume : Move.records(state, move)) {
            common.addVolumes(claim(volume));
            if (VolumeCopies.hasStaleCopy(volume, move.getTargetId())) {
                receive.addReplace(volume.getName());
            }
        }
        if (common.getVolumesCount() != move.getVolumesCount()) {
            return;
        }
        String attempt = move.getId() + "/" + move.getAttempt();
        operations.add(common.clone()
                .setId(attempt + (waiting ? "/keep" : "/receive"))
                .setNodeId(move.getTargetId())
                .setReceive(receive)
                .build());
        if (!waiting) {
            operations.add(common.setId(attempt + "/send")
                    .setNodeId(move.getSourceId())
                    .setSend(VolumeOperation.Send.newBuilder()
                            .setMoveId(move.getId())
                            .setRelayId(move.getRelayId())
                            .setLast(move.getPhase() == VolumeMove.Phase.FINAL_COPY))
                    .build());
        }
    }

    private static VolumeClaim.Builder claim(VolumeRecord volume) {
        return VolumeRecords.newClaim(volume, List.of()).toBuilder();
    }

    /** Returns an operation if it is current and belongs to the node, or else null. */
    public static @Nullable VolumeOperation find(ClusterState state, String nodeId, String volumeName, String id) {
        VolumeRecord volume = state.volumes().get(volumeName);
        return volume == null
                ? null
                : of(state, volume).stream()
                        .filter(operation -> operation.getId().equals(id)
                                && operation.getNodeId().equals(nodeId))
                        .findFirst()
                        .orElse(null);
    }

    /** Applies a node's report. The result has the operation's ID, or none if it was not current or is refused. */
    public static CommandResult report(Transaction transaction, Instant now, VolumeReport received) {
        ClusterState state = transaction.state();
        String error = received.getError();
        VolumeReport report = received.toBuilder()
                .setError(ControlCharacters.escape(error.codePoints()
                        .limit(ERROR_CHARS_MAX)
                        .collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append)
                        .toString()))
                .build();
        if (!report.getStack().isEmpty()) {
            return CommandResults.ofId(
                    UpdateOperations.report(transaction, now, report) ? report.getOperationId() : "");
        }
        VolumeRecord volume = state.volumes().get(received.getVolume());
        VolumeOperation operation = find(state, received.getNodeId(), received.getVolume(), received.getOperationId());
        if (volume == null || operation == null) {
            return CommandResults.ofId("");
        }
        switch (operation.getKindCase()) {
            case SEND, RECEIVE -> new Move(transaction, now, volume.getMove()).report(report);
            case JOB -> VolumeJobs.report(transaction, now, volume, report);
            case RENAME -> VolumeRenames.report(transaction, now, volume.getRename(), report);
            case DELETE_COPY -> StaleCopyReaper.report(transaction, now, volume, report);
            case REPLICA -> {
                if (!ReplicaOperations.report(transaction, now, volume, operation.getReplica(), report)) {
                    return CommandResults.ofId("");
                }
            }
            case PERIODIC -> {
                if (!PeriodicOperations.report(transaction, now, volume, operation.getPeriodic(), report)) {
                    return CommandResults.ofId("");
                }
            }
            case PULL -> {
                // A standby that has failed to pull an image tries again when it gets the task.
            }
            default ->
                throw new IllegalStateException("operation " + operation.getId() + " is not derived from a volume");
        }
        return CommandResults.ofId(operation.getId());
    }
}
