package io.skep.control.data.volume;

import io.skep.control.data.DataRecords;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.FeatureLevel;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/** Relates the mounts of tasks to their {@link DataRecords}. */
public final class RecordedMounts {
    /** The first storage format with records. */
    private static final int FIRST_LEVEL = 6;

    private RecordedMounts() {}

    /**
     * Returns the latest copies of a mount's source that its service has used. A service that is new to the source,
     * perhaps because it or its stack was renamed, gets those of the last user, unless that still runs.
     */
    public static List<DataUse> copiesFor(ClusterState state, DataMount mount) {
        List<DataUse> all = DataRecords.uses(state, mount.source());
        List<DataUse> latest = DataRecords.latestCopies(state, mount.source());
        Predicate<DataUse> ofService =
                use -> use.getStack().equals(mount.stack()) && use.getService().equals(mount.service());
        if (all.stream().anyMatch(ofService)) {
            return latest.stream().filter(ofService).toList();
        } else if (latest.isEmpty() || all.stream().anyMatch(DataRecords::isActive)) {
            return List.of();
        }
        DataUse last = latest.reversed().stream()
                .filter(use -> use.getStack().equals(mount.stack()))
                .findFirst()
                .orElse(latest.getLast());
        return latest.stream()
                .filter(use -> DataMount.Key.of(use).equals(DataMount.Key.of(last)))
                .toList();
    }

    /** Returns the task that has started last in each slot of a service, if it may have data. Oldest first. */
    public static List<Task> latestTasks(ClusterState state, String serviceId) {
        Comparator<Task> byAge = Comparator.comparing(TaskStates::createdAt).thenComparing(Task::getId);
        Map<String, Task> bySlot = new TreeMap<>();
        for (Task task : state.tasksOfService(serviceId)) {
            if (DataMount.mayHaveAny(task) && DataRecords.hasStarted(task)) {
                bySlot.merge(
                        task.getSlot() == 0 ? task.getNodeId() : Long.toString(task.getSlot()),
                        task,
                        (one, other) -> byAge.compare(one, other) > 0 ? one : other);
            }
        }
        return bySlot.values().stream().sorted(byAge).toList();
    }

    /** Returns false for state from before the records existed, until a leader has migrated it. */
    public static boolean areStored(ClusterState state) {
        return FeatureLevel.inUse(state) >= FIRST_LEVEL;
    }

    /** Returns all records, by source. For an old backup, they are derived from the tasks of its services. */
    public static List<DataRecord> records(ClusterState state) {
        if (state.dataRecords().size() > 0 || areStored(state)) {
            return state.dataRecords().values().stream()
                    .sorted(Comparator.comparing(DataRecord::getSource))
                    .toList();
        }
        Map<String, DataRecord.Builder> derived = new TreeMap<>();
        for (Service service : state.services().values()) {
            for (Task task : latestTasks(state, service.getId())) {
                for (DataMount mount : DataMount.of(task, service.getSpec())) {
                    derived.computeIfAbsent(
                                    mount.source(),
                                    source -> DataRecord.newBuilder().setSource(source))
                            .addUses(mount.use(state, task));
                }
            }
        }
        return derived.values().stream()
                .map(data -> DataRecords.withUses(
                        data.build(), data.getUsesList().stream().distinct().toList()))
                .toList();
    }
}
