package io.skep.backup.state;

import io.skep.backup.file.BackupContents;
import io.skep.backup.file.BackupContents.Item;
import io.skep.backup.file.StateBackup;
import io.skep.common.label.StackLabels;
import io.skep.common.text.HumanDuration;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Describes what a restore changes, one line for each object. */
public final class RestorePlan {
    private RestorePlan() {}

    /**
     * Lists the changes.
     *
     * @param current the state that the restore would replace; empty on a host that is not a manager
     */
    public static List<String> describe(StateBackup backup, ClusterState current, Duration workerTimeout) {
        List<String> lines = new ArrayList<>();
        Map<List<Object>, Item> existing = new LinkedHashMap<>();
        BackupContents.of(current).forEach(item -> existing.put(key(item), item));
        for (Item item : BackupContents.of(backup.state())) {
            Item before = existing.remove(key(item));
            if (item.kind().equals(Kind.NODE.toString())) {
                continue;
            }
            if (before == null) {
                lines.add("create " + item);
            } else if (!before.definition().equals(item.definition())) {
                lines.add("revert " + item);
            }
        }
        existing.values().forEach(item -> lines.add("remove " + item));
        backup.state().nodes().values().stream()
                .sorted(Comparator.comparing(DisplayFormat::name))
                .forEach(node -> lines.add(describe(backup.state(), node, workerTimeout)));
        backup.state().volumes().values().stream()
                .filter(volume ->
                        !StackLabels.isProject(volume.getStack()) && isLost(backup.state(), volume, workerTimeout))
                .map(volume -> "keep the tasks of volume " + volume.getName() + " pending, because its data is on "
                        + VolumeRecords.ownerName(backup.state(), volume))
                .sorted()
                .forEach(lines::add);
        current.tasks().values().stream()
                .filter(task -> isWanted(task) && backup.state().tasks().get(task.getId()) == null)
                .map(task -> "stop task " + DisplayFormat.name(task) + ", which is newer than the backup")
                .sorted()
                .forEach(lines::add);
        return lines;
    }

    private static boolean isLost(ClusterState state, VolumeRecord volume, Duration workerTimeout) {
        Node owner = state.nodes().get(volume.getNodeId());
        return volume.getKind() == VolumeRecord.Kind.PINNED
                && !volume.getNodeId().isEmpty()
                && (owner == null || !RestoredCluster.isAwaited(owner, workerTimeout));
    }

    private static List<Object> key(Item item) {
        return List.of(item.kind(), item.id().isEmpty() ? item.definition() : item.id());
    }

    private static String describe(ClusterState state, Node node, Duration workerTimeout) {
        long count = state.tasksOfNode(node.getId()).stream()
                .filter(RestorePlan::isWanted)
                .count();
        String tasks = count + (count == 1 ? " task" : " tasks");
        String name = DisplayFormat.name(node);
        if (RestoredCluster.isAwaited(node, workerTimeout)) {
            return "wait " + HumanDuration.format(workerTimeout) + " for worker " + name + ", which keeps " + tasks
                    + " if it reconnects";
        }
        return (node.getRole() == NodeRole.MANAGER ? "demote manager " + name + ", mark it" : "mark worker " + name)
                + " down and reschedule " + tasks;
    }

    private static boolean isWanted(Task task) {
        return task.getDesiredState() == TaskState.RUNNING;
    }
}
