package io.skep.control.data.ledger;

import io.skep.common.volume.MountLabels;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.wire.DataRecord;
import io.skep.wire.HostPathCopy;
import io.skep.wire.HostPathState;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.WatchedPath;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Adds to the tasks and operations that a node receives what it must find at their host paths. */
public final class ExpectedPaths {
    private ExpectedPaths() {}

    public static Task applyTo(ClusterState state, Task task) {
        List<HostPathMount> mounts = HostPathMount.of(state, task);
        if (mounts.isEmpty()) {
            return task;
        }
        boolean checked = isStarting(task);
        Task.Builder watched = task.toBuilder();
        for (HostPathMount mount : mounts) {
            WatchedPath.Builder path = watched.addWatchedPathsBuilder()
                    .setPath(mount.path())
                    .setTarget(MountLabels.normalized(mount.mount().getTarget()));
            HostPathState expected = checked ? expected(state, task, mount) : null;
            if (expected != null) {
                HostPathState.Builder wanted = expected.toBuilder().setProjectDirectory(mount.projectDirectory());
                path.setExpected(mount.followsMounts() ? wanted.clearInnerMountPoint() : wanted);
            }
        }
        return watched.build();
    }

    public static List<VolumeOperation> applyTo(ClusterState state, List<VolumeOperation> operations) {
        return operations.stream().map(operation -> applyTo(state, operation)).toList();
    }

    private static VolumeOperation applyTo(ClusterState state, VolumeOperation operation) {
        VolumeOperation.Builder checked = operation.toBuilder();
        for (VolumeClaim.Builder claim : checked.getVolumesBuilderList()) {
            HostPathState expected = claim.getHostPath().isEmpty()
                    ? null
                    : remembered(state, claim.getHostPath(), operation.getNodeId());
            if (expected != null) {
                claim.setExpectedPath(expected);
            }
        }
        return checked.build();
    }

    /** Returns the mount point on which a node must find a host path, or the empty string. */
    public static String mountPoint(ClusterState state, String path, String nodeId) {
        HostPathState expected = remembered(state, path, nodeId);
        return expected != null ? expected.getMountPoint() : "";
    }

    private static boolean isStarting(Task task) {
        return task.getStatus().getStateValue() < TaskState.RUNNING_VALUE;
    }

    private static @Nullable HostPathState expected(ClusterState state, Task task, HostPathMount mount) {
        HostPathCopy needed = HostPathCopies.needed(state, task.getSpec(), mount);
        return needed == null || needed.getNodeId().equals(task.getNodeId())
                ? remembered(state, mount.path(), task.getNodeId())
                : HostPathState.newBuilder()
                        .setPath(mount.path())
                        .setHasFiles(true)
                        .setShared(needed.getState().getShared())
                        .build();
    }

    private static @Nullable HostPathState remembered(ClusterState state, String path, String nodeId) {
        DataRecord data = HostPathCopies.record(state, path);
        HostPathCopy copy = HostPathCopies.on(data, nodeId);
        if (copy != null) {
            return copy.hasState() ? copy.getState() : null;
        }
        // An older release has used it there.
        return HostPathCopies.nodeIds(data).contains(nodeId)
                ? HostPathState.newBuilder().setPath(path).build()
                : null;
    }

    /** Returns the tasks for which a commit may have changed the result, although it has not changed them. */
    public static List<Task> affectedBy(Commit commit) {
        ClusterState state = commit.after();
        List<Task> tasks = new ArrayList<>();
        for (Event<?> event : commit.events()) {
            if (event.before() instanceof DataRecord before
                    && !before.getCopiesList()
                            .equals(HostPathCopies.record(state, event.id()).getCopiesList())) {
                Stream.concat(HostPathCopies.nodeIds(before).stream(), before.getHasFilesMap().keySet().stream())
                        .distinct()
                        .flatMap(nodeId -> state.tasksOfNode(nodeId).stream())
                        .filter(task -> isStarting(task)
                                && !HostPathMount.of(state, task).isEmpty())
                        .forEach(tasks::add);
            } else if (event.before() instanceof Service before
                    && event.after() instanceof Service after
                    && !mounts(before).equals(mounts(after))) {
                tasks.addAll(state.tasksOfService(after.getId()));
            }
        }
        return tasks;
    }

    private static List<HostPathMount> mounts(Service service) {
        return HostPathMount.of(service.getSpec(), service.getSpec().getTask());
    }
}
