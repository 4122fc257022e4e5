package io.skep.control.data.move;

import io.skep.common.label.StackLabels;
import io.skep.common.volume.OldDataAdvice;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.data.volume.HostPathMoves;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.ReplicaObstacles;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.StaleCopy;
import io.skep.wire.Task;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Pinned volumes of one node that can only move together, because tasks connect them, or because they are the
 * periodically copied data of one stack.
 *
 * @param volumes sorted by name
 * @param tasks the newest desired task of each slot that mounts one of them, with its service's current placement
 */
public record VolumeGroup(String sourceId, List<VolumeRecord> volumes, List<Task> tasks) {

    /** Each record of a move names all its volumes, so the size of a log entry grows with the square of this. */
    private static final int VOLUMES_MAX = 64;

    /** Returns the same group with its records from a later state. */
    public VolumeGroup in(ClusterState later) {
        return new VolumeGroup(
                sourceId,
                volumes.stream()
                        .map(volume -> Objects.requireNonNull(later.volumes().get(volume.getName())))
                        .toList(),
                tasks);
    }

    boolean isReplicated() {
        return volumes.stream().anyMatch(Replicas::isReplicated);
    }

    /** Returns whether a move makes its target the standby, and then exchanges the roles. */
    private boolean switchesOver() {
        return volumes.stream().allMatch(PeriodicCopies::usesStandby);
    }

    /** Returns why the volumes cannot move to any node now, or null. */
    @Nullable
    public String obstacle(ClusterState state) {
        for (VolumeRecord volume : volumes) {
            String name = volume.getName();
            String ofPath = volume.getHostPath().isEmpty() ? null : HostPathMoves.obstacle(state, volume);
            if (VolumeRecords.isMoving(volume)) {
                return "volume " + name + " is already being moved to "
                        + Nodes.name(state, volume.getMove().getTargetId())
                        + "; wait, or run \"skep volume move " + name + " --cancel\"";
            } else if (ofPath != null) {
                return ofPath;
            } else if (ProtectedProjects.includes(volume) && !switchesOver()) {
                return "a project moves through its periodic copy, and not all data that moves with it has one; run \""
                        + StackLabels.command("protect", volume.getStack()) + "\"";
            } else if (PeriodicCopies.set(volume).hasTakeover()) {
                return "volume " + name + " is failing over; try again afterwards";
            } else if (isReplicated() && !volume.getHostPath().isEmpty() && !PeriodicCopies.isActive(volume)) {
                return "replicated volumes cannot move together with the host path " + volume.getHostPath()
                        + "; copy it into a volume with \"skep volume import\"";
            } else if (Replicas.isConverting(volume)) {
                return "volume " + name + " is being converted; try again afterwards";
            } else if (isReplicated() && !PeriodicCopies.usesStandby(volume)) {
                return "replicated and pinned volumes cannot move together; run \"skep volume replicate " + name + "\"";
            } else if (volume.getAmbiguous()) {
                return "volume " + name + " exists on several nodes; choose one with \"skep volume adopt " + name
                        + " --node NODE\"";
            }
        }
        if (volumes.size() > VOLUMES_MAX) {
            return "its tasks connect " + volumes.size() + " volumes, and at most " + VOLUMES_MAX
                    + " can move together; remove some of these services or mounts first";
        }
        Node source = state.nodes().get(sourceId);
        if (source == null || !Nodes.isReady(source)) {
            return "its node " + VolumeRecords.ownerName(state, volumes.getFirst())
                    + (source == null
                            ? " was removed from the swarm; join that host again"
                            : " is down; wait for the node")
                    + (volumes.stream().anyMatch(BackupRecords::mayHaveBackup) ? ", or restore a backup" : "");
        }
        String unsupported = unsupported(source);
        return unsupported == null ? null : "its node " + DisplayFormat.name(source) + " " + unsupported;
    }

    /** Like {@link #obstacle}, for a move that no command has asked for. */
    @Nullable
    public String drainObstacle(ClusterState state) {
        if (volumes.stream().anyMatch(ProtectedProjects::includes)) {
            return "a drain leaves the projects of Docker Compose on their node; use \"skep app move\"";
        }
        return volumes.stream()
                .filter(volume -> !volume.getHostPath().isEmpty())
                .flatMap(volume -> Stream.ofNullable(HostPathMoves.drainObstacle(state, volume)))
                .findFirst()
                .orElseGet(() -> obstacle(state));
    }

    /** Returns why a node cannot take the volumes and their tasks, or null. */
    @Nullable
    public String rejection(ClusterState state, Node target, MoveTargetCheck check) {
        String unsupported = unsupported(target);
        if (unsupported != null) {
            return "it " + unsupported;
        } else if (!Nodes.isReady(target)) {
            return "it is down; wait for it, or choose another node";
        } else if (target.getSpec().getAvailability() != Availability.ACTIVE) {
            return "it is " + (Nodes.isDrained(target) ? "drained" : "paused")
                    + "; activate it, or choose another node";
        }
        for (VolumeRecord volume : volumes) {
            if (Replicas.isReplicated(volume)) {
                String unfit = Replicas.unsupported(target);
                String problem = unfit == null ? ReplicaObstacles.occupied(volume, target) : "it " + unfit;
                if (problem != null) {
                    return problem;
                }
            }
            String occupied = volume.getHostPath().isEmpty() ? null : HostPathMoves.occupied(state, volume, target);
            if (occupied != null) {
                return occupied;
            }
            boolean setAside = PeriodicCopies.isActive(volume) && switchesOver();
            for (StaleCopy copy : volume.getStaleCopiesList()) {
                boolean ofThisMove = VolumeRecords.isMoving(volume) && !copy.getDeleting();
                if (!copy.getNodeId().equals(target.getId()) || ofThisMove || setAside) {
                    continue;
                }
                if (copy.getDeleting()) {
                    return "it is still deleting its old data of volume " + volume.getName() + "; try again shortly";
                } else if (!copy.hasExpiresAt() && volume.getHostPath().isEmpty()) {
                    return "it has another copy of volume " + volume.getName() + ", which "
                            + OldDataAdvice.MAY_BE_NEWEST + "; choose another node, or " + OldDataAdvice.DISPOSAL;
                }
            }
        }
        String clash = ProjectFit.rejection(state, this, target);
        if (clash != null) {
            return clash;
        }
        String misfit = check.rejection(state, tasks, target);
        return misfit == null ? null : misfit + "; change the service, or choose another node";
    }

    private @Nullable String unsupported(Node node) {
        if (!NodeCapabilities.isSkep(node)) {
            return "runs Docker Engine, and a move needs Skep on both nodes; copy the data yourself and run"
                    + " \"skep volume adopt\"";
        }
        return null;
    }

    /** Writes a new move into the records. */
    public void start(Transaction transaction, Instant now, VolumeMove.Builder move) {
        boolean draining = Nodes.isDrained(transaction.state().nodes().get(sourceId));
        // Tasks that a drain has stopped do not start there again.
        boolean tasksStay = !draining
                || tasks.stream().anyMatch(task -> task.getNodeId().equals(sourceId))
                || volumes.stream().anyMatch(volume -> volume.getMove().getTasksStay());
        move.setSourceId(sourceId)
                .setPhase(VolumeMove.Phase.WAITING)
                .setStartedAt(ProtoTimes.timestamp(now))
                .setSince(ProtoTimes.timestamp(now))
                .setDraining(draining)
                .setTasksStay(tasksStay);
        move.setSwitchover(switchesOver());
        if (volumes.stream().allMatch(Replicas::isReplicated)) {
            move.setRetention(ProtoTimes.toProto(Duration.ZERO));
        } else if (!move.hasRetention()) {
            move.setRetention(ProtoTimes.toProto(Move.RETENTION_DEFAULT));
        }
        for (VolumeRecord volume : volumes) {
            move.addVolumesBuilder().setName(volume.getName()).setGeneration(volume.getGeneration());
            if (VolumeCopies.hasStaleCopy(volume, move.getTargetId())) {
                move.addRetainedOnTarget(volume.getName());
            }
        }
        volumes.forEach(volume ->
                transaction.put(Kind.VOLUME, volume.toBuilder().setMove(move).build()));
    }
}
