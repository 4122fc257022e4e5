package io.skep.control.data.ledger;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.bind.BindSources;
import io.skep.control.data.volume.DataMount;
import io.skep.control.model.Constraints;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.OlderNodes;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.HostPathCopy;
import io.skep.wire.HostPathState;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.VolumeRecord;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads and changes what the data records say about a host path on each node. */
final class HostPathCopies {
    private HostPathCopies() {}

    static DataRecord record(ClusterState state, String path) {
        DataRecord data = state.dataRecords().get(path);
        return data == null ? DataRecord.newBuilder().setSource(path).build() : data;
    }

    static @Nullable HostPathCopy on(DataRecord data, String nodeId) {
        return data.getCopiesList().stream()
                .filter(copy -> copy.getNodeId().equals(nodeId))
                .findFirst()
                .orElse(null);
    }

    /** Returns the copy whose files a task needs on any node, or null. A constraint is a request to leave them. */
    static @Nullable HostPathCopy needed(ClusterState state, TaskSpec task, HostPathMount mount) {
        DataRecord data = record(state, mount.path());
        HostPathCopy copy = data.getCopiesList().stream()
                .filter(each -> each.getServicesList().contains(mount.service()))
                .findFirst()
                .or(() -> unreported(state, data, mount))
                .orElse(null);
        if (!mount.single()
                || !mount.projectDirectory().isEmpty()
                || copy == null
                || !copy.getState().getHasFiles()
                || copy.getState().getTemporary()
                || HostPathMount.keepsDockerPlacement(state, mount.service())) {
            return null;
        }
        Node node = state.nodes().get(copy.getNodeId());
        return node == null || Constraints.match(Constraints.of(task.getPlacement()), node) ? copy : null;
    }

    /** A node that went down with an older Skep has never said whether it has files, so it counts as having some. */
    private static Optional<HostPathCopy> unreported(ClusterState state, DataRecord data, HostPathMount mount) {
        return DataRecords.latestCopies(state, data.getSource()).stream()
                .filter(use -> use.getService().equals(mount.service())
                        && !use.getPerNode()
                        && on(data, use.getNodeId()) == null)
                .flatMap(use -> Stream.ofNullable(state.nodes().get(use.getNodeId())))
                .filter(node -> Nodes.isDown(node) && !reports(node))
                .findFirst()
                .map(node -> HostPathCopy.newBuilder()
                        .setNodeId(node.getId())
                        .setState(HostPathState.newBuilder().setHasFiles(true))
                        .build());
    }

    /** A node that has been off since an older release has reported nothing. */
    static boolean reports(@Nullable Node node) {
        return node != null && NodeCapabilities.isSkep(node) && !OlderNodes.isOlder(node);
    }

    /** Returns the record of a mount's path with what a task has found there. */
    static DataRecord withReport(ClusterState state, Task task, HostPathMount mount, HostPathState found) {
        DataRecord data = record(state, mount.path());
        HostPathCopy known = on(data, task.getNodeId());
        DataRecord.Builder next = data.toBuilder();
        if (!TaskStates.isDesired(task) && data.getCopiesCount() > 0) {
            // The late report of a replaced task must not undo a release, a restore or its successor's report.
            if (known != null
                    && known.getState().getFileSystem().equals(found.getFileSystem())
                    && known.getState().getDirectoryId().equals(found.getDirectoryId())) {
                edit(state, next, task.getNodeId()).setState(found);
            }
            return next.build();
        } else if (known == null && data.getCopiesCount() >= DataLedger.USES_MAX) {
            return data;
        }
        next.getCopiesBuilderList().forEach(copy -> removeServices(copy, mount.service()::equals));
        HostPathCopy.Builder own =
                edit(state, next, task.getNodeId()).setState(found).clearStale().clearDeleted();
        if (own.getServicesCount() >= DataLedger.USES_MAX) {
            removeServices(own, name -> state.services().byName(name) == null);
        }
        addServices(own, mount.single() ? List.of(mount.service()) : List.of());
        return next.removeHasFiles(task.getNodeId()).build();
    }

    /** Gives up the copies that no task runs on, or that a task waits for. Returns whether there was one. */
    static boolean release(Transaction transaction, String path) {
        ClusterState state = transaction.state();
        DataRecord data = record(state, path);
        DataRecord.Builder next = data.toBuilder();
        for (String nodeId : nodeIds(data)) {
            Set<String> running = new HashSet<>();
            boolean awaited = false;
            for (Task task : state.tasksOfNode(nodeId)) {
                if (TaskStates.isDesired(task)
                        && !TaskStates.isStopped(state, task)
                        && HostPathMount.of(state, task).stream()
                                .anyMatch(mount -> mount.path().equals(path))) {
                    awaited |= TaskWaits.waitsFor(task, WaitingReason.HOST_PATH_DATA);
                    running.add(task.getServiceAnnotations().getName());
                }
            }
            HostPathCopy copy = on(data, nodeId);
            if (awaited || (running.isEmpty() && copy != null && copy.hasState())) {
                edit(state, next, nodeId).clearState().clearServices();
                BindSources.forget(transaction, nodeId, path);
            } else if (copy != null) {
                removeServices(edit(state, next, nodeId), name -> !running.contains(name));
            }
        }
        DataRecords.put(transaction, next.build());
        return !next.build().equals(data);
    }

    /** Returns the nodes on which a path has been used, and not given up. */
    static Set<String> nodeIds(DataRecord data) {
        Set<String> ids = new TreeSet<>();
        data.getCopiesList().stream().filter(HostPathCopy::hasState).forEach(copy -> ids.add(copy.getNodeId()));
        data.getUsesList().stream().filter(DataRecords::isLatestCopy).forEach(use -> ids.add(use.getNodeId()));
        return ids;
    }

    static void forget(Transaction transaction, String path, Predicate<HostPathCopy> gone) {
        ClusterState state = transaction.state();
        DataRecord data = record(state, path);
        DataRecord.Builder next = data.toBuilder().clearCopies();
        data.getCopiesList().stream().filter(gone.negate()).forEach(next::addCopies);
        data.getHasFilesMap().keySet().stream()
                .filter(id -> state.nodes().get(id) == null)
                .forEach(next::removeHasFiles);
        DataRecords.put(transaction, next.build());
    }

    /** Follows the move, restore or release of a host path that has a volume record. */
    static void follow(Transaction transaction, VolumeRecord before, VolumeRecord after) {
        String fromId = before.getNodeId();
        if (after.getNodeId().equals(fromId)) {
            restored(transaction, after.getHostPath(), fromId);
            return;
        }
        for (DataRecord data : within(transaction.state(), after.getHostPath(), fromId)) {
            if (after.getNodeId().isEmpty()) {
                DataRecord.Builder next = data.toBuilder();
                edit(transaction.state(), next, fromId).clearState().clearServices();
                DataRecords.put(transaction, next.build());
                BindSources.forget(transaction, fromId, data.getSource());
            } else {
                transfer(
                        transaction,
                        data.getSource(),
                        fromId,
                        after.getNodeId(),
                        !before.getMove().equals(after.getMove()));
            }
        }
    }

    /** Accepts the directory that a restore has put on the same disk, even if it is empty. */
    static void restored(Transaction transaction, String path, String nodeId) {
        for (DataRecord data : within(transaction.state(), path, nodeId)) {
            DataRecord.Builder next = data.toBuilder();
            next.getCopiesBuilderList().stream()
                    .filter(copy -> copy.getNodeId().equals(nodeId) && copy.hasState())
                    .forEach(copy -> copy.clearDeleted()
                            .getStateBuilder()
                            .clearHasFiles()
                            .clearFileSystem()
                            .clearDirectoryId());
            DataRecords.put(transaction, next.build());
        }
    }

    /** Returns the records of the paths that a node has at or below one. Reads all records. */
    private static List<DataRecord> within(ClusterState state, String path, String nodeId) {
        return state.dataRecords().values().stream()
                .filter(data -> MountLabels.isWithin(data.getSource(), path)
                        && nodeIds(data).contains(nodeId))
                .toList();
    }

    /**
     * Records that the data which one node had at a path is now on another.
     *
     * @param sameContent false if it may be empty on request, as after a restore
     */
    static void transfer(Transaction transaction, String path, String fromId, String toId, boolean sameContent) {
        ClusterState state = transaction.state();
        DataRecord data = record(state, path);
        DataRecord.Builder next = data.toBuilder().clearUses().removeHasFiles(toId);
        Predicate<DataUse> moves = use -> use.getNodeId().equals(fromId) && DataRecords.isLatestCopy(use);
        List<DataMount.Key> moved =
                data.getUsesList().stream().filter(moves).map(DataMount.Key::of).toList();
        for (DataUse use : data.getUsesList()) {
            if (moves.test(use)) {
                next.addUses(use.toBuilder()
                        .setNodeId(toId)
                        .setNodeName(Nodes.name(state, toId))
                        .clearMissing());
            } else if (!use.getNodeId().equals(toId) || !moved.contains(DataMount.Key.of(use))) {
                next.addUses(use);
            }
        }
        HostPathCopy.Builder from = edit(state, next, fromId);
        HostPathCopy.Builder to = edit(state, next, toId).clearStale().clearDeleted();
        to.setState(HostPathState.newBuilder()
                .setPath(path)
                .setHasFiles(sameContent && from.getState().getHasFiles()));
        addServices(to, from.getServicesList());
        from.clearState().clearServices().setStale(true);
        DataRecords.put(transaction, next.build());
        BindSources.transfer(transaction, path, fromId, toId);
    }

    private static HostPathCopy.Builder edit(ClusterState state, DataRecord.Builder data, String nodeId) {
        return data.getCopiesBuilderList().stream()
                .filter(copy -> copy.getNodeId().equals(nodeId))
                .findFirst()
                .orElseGet(() -> data.addCopiesBuilder().setNodeId(nodeId).setNodeName(Nodes.name(state, nodeId)));
    }

    private static void addServices(HostPathCopy.Builder copy, List<String> names) {
        Set<String> all = new TreeSet<>(copy.getServicesList());
        all.addAll(names);
        copy.clearServices().addAllServices(all);
    }

    private static void removeServices(HostPathCopy.Builder copy, Predicate<String> gone) {
        List<String> kept =
                copy.getServicesList().stream().filter(gone.negate()).toList();
        copy.clearServices().addAllServices(kept);
    }
}
