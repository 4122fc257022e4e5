package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.StaleCopy;
import io.skep.wire.Task;
import io.skep.wire.VolumeJob.Phase;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.Collection;
import java.util.stream.Stream;

/**
 * Checks each change of a volume's record. {@link VolumeRules} sees a wrong record only in the rare run where a
 * container then starts at the wrong moment.
 */
public final class VolumeRecordRules {
    /** The five minutes for which a move waits for a node that is down, with a margin. */
    private static final Duration MOVE_WAIT_MAX = Duration.ofMinutes(6);

    private final ViolationRecorder verdict;

    public VolumeRecordRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    /** Checks an entry, given the operators' commands in it. */
    public void check(CommittedChange change, Collection<Command> commands) {
        for (VolumeRecord after : change.after().volumes().values()) {
            VolumeRecord before = change.before().volumes().get(after.getName());
            if (before != null && before.getUid().equals(after.getUid())) {
                checkOwner(change.after(), before, after);
                checkHold(change, before, after);
                checkJob(change, before, after);
                checkCopies(change, before, after, commands);
                checkMove(change, before, after);
                checkOverlap(after);
            }
        }
    }

    private void checkOwner(ClusterState state, VolumeRecord before, VolumeRecord after) {
        require(after.getGeneration() >= before.getGeneration(), after, "went back to an earlier generation");
        String owner = before.getNodeId();
        // A pin is freed without a trace only if no task has begun to start on it.
        boolean unused = before.getData() == VolumeRecord.Data.NEW
                && after.getGeneration() == before.getGeneration()
                && after.getStartedGeneration() != before.getGeneration();
        if (after.getKind() == VolumeRecord.Kind.PINNED
                && !unused
                && !owner.isEmpty()
                && !owner.equals(after.getNodeId())) {
            require(after.getGeneration() > before.getGeneration(), after, "left its owner within a generation");
            boolean recorded = after.getStaleCopiesList().stream()
                    .anyMatch(copy -> copy.getNodeId().equals(owner));
            require(recorded || state.nodes().get(owner) == null, after, "forgot the copy of its former owner");
        }
    }

    private void checkHold(CommittedChange change, VolumeRecord before, VolumeRecord after) {
        if (!after.hasHold()) {
            return;
        }
        require(isMoving(after) || hasActiveJob(after), after, "is held without a move, backup or restore");
        if (before.getHold().equals(after.getHold())) {
            for (Task task : change.after().tasksOfVolume(after.getName())) {
                require(!TaskPredicates.isLive(task), after, "is held, but a task is meant to run on it");
            }
        }
    }

    private void checkJob(CommittedChange change, VolumeRecord before, VolumeRecord after) {
        if (!hasActiveJob(after)
                || !before.getJob().getId().equals(after.getJob().getId())) {
            return;
        }
        require(!isLost(change.before(), after.getJob().getNodeId()), after, "waits for a job on a lost node");
        if (after.getJob().getPhase() == Phase.FINISHING && before.getJob().getPhase() != Phase.FINISHING) {
            for (Task task : change.after().tasksOfVolume(after.getName())) {
                require(
                        TaskPredicates.isTerminal(task) || isLost(change.after(), task.getNodeId()),
                        after,
                        "is backed up or restored before its tasks have stopped");
            }
        }
    }

    /** While the owner is down, another copy may be all that is left; and a node's record is the trace of its data. */
    private void checkCopies(
            CommittedChange change, VolumeRecord before, VolumeRecord after, Collection<Command> commands) {
        for (StaleCopy copy : after.getStaleCopiesList()) {
            if (copy.getDeleting() && !before.getStaleCopiesList().contains(copy)) {
                require(
                        isReady(change.before(), after.getNodeId()) || isReady(change.after(), after.getNodeId()),
                        after,
                        "loses its copy on " + copy.getNodeId() + " while its owner is not ready");
                require(
                        copy.hasExpiresAt()
                                && !TaskPredicates.instant(copy.getExpiresAt()).isAfter(change.at()),
                        after,
                        "loses its copy on " + copy.getNodeId() + ", which has not expired");
            }
        }
        if (after.getKind() != VolumeRecord.Kind.PINNED || !commands.isEmpty()) {
            return;
        }
        require(
                before.getNodeId().equals(after.getNodeId())
                        || before.getData() == VolumeRecord.Data.NEW
                        || before.hasHold(),
                after,
                "left its owner without a command, a move or a restore");
        Stream<String> others = before.getStaleCopiesList().stream()
                .filter(copy -> !copy.getDeleting())
                .map(StaleCopy::getNodeId);
        Stream.concat(Stream.of(after.getNodeId()), others)
                .forEach(nodeId -> require(
                        change.before().nodes().get(nodeId) == null
                                || change.after().nodes().get(nodeId) != null,
                        after,
                        "has a copy on " + nodeId + ", which was removed without a command"));
    }

    private void checkMove(CommittedChange change, VolumeRecord before, VolumeRecord after) {
        VolumeMove move = after.getMove();
        if (!isMoving(after) || !before.getMove().getId().equals(move.getId())) {
            return;
        }
        // A move that waits takes the data as it is when its turn comes.
        require(
                move.getPhase() == VolumeMove.Phase.WAITING
                        || move.getVolumesList().stream()
                                .anyMatch(moved -> moved.getName().equals(after.getName())
                                        && moved.getGeneration() == after.getGeneration()),
                after,
                "is still being moved, although it was restored");
        if (isLost(change.after(), move.getSourceId()) || isLost(change.after(), move.getTargetId())) {
            require(
                    move.getPhase() == VolumeMove.Phase.WAITING
                            && TaskPredicates.instant(move.getSince())
                                    .plus(MOVE_WAIT_MAX)
                                    .isAfter(change.at()),
                    after,
                    "keeps waiting for a move with a lost node");
        }
        if (after.hasHold() && !before.hasHold() && after.getHold().getHolder().equals(move.getId())) {
            checkCompanions(change, after);
        }
    }

    /** An update may have given a task another volume on the source. It could start nowhere if that one stayed. */
    private void checkCompanions(CommittedChange change, VolumeRecord moved) {
        for (Task task : change.before().tasksOfVolume(moved.getName())) {
            Service service = change.after().services().get(task.getServiceId());
            if (service == null
                    || TaskPredicates.isGlobal(service)
                    || !TaskPredicates.isLive(task)
                    || !task.getSpec().equals(service.getSpec().getTask())
                    || !change.earlier(service).getSpec().equals(service.getSpec())) {
                continue;
            }
            for (VolumeRecord other : VolumePredicates.records(change.before(), task)) {
                VolumeRecord now = change.after().volumes().get(other.getName());
                require(
                        now == null
                                || other.getKind() != VolumeRecord.Kind.PINNED
                                || !other.getNodeId().equals(moved.getNodeId())
                                || !now.getNodeId().equals(moved.getNodeId())
                                || now.getMove().getId().equals(moved.getMove().getId()),
                        moved,
                        "moves without volume " + other.getName() + ", which its task mounts too");
            }
        }
    }

    /** A move, a backup, a restore and a safe update may wait for each other, but only one works on the data. */
    private void checkOverlap(VolumeRecord volume) {
        boolean copies = isMoving(volume) && volume.getMove().getPhase() != VolumeMove.Phase.WAITING;
        if (!volume.getUpdatingStack().isEmpty()) {
            require(!copies, volume, "is being moved during a safe update");
            require(!hasActiveJob(volume), volume, "is backed up or restored during a safe update");
        }
        String holder = volume.getHold().getHolder();
        if (copies && volume.getMove().getPhase() != VolumeMove.Phase.COPYING) {
            require(holder.equals(volume.getMove().getId()), volume, "is not held by the move that stops its tasks");
        }
        if (hasActiveJob(volume)) {
            require(
                    volume.getJob().getPhase() == Phase.RUNNING
                            ? !copies
                            : holder.equals(volume.getJob().getId()),
                    volume,
                    "is being moved during a backup or restore");
        }
    }

    private static boolean isMoving(VolumeRecord volume) {
        return volume.hasMove() && volume.getMove().getPhaseValue() < VolumeMove.Phase.COMPLETED_VALUE;
    }

    private static boolean isReady(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);
        return node != null && node.getStatus().getState() == NodeStatus.State.READY;
    }

    private static boolean hasActiveJob(VolumeRecord volume) {
        Phase phase = volume.getJob().getPhase();
        return volume.hasJob() && phase != Phase.SUCCEEDED && phase != Phase.FAILED;
    }

    private static boolean isLost(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);
        return node == null || node.getStatus().getState() == NodeStatus.State.DOWN;
    }

    private void require(boolean holds, VolumeRecord volume, String problem) {
        if (!holds) {
            throw verdict.violation("volume records", "volume " + volume.getName() + " " + problem);
        }
    }
}
