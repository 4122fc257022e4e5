package io.skep.control.volume;

import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.FeatureLevel;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Queries and changes the records of the data that stacks have used. */
public final class DataRecords {
    private DataRecords() {}

    public static boolean isHostPath(String source) {
        return source.startsWith("/");
    }

    /** Returns "volume NAME" or "host path PATH". */
    public static String title(String source) {
        return (isHostPath(source) ? "host path " : "volume ") + source;
    }

    /** Returns the uses of a volume or host path, oldest first. */
    public static List<DataUse> uses(ClusterState state, String source) {
        DataRecord data = state.dataRecords().get(source);
        return data == null ? List.of() : data.getUsesList();
    }

    /** Returns whether a use names the node on which its mount has last written to this source. */
    public static boolean isLatestCopy(DataUse use) {
        return use.getState() == DataUse.State.CURRENT || use.getState() == DataUse.State.REPLACED;
    }

    /** Returns whether a service has this mount now, and its latest task has used this copy. */
    public static boolean isActive(DataUse use) {
        return !use.getServiceId().isEmpty();
    }

    /** Returns whether the service of a use has a task on its node that runs or is about to. */
    public static boolean hasTask(ClusterState state, DataUse use) {
        return isActive(use)
                && state.tasksOfNode(use.getNodeId()).stream()
                        .anyMatch(task -> task.getServiceId().equals(use.getServiceId())
                                && TaskStates.isDesired(task)
                                && !TaskStates.isStopped(state, task));
    }

    /** Returns the uses whose nodes have, as far as the cluster knows, the latest data of a local source. */
    public static List<DataUse> latestCopies(ClusterState state, String source) {
        DataRecord data = state.dataRecords().get(source);
        return data == null || data.getShared()
                ? List.of()
                : data.getUsesList().stream()
                        .filter(use -> isLatestCopy(use) && !use.getMissing())
                        .toList();
    }

    /**
     * Returns the latest copies of a mount's source that its service has used. A service that is new to the source,
     * perhaps because it or its stack was renamed, gets those of the last user, unless that still runs.
     */
    public static List<DataUse> copiesFor(ClusterState state, DataMount mount) {
        List<DataUse> all = uses(state, mount.source());
        List<DataUse> latest = latestCopies(state, mount.source());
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

    /** Returns the name of the node of a use, even if that node has been removed. */
    public static String nodeName(ClusterState state, DataUse use) {
        Node node = state.nodes().get(use.getNodeId());
        return node == null ? use.getNodeName() : DisplayFormat.name(node);
    }

    /** Returns the record that pins the data of a use, or null. */
    public static @Nullable VolumeRecord pinning(ClusterState state, String source, DataUse use) {
        return state.volumes().get(isHostPath(source) ? BackupMounts.bindName(use.getService(), source) : source);
    }

    /** Writes a record if it has changed, or removes it if it has neither uses nor copies left. */
    public static void put(Transaction transaction, DataRecord data) {
        DataRecord before = transaction.state().dataRecords().get(data.getSource());
        if (data.getUsesCount() == 0 && data.getCopiesCount() == 0) {
            if (before != null) {
                transaction.remove(Kind.DATA, data.getSource());
            }
        } else if (!data.equals(before)) {
            transaction.put(Kind.DATA, data);
        }
    }

    public static DataRecord withUses(DataRecord data, List<DataUse> uses) {
        return data.toBuilder().clearUses().addAllUses(uses).build();
    }

    /** Removes the matching uses of a source. */
    public static void forget(Transaction transaction, String source, Predicate<DataUse> gone) {
        DataRecord data = transaction.state().dataRecords().get(source);
        if (data != null) {
            put(
                    transaction,
                    withUses(
                            data,
                            data.getUsesList().stream().filter(gone.negate()).toList()));
        }
    }

    /** Returns whether a task's container was started, so that it may have written data. */
    public static boolean hasStarted(Task task) {
        return TaskStates.hasRun(task)
                || (task.getStatus().getState() == TaskState.SHUTDOWN
                        && !task.getStatus().getContainer().getContainerId().isEmpty());
    }

    /** Returns the task that has started last in each slot of a service, if it may have data. Oldest first. */
    public static List<Task> latestTasks(ClusterState state, String serviceId) {
        Comparator<Task> byAge = Comparator.comparing(TaskStates::createdAt).thenComparing(Task::getId);
        Map<String, Task> bySlot = new TreeMap<>();
        for (Task task : state.tasksOfService(serviceId)) {
            if (DataMount.mayHaveAny(task) && hasStarted(task)) {
                bySlot.merge(
                        task.getSlot() == 0 ? task.getNodeId() : Long.toString(task.getSlot()),
                        task,
                        (one, other) -> byAge.compare(one, other) > 0 ? one : other);
            }
        }
        return bySlot.values().stream().sorted(byAge).toList();
    }

    /**
     * Returns all records, by source. Until the cluster stores them, they are derived from the tasks of its services.
     */
    public static List<DataRecord> all(ClusterState state) {
        if (state.dataRecords().size() > 0 || FeatureLevel.inUse(state) >= FeatureLevel.OBSERVED_APPS) {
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
                .map(data -> withUses(
                        data.build(), data.getUsesList().stream().distinct().toList()))
                .toList();
    }
}
