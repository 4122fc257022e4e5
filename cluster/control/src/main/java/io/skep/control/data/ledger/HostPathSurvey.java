package io.skep.control.data.ledger;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.control.data.DataRecords;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.bind.BindSources;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Constraints;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.HostPathCopy;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.TaskSpec;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSurvey;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Decides which nodes the leader asks whether they have files at a host path, and applies their answers. */
public final class HostPathSurvey {
    private static final Set<WaitingReason> WAITS = Set.of(
            WaitingReason.HOST_PATH_DATA,
            WaitingReason.DATA_NODE,
            WaitingReason.BIND_SOURCE,
            WaitingReason.VOLUME_NODE);

    private HostPathSurvey() {}

    /**
     * Returns the paths to ask for, by node ID. A node that has files is asked again only while a task waits, because
     * that may wake its disk.
     *
     * @param again whether to include the nodes that had no files, although no task waits
     */
    public static Map<String, Set<String>> questions(ClusterState state, boolean again) {
        Map<String, Set<String>> questions = new TreeMap<>();
        for (Service service : state.services().values()) {
            TaskSpec spec = service.getSpec().getTask();
            List<HostPathMount> mounts = HostPathMount.of(service.getSpec(), spec);
            Set<String> paths = new TreeSet<>();
            mounts.forEach(mount -> paths.add(mount.path()));
            DataMount.of(service, 1).stream()
                    .map(DataMount::source)
                    .filter(DataRecords::isHostPath)
                    .forEach(paths::add);
            paths.removeIf(path -> state.dataRecords().get(path) == null);
            if (paths.isEmpty()) {
                continue;
            }
            boolean waits = state.tasksOfService(service.getId()).stream()
                    .anyMatch(task -> TaskStates.isDesired(task)
                            && WAITS.contains(TaskWaits.of(task.getStatus()).reason()));
            for (Node node : state.nodes().values()) {
                if (HostPathCopies.reports(node) && Nodes.isReady(node)) {
                    Stream<String> asked = waits
                            ? paths.stream()
                            : mounts.stream()
                                    .filter(mount -> isOpen(state, spec, mount, node, again))
                                    .map(HostPathMount::path);
                    asked.forEach(path -> questions
                            .computeIfAbsent(node.getId(), _ -> new TreeSet<>())
                            .add(path));
                }
            }
        }
        return questions;
    }

    private static boolean isOpen(ClusterState state, TaskSpec spec, HostPathMount mount, Node node, boolean again) {
        HostPathCopy needed = HostPathCopies.needed(state, spec, mount);
        Boolean known =
                HostPathCopies.record(state, mount.path()).getHasFilesMap().get(node.getId());
        return needed != null
                && !needed.getNodeId().equals(node.getId())
                && (known == null || (again && !known))
                && Constraints.match(Constraints.of(spec.getPlacement()), node);
    }

    /** Returns whether an answer changes the cluster state. */
    public static boolean isNews(ClusterState state, VolumeSurvey.Path answer) {
        DataRecord data = state.dataRecords().get(answer.getPath());
        return data != null
                && answer.hasHasFiles()
                && state.nodes().get(answer.getNodeId()) != null
                && (!Objects.equals(data.getHasFilesMap().get(answer.getNodeId()), hasData(data, answer))
                        || (answer.getExists() && isMissing(state, data, answer.getNodeId()))
                        || predecessor(state, data, answer) != null);
    }

    /** A file server shows each node the same directory, which the app may have emptied. */
    private static boolean hasData(DataRecord data, VolumeSurvey.Path answer) {
        return answer.getHasFiles()
                || (answer.getExists()
                        && answer.getShared()
                        && data.getCopiesList().stream()
                                .anyMatch(copy -> copy.getState().getShared()));
    }

    /** Returns whether a deployment or a task has found a path missing on a node. */
    static boolean isMissing(ClusterState state, DataRecord data, String nodeId) {
        List<DataUse> uses = data.getUsesList().stream()
                .filter(use -> use.getNodeId().equals(nodeId))
                .toList();
        return BindSources.isMissing(state.nodes().get(nodeId), data.getSource())
                || (!uses.isEmpty() && uses.stream().allMatch(DataUse::getMissing));
    }

    static void apply(Transaction transaction, Instant now, VolumeSurvey.Path answer) {
        ClusterState state = transaction.state();
        Node node = state.nodes().get(answer.getNodeId());
        if (node == null || !isNews(state, answer)) {
            return;
        }
        String path = answer.getPath();
        DataRecord data = HostPathCopies.record(state, path);
        DataRecord.Builder next = data.toBuilder().putHasFiles(node.getId(), hasData(data, answer));
        if (answer.getExists()) {
            next.getUsesBuilderList().stream()
                    .filter(use -> use.getNodeId().equals(node.getId()))
                    .forEach(DataUse.Builder::clearMissing);
            BindSources.found(transaction, node.getId(), path);
        }
        DataRecords.put(transaction, next.build());
        String formerId = predecessor(state, data, answer);
        if (formerId != null) {
            HostPathCopies.transfer(transaction, path, formerId, node.getId(), answer.getHasFiles());
            pinned(state, path, formerId)
                    .forEach(volume -> transaction.put(Kind.VOLUME, VolumeRecords.withOwner(state, volume, node, now)));
        }
    }

    /**
     * Returns the ID of the lost node whose name and path the answering node has, or null. That is a host which has
     * joined again, or on which the cluster was restored.
     */
    private static @Nullable String predecessor(ClusterState state, DataRecord data, VolumeSurvey.Path answer) {
        Node node = state.nodes().get(answer.getNodeId());
        // A node that has used the path itself is another host of the same name.
        if (node == null || !answer.getExists() || HostPathCopies.on(data, node.getId()) != null) {
            return null;
        }
        for (String id : HostPathCopies.nodeIds(data)) {
            Node former = state.nodes().get(id);
            HostPathCopy copy = HostPathCopies.on(data, id);
            boolean replaced = former == null
                    ? recordedNames(data, id).anyMatch(DisplayFormat.name(node)::equals)
                    : Nodes.isDown(former)
                            && !id.equals(node.getId())
                            && DisplayFormat.name(former).equals(DisplayFormat.name(node));
            if (replaced
                    && (hasData(data, answer)
                            || (copy != null && !copy.getState().getHasFiles()))
                    && pinned(state, data.getSource(), id).allMatch(volume -> isOrphaned(state, volume))) {
                return id;
            }
        }
        return null;
    }

    /** A pinned path waits for an owner that is merely down, and a restore decides for itself. */
    private static boolean isOrphaned(ClusterState state, VolumeRecord volume) {
        return !new Activities(state).isBusy(volume.getName())
                && (state.nodes().get(volume.getNodeId()) == null
                        || (volume.hasRestored() && !volume.getRestored().getUsed()));
    }

    private static Stream<String> recordedNames(DataRecord data, String nodeId) {
        return Stream.concat(
                Stream.ofNullable(HostPathCopies.on(data, nodeId)).map(HostPathCopy::getNodeName),
                data.getUsesList().stream()
                        .filter(use -> use.getNodeId().equals(nodeId))
                        .map(DataUse::getNodeName));
    }

    private static Stream<VolumeRecord> pinned(ClusterState state, String path, String nodeId) {
        return state.volumes().values().stream()
                .filter(volume ->
                        volume.getHostPath().equals(path) && volume.getNodeId().equals(nodeId));
    }
}
