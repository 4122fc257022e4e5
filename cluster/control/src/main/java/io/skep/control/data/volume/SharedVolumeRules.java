package io.skep.control.data.volume;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.PluginDescription;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The leader's rules for shared volumes.
 *
 * <p>Each writer gets its own generation when it is assigned, and only the task of the current generation gets a lease.
 * The next writer is assigned when the previous one has stopped or its node is down. In the second case it may still
 * run, so the new node waits for its lease to expire.
 *
 * <p>A volume belongs to the file system of its first node, so that a node which has mounted another one does not start
 * it empty.
 */
public final class SharedVolumeRules {
    private SharedVolumeRules() {}

    /** Returns whether a node's task is the current writer of all shared volumes that it writes to. */
    public static boolean mayWrite(ClusterState state, String nodeId, String taskId) {
        Task task = state.tasks().get(taskId);
        if (task == null || !task.getNodeId().equals(nodeId)) {
            return false;
        }
        List<VolumeClaim> claims = task.getVolumeClaimsList().stream()
                .filter(claim -> claim.getKind() == VolumeRecord.Kind.SHARED && claim.getWriter())
                .toList();
        return !claims.isEmpty()
                && claims.stream().allMatch(claim -> {
                    VolumeRecord volume = state.volumes().get(claim.getName());
                    return volume != null && VolumeRecords.isCurrent(volume, task);
                });
    }

    /** Returns the ID of the cluster file system that a node has mounted, or the empty string. */
    public static String fileSystemId(@Nullable Node node) {
        if (node != null) {
            for (PluginDescription plugin : node.getDescription().getEngine().getPluginsList()) {
                if (plugin.getType().equals(SharedVolumeTerms.ROOT_PLUGIN_TYPE)) {
                    return plugin.getName();
                }
            }
        }
        return "";
    }

    private static boolean hasFileSystem(ClusterState state, VolumeRecord volume, String nodeId) {
        String mounted = fileSystemId(state.nodes().get(nodeId));
        return !mounted.isEmpty()
                && (volume.getFileSystemId().isEmpty()
                        || volume.getFileSystemId().equals(mounted));
    }

    /** Returns whether a task waits to start on a node that no longer has the volume's file system. */
    public static boolean isStranded(ClusterState state, VolumeRecord volume, Task task) {
        return VolumeRecords.isShared(volume)
                && task.getStatus().getStateValue() < TaskState.RUNNING_VALUE
                && !hasFileSystem(state, volume, task.getNodeId());
    }

    /** Returns why a mount keeps its task pending on all nodes, or null. */
    static @Nullable VolumeObstacle obstacle(ClusterState state, VolumeRecord volume, NamedMount mount) {
        String name = volume.getName();
        if (!VolumeRecords.isShared(volume)) {
            return mount.isShared()
                    ? new VolumeObstacle(
                            WaitingReason.VOLUME_NOT_SHARED,
                            "volume " + name + " is labelled shared, but it already exists as a local volume",
                            new Hint("remove the label", ""),
                            new Hint("copy its data to shared-volume-root under another name, and mount that", ""))
                    : null;
        }
        if (!mount.isWriter()) {
            return null;
        }
        return state.tasksOfVolume(name).stream()
                .filter(other -> isWriter(other, name) && !TaskStates.isStopped(state, other))
                .min(Comparator.comparing(Task::getId))
                .map(writer -> TaskStates.isDesired(writer)
                        ? new VolumeObstacle(
                                WaitingReason.OTHER_WRITER,
                                "shared volume " + name + " allows one writer, and another task is writing to it",
                                new Hint("mount it read-only", ""),
                                new Hint("give this task a volume of another name", ""))
                        : new VolumeObstacle(
                                WaitingReason.PREVIOUS_WRITER,
                                "waiting for the previous writer of volume " + name + " to stop"))
                .orElse(null);
    }

    private static boolean isWriter(Task task, String name) {
        VolumeClaim claim = VolumeRecords.claim(task, name);
        return claim != null && claim.getWriter();
    }

    /** Returns why a volume rules out a node, or null. The text is the same for all such nodes. */
    static @Nullable VolumeObstacle exclusion(ClusterState state, VolumeRecord volume, String nodeId) {
        if (!VolumeRecords.isShared(volume) || hasFileSystem(state, volume, nodeId)) {
            return null;
        }
        String name = volume.getName();
        Hint mount = new Hint("mount it on a Skep node and set shared-volume-root in its daemon.json", "");
        return volume.getFileSystemId().isEmpty()
                ? new VolumeObstacle(
                        WaitingReason.SHARED_FILE_SYSTEM,
                        "no suitable node has a cluster file system for shared volume " + name,
                        mount)
                : new VolumeObstacle(
                        WaitingReason.SHARED_FILE_SYSTEM,
                        "no suitable node has mounted the file system of shared volume " + name + " (ID "
                                + volume.getFileSystemId() + ")",
                        mount,
                        new Hint("use another file system", "skep volume release " + ShellWords.quote(name)));
    }

    /** Returns the record after a task was assigned to a node. */
    static VolumeRecord claimed(ClusterState state, VolumeRecord volume, String nodeId, boolean writer) {
        VolumeRecord.Builder next =
                volume.toBuilder().setFileSystemId(fileSystemId(state.nodes().get(nodeId)));
        if (writer) {
            next.setNodeId(nodeId).setNodeName(Nodes.name(state, nodeId)).setGeneration(volume.getGeneration() + 1);
        }
        return next.build();
    }
}
