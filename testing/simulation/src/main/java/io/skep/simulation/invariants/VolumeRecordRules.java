package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Task;
import io.skep.wire.VolumeJob.Phase;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;

/**
 * Checks each change of a volume's record. {@link VolumeRules} sees a wrong record only in the rare run where a
 * container then starts at the wrong moment.
 */
final class VolumeRecordRules {
    private final ViolationRecorder verdict;

    VolumeRecordRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    void check(CommittedChange change) {
        for (VolumeRecord after : change.after().volumes().values()) {
            VolumeRecord before = change.before().volumes().get(after.getName());
            if (before != null && before.getUid().equals(after.getUid())) {
                checkOwner(change.after(), before, after);
                checkHold(change, before, after);
                checkJob(change, before, after);
            }
        }
    }

    private void checkOwner(ClusterState state, VolumeRecord before, VolumeRecord after) {
        require(after.getGeneration() >= before.getGeneration(), after, "went back to an earlier generation");
        String owner = before.getNodeId();
        if (after.getKind() == VolumeRecord.Kind.PINNED && !owner.isEmpty() && !owner.equals(after.getNodeId())) {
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
        boolean moving = after.hasMove() && after.getMove().getPhaseValue() < VolumeMove.Phase.COMPLETED_VALUE;
        require(moving || hasActiveJob(after), after, "is held without a move, backup or restore");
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
