package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.text.ShellWords;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.move.MoveStatus;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import org.jspecify.annotations.Nullable;

/** Explains the moves that are under way, and those that keep a task on a drained node. */
final class MoveExplainer {
    private final ClusterState visible;

    MoveExplainer(ClusterState visible) {
        this.visible = visible;
    }

    void add(Service service, FindingCollector findings) {
        NamedMount.ofAllSlots(visible, service).stream()
                .map(NamedMount::name)
                .distinct()
                .forEach(name -> add(visible.volumes().get(name), findings));
    }

    void add(Node node, FindingCollector findings) {
        VolumeRecords.pinnedTo(visible, node.getId())
                .forEach(name -> add(visible.volumes().get(name), findings));
    }

    private void add(@Nullable VolumeRecord volume, FindingCollector findings) {
        if (volume == null
                || !volume.hasMove()
                || !volume.getMove().getSourceId().equals(volume.getNodeId())) {
            return;
        }
        VolumeMove move = volume.getMove();
        String command = "skep volume move " + volume.getName();
        String source = Nodes.name(visible, move.getSourceId());
        String route = "from " + source + " to " + Nodes.name(visible, move.getTargetId());
        String status = MoveStatus.describe(visible, move);
        if (VolumeRecords.isMoving(volume)) {
            findings.add(
                    "volume " + volume.getName(),
                    Finding.of(
                            FindingCode.VOLUME_MOVING,
                            "moving " + route + ": " + status,
                            new Hint("cancel the move", command + " --cancel")));
        } else if (move.getDraining()) {
            findings.add(
                    "volume " + volume.getName(),
                    Finding.of(
                            FindingCode.VOLUME_NOT_DRAINED,
                            "still on the drained node " + source
                                    + (move.getTasksStay() && hasRunningTask(volume)
                                            ? ", where its tasks keep running"
                                            : "")
                                    + "; the move " + route
                                    + (move.getPhase() == VolumeMove.Phase.CANCELLED ? " was " : " ")
                                    + status,
                            new Hint("move it yourself", command + " --to NODE"),
                            new Hint("end the drain", "skep node resume " + ShellWords.quote(source))));
        }
    }

    private boolean hasRunningTask(VolumeRecord volume) {
        return visible.tasksOfVolume(volume.getName()).stream()
                .anyMatch(task -> TaskStates.isServing(task) && !TaskStates.isStopped(visible, task));
    }
}
