package io.skep.control.data;

import io.skep.control.data.mount.BackupMounts;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Queries and changes the records of the data that stacks have used. */
public final class DataRecords {
    private DataRecords() {}

    public static boolean isHostPath(String source) {
        return source.startsWith("/");
    }

    /** Returns whether the host path of a record is a normalized path, or lies above it. */
    public static boolean covers(VolumeRecord volume, String path) {
        String own = volume.getHostPath();
        return !own.isEmpty()
                && path.startsWith(own)
                && (path.length() == own.length() || path.charAt(own.length()) == '/');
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
}
