package io.skep.control.data.ledger;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataRecord;
import io.skep.wire.HostPathCopy;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Keeps a task that has had files in a host path off the nodes that have none there.
 *
 * @param copy the copy that the task's service has used last
 */
record HostPathPlacement(ClusterState state, HostPathMount mount, DataRecord data, HostPathCopy copy) {

    /** Returns a rule for each such path of a task, except those whose volume record decides. */
    static List<HostPathPlacement> of(ClusterState state, Task task) {
        List<HostPathPlacement> rules = new ArrayList<>();
        for (HostPathMount mount : HostPathMount.of(state, task)) {
            HostPathCopy copy = HostPathCopies.needed(state, task.getSpec(), mount);
            if (copy != null
                    && VolumePlacement.of(state, task).volumes().stream()
                            .noneMatch(volume -> MountLabels.isWithin(mount.path(), volume.getHostPath()))) {
                rules.add(new HostPathPlacement(state, mount, HostPathCopies.record(state, mount.path()), copy));
            }
        }
        return rules;
    }

    List<String> select(List<String> nodeIds) {
        List<String> withFiles = nodeIds.stream().filter(this::hasFiles).toList();
        return withFiles.isEmpty() && mayGuess()
                ? nodeIds.stream()
                        .filter(id -> !HostPathCopies.reports(state.nodes().get(id)))
                        .toList()
                : withFiles;
    }

    /** Unlike {@link #select}, accepts a node that has yet to answer. */
    boolean rejects(String nodeId) {
        return select(List.of(nodeId)).isEmpty()
                && (data.containsHasFiles(nodeId)
                        || !HostPathCopies.reports(state.nodes().get(nodeId)));
    }

    private boolean hasFiles(String nodeId) {
        if (nodeId.equals(copy.getNodeId())) {
            return !isMissing();
        }
        HostPathCopy other = HostPathCopies.on(data, nodeId);
        return data.getHasFilesOrDefault(nodeId, false) && (other == null || !other.getStale());
    }

    private boolean isMissing() {
        return HostPathSurvey.isMissing(state, data, copy.getNodeId());
    }

    /**
     * Returns whether the task may try a node that cannot be asked. A drain is the way to move a path that was copied.
     */
    private boolean mayGuess() {
        Node node = state.nodes().get(copy.getNodeId());
        return mount.mount().getReadonly()
                || copy.getState().getShared()
                || (node != null
                        && (!HostPathCopies.reports(node) || node.getSpec().getAvailability() == Availability.DRAIN));
    }

    VolumeObstacle obstacle() {
        Node node = state.nodes().get(copy.getNodeId());
        String why = DataPlacement.unavailability(node);
        boolean missing = why == null && isMissing();
        return new VolumeObstacle(
                WaitingReason.HOST_PATH_DATA,
                DataRecords.title(mount.path()) + " had files on node "
                        + (node == null ? copy.getNodeName() : DisplayFormat.name(node)) + ", which "
                        + (missing
                                ? "no longer has that path"
                                : Objects.requireNonNullElse(why, "cannot run this task"))
                        + ", and no other suitable node is known to have any there",
                List.of(
                        new Hint(missing ? "check that its disk is mounted" : "make that node available", ""),
                        new Hint(
                                "copy the files to another node; Skep moves them if the label "
                                        + SkepLabel.DATA_MOUNTS.key() + " lists the mount",
                                ""),
                        new Hint("start without that data", "skep volume release " + ShellWords.quote(mount.path()))));
    }
}
