package io.skep.simulation.invariants;

import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.store.ClusterState;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Objects;

/** Predicates on how volumes restrict a task, written independently so that they share no bug with the leader. */
public final class VolumePredicates {
    private VolumePredicates() {}

    /** Returns the names of the volumes that a task mounts. */
    public static List<String> mounted(Task task) {
        return task.getSpec().getContainer().getMountsList().stream()
                .map(mount -> name(task, mount))
                .toList();
    }

    /** Returns the names of the shared volumes that a task writes to. */
    public static List<String> writtenShared(Task task) {
        return mounted(task).stream()
                .filter(name -> SimulatedVolumes.isShared(name) && writes(task, name))
                .toList();
    }

    static boolean writes(Task task, String name) {
        return task.getSpec().getContainer().getMountsList().stream()
                .anyMatch(mount -> !mount.getReadonly() && name(task, mount).equals(name));
    }

    private static String name(Task task, Mount mount) {
        return mount.getSource().replace("{{.Task.Slot}}", Long.toString(task.getSlot()));
    }

    static List<VolumeRecord> records(ClusterState state, Task task) {
        return mounted(task).stream()
                .map(state.volumes()::get)
                .filter(Objects::nonNull)
                .toList();
    }

    /** Returns whether the cluster has decided which copy of a volume, if any, is authoritative. */
    static boolean isPinned(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        return volume != null && !(volume.getAmbiguous() && volume.getNodeId().isEmpty());
    }

    /** Returns whether a task's volumes let it start on a node now. */
    static boolean allow(ClusterState state, String nodeId, Task task) {
        return records(state, task).stream()
                .allMatch(volume -> isPinned(state, volume.getName())
                        && !volume.hasHold()
                        && (SimulatedVolumes.isShared(volume.getName())
                                ? allowsShared(state, nodeId, task, volume.getName())
                                : allowsPinned(volume, nodeId)));
    }

    private static boolean allowsPinned(VolumeRecord volume, String nodeId) {
        return (volume.getNodeId().isEmpty() || volume.getNodeId().equals(nodeId))
                && volume.getStaleCopiesList().stream()
                        .noneMatch(copy -> copy.getNodeId().equals(nodeId));
    }

    private static boolean allowsShared(ClusterState state, String nodeId, Task task, String name) {
        Node node = Objects.requireNonNull(state.nodes().get(nodeId));
        return node.getDescription().getEngine().getPluginsList().stream()
                        .anyMatch(plugin -> plugin.getName().equals(SimulatedVolumes.FILE_SYSTEM_ID))
                && (!writes(task, name)
                        || state.tasksOfVolume(name).stream()
                                .noneMatch(other -> !other.getId().equals(task.getId())
                                        && TaskPredicates.isLive(other)
                                        && writes(other, name)));
    }

    /** Returns whether a task's node, unlike another, has the architecture of a shared volume's last writer. */
    static boolean preferItsNode(ClusterState state, Task task, Node other) {
        String own = architecture(state, task.getNodeId());
        return !own.equals(architecture(state, other.getId()))
                && records(state, task).stream()
                        .filter(volume -> writtenShared(task).contains(volume.getName()))
                        .anyMatch(volume -> own.equals(architecture(state, volume.getNodeId())));
    }

    private static String architecture(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);
        return node == null ? "" : node.getDescription().getPlatform().getArchitecture();
    }

    /** Returns whether a task may stay on a drained node, because its volumes are to be moved from there. */
    static boolean awaitsMove(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        return node != null
                && node.getStatus().getState() != NodeStatus.State.DOWN
                && records(state, task).stream()
                        .anyMatch(volume -> volume.getMove().getTasksStay()
                                && volume.getNodeId().equals(task.getNodeId()));
    }

    /** Returns whether a change of its volumes is a reason to stop a task. */
    static boolean evict(CommittedChange change, Task task) {
        return records(change.after(), task).stream().anyMatch(volume -> {
            VolumeRecord before = change.before().volumes().get(volume.getName());
            if (SimulatedVolumes.isShared(volume.getName()) && !writes(task, volume.getName())) {
                return volume.hasHold();
            }
            return task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE
                    && (volume.hasHold()
                            || !volume.getNodeId().equals(task.getNodeId())
                            || before == null
                            || before.getGeneration() != volume.getGeneration());
        });
    }

    /** Returns whether a task writes to a pinned or shared volume, so that its replacement cannot start beside it. */
    static boolean stopsFirst(ClusterState state, Task task) {
        return records(state, task).stream().anyMatch(volume -> writes(task, volume.getName()));
    }
}
