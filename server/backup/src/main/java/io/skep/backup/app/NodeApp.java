package io.skep.backup.app;

import com.google.common.collect.Maps;
import io.skep.common.container.SavedApps;
import io.skep.common.label.SkepLabel;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.data.volume.BackupRules;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BackupScope;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * An app's data on one node, apart from that of volume records.
 *
 * @param name see {@link SavedApps}
 */
public record NodeApp(Node node, String name) {
    /**
     * Returns those that the cluster knows to have data, by node, also where they cannot be backed up. A node names the
     * others when it is asked.
     */
    public static List<NodeApp> known(ClusterState state) {
        return nodes(state).stream()
                .flatMap(node -> Stream.concat(
                                Stream.concat(
                                                Project.of(node).stream().map(Project::name),
                                                ProjectBackups.all(state).stream()
                                                        .filter(record -> record.getNodeId()
                                                                        .equals(node.getId())
                                                                && !record.getGone())
                                                        .map(ProjectBackup::getName)
                                                        .filter(name -> !name.equals(SavedApps.NODE)))
                                        .sorted()
                                        .distinct(),
                                Stream.of(SavedApps.NODE).filter(name -> ProjectBackups.covers(state, node, name)))
                        .map(name -> new NodeApp(node, name)))
                .toList();
    }

    /** Returns the nodes that can have data and can save it, by name. */
    public static List<Node> nodes(ClusterState state) {
        return state.nodes().values().stream()
                .filter(node -> NodeCapabilities.isSkep(node)
                        && Nodes.withoutExecutor(node).isEmpty())
                .sorted(Comparator.comparing(DisplayFormat::name))
                .toList();
    }

    public boolean isCovered(ClusterState state) {
        return ProjectBackups.covers(state, node, name);
    }

    public Optional<ProjectBackup> record(ClusterState state) {
        return ProjectBackups.of(state, node.getId(), name);
    }

    public String title() {
        return SavedApps.title(DisplayFormat.name(node), name);
    }

    /** Returns what its node has to know of the cluster. */
    public static BackupScope scope(ClusterState state, Node node) throws IOException {
        BackupScope.Builder scope = BackupScope.newBuilder()
                .setRepositoryLocation(Lookups.requireCluster(state)
                        .getBackups()
                        .getSettings()
                        .getRepository()
                        .getLocation())
                .addAllOtherLocations(BackupRepositories.all(state).stream()
                        .skip(1)
                        .map(other -> other.getSettings().getRepository().getLocation())
                        .toList())
                .addAllRules(BackupRules.of(state, node.getId()));
        for (VolumeRecord volume : state.volumes().values()) {
            if (volume.getHostPath().isEmpty()
                    ? !ProtectedProjects.includes(volume)
                    : !ProtectedProjects.includes(volume)
                            && volume.getNodeId().equals(node.getId())
                            && !volume.getProtection().getWithoutBackup()) {
                scope.addRecorded(volume.getHostPath().isEmpty() ? volume.getName() : volume.getHostPath());
            }
        }
        ProjectBackups.all(state).stream()
                .filter(record -> record.getNodeId().equals(node.getId()) && !record.getGone())
                .forEach(record -> scope.addRecordsBuilder()
                        .setName(record.getName())
                        .setDirectory(SavedApps.isProject(record.getName()) ? record.getDirectory() : "")
                        .addAllData(record.getDataList().stream()
                                .map(data -> data.toBuilder().clearReview().build())
                                .toList()));
        for (Map.Entry<String, List<Service>> stack : AppSaver.apps(state).entrySet()) {
            ProjectDirectory.of(state, stack.getKey(), stack.getValue())
                    .filter(directory -> directory.node().getId().equals(node.getId()))
                    .ifPresent(directory -> scope.putDirectories(SavedApps.ofStack(stack.getKey()), directory.path()));
        }
        state.tasksOfNode(node.getId()).stream()
                .flatMap(task -> Stream.ofNullable(state.services().get(task.getServiceId())))
                .forEach(service -> scope.putServices(
                        service.getId(),
                        BackupScope.ServiceLabels.newBuilder()
                                .putAllLabels(Maps.filterKeys(
                                        service.getSpec().getAnnotations().getLabelsMap(),
                                        key -> key.startsWith(SkepLabel.BACKUP.key())))
                                .build()));
        return scope.build();
    }
}
