package io.skep.control.data.ledger;

import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.DataRecord;
import io.skep.wire.HostPathCopy;
import io.skep.wire.HostPathState;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeSurvey;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lets an owner start over by removing a stack, deleting its host directory, and deploying again. The deployment asks
 * the node, and gives up the files only if the same disk is still mounted there.
 */
public final class DeletedHostPaths {
    private DeletedHostPaths() {}

    public static boolean mayApply(ServiceSpec spec) {
        return !HostPathMount.of(spec, spec.getTask()).isEmpty();
    }

    /** Returns the paths of a new spec that had files and that no service uses now, by node ID. */
    public static Map<String, Set<String>> questions(ClusterState state, ServiceSpec spec) {
        Map<String, Set<String>> questions = new TreeMap<>();
        for (HostPathMount mount : HostPathMount.of(spec, spec.getTask())) {
            List<String> nodeIds = HostPathCopies.record(state, mount.path()).getCopiesList().stream()
                    .filter(copy -> copy.getState().getHasFiles()
                            && canAnswer(state.nodes().get(copy.getNodeId())))
                    .map(HostPathCopy::getNodeId)
                    .toList();
            // The node decides for a project's path, and notices a project that has been moved.
            if (!nodeIds.isEmpty() && mount.projectDirectory().isEmpty() && !isUsed(state, mount.path())) {
                nodeIds.forEach(id ->
                        questions.computeIfAbsent(id, _ -> new TreeSet<>()).add(mount.path()));
            }
        }
        return questions;
    }

    private static boolean canAnswer(@Nullable Node node) {
        return node != null && HostPathCopies.reports(node) && Nodes.isReady(node);
    }

    private static boolean isUsed(ClusterState state, String path) {
        return state.services().values().stream()
                .filter(service -> !service.getDown())
                .flatMap(DeletedHostPaths::mounts)
                .anyMatch(mount -> mount.path().equals(path));
    }

    private static Stream<HostPathMount> mounts(Service service) {
        return HostPathMount.of(service.getSpec(), service.getSpec().getTask()).stream();
    }

    /** Applies an answer. The mount point stays known, so a task still waits if the disk goes before it starts. */
    static void apply(Transaction transaction, VolumeSurvey.Path answer) {
        DataRecord.Builder data = HostPathCopies.record(transaction.state(), answer.getPath()).toBuilder();
        for (HostPathCopy.Builder copy : data.getCopiesBuilderList()) {
            if (copy.getNodeId().equals(answer.getNodeId()) && isDeleted(copy.getState(), answer)) {
                copy.setDeleted(true)
                        .getStateBuilder()
                        .clearHasFiles()
                        .clearNameHashes()
                        .clearDirectoryId();
            }
        }
        DataRecords.put(transaction, data.build());
    }

    private static boolean isDeleted(HostPathState before, VolumeSurvey.Path answer) {
        return before.getHasFiles()
                && !answer.getHasFiles()
                && !answer.getMountPoint().isEmpty()
                && answer.getMountPoint().equals(before.getMountPoint())
                && answer.getFileSystem().equals(before.getFileSystem())
                // Its files were on another disk, further down.
                && before.getInnerMountPoint().isEmpty();
    }

    /** Returns the warnings for the mounts of a service that start over, by host path. */
    static Map<String, String> warnings(ClusterState state, Service service) {
        Map<String, String> warnings = new TreeMap<>();
        mounts(service).forEach(mount -> {
            for (HostPathCopy copy : HostPathCopies.record(state, mount.path()).getCopiesList()) {
                if (copy.getDeleted() && mayRunOn(state, service, copy.getNodeId())) {
                    warnings.put(
                            mount.path(),
                            DataRecords.title(mount.path()) + " was deleted or emptied on node " + copy.getNodeName()
                                    + ", so "
                                    + MountLabels.normalized(mount.mount().getTarget())
                                    + " starts with a new, empty directory");
                }
            }
        });
        return warnings;
    }

    /** A task goes to another node if that one has the path. */
    private static boolean mayRunOn(ClusterState state, Service service, String nodeId) {
        List<String> assigned = state.tasksOfService(service.getId()).stream()
                .filter(task -> TaskStates.isDesired(task) && !task.getNodeId().isEmpty())
                .map(Task::getNodeId)
                .toList();
        return assigned.isEmpty() || assigned.contains(nodeId);
    }
}
