package io.skep.operations.backup;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.BackupInventory;
import io.skep.apitypes.backup.BackupRuleChange;
import io.skep.backup.app.AppSaver;
import io.skep.backup.app.AppVolumes;
import io.skep.backup.app.NodeApp;
import io.skep.backup.run.BackupCluster;
import io.skep.backup.run.ProjectRunner;
import io.skep.common.container.SavedApps;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectBackups;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupRule;
import io.skep.wire.InventoryOrder;
import io.skep.wire.Node;
import io.skep.wire.NodeInventory;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Shows and changes what the backups take. */
public record BackupSelection(BackupCluster cluster) {
    /** Asks each node that is backed up. */
    public BackupInventory inventory() throws InterruptedException {
        ClusterState state = cluster.read();
        List<BackupInventory.Item> items = new ArrayList<>();
        List<String> warnings = new ArrayList<>();
        AppVolumes volumes = new AppVolumes(state);
        for (Node node : NodeApp.nodes(state)) {
            NodeApp host = new NodeApp(node, SavedApps.NODE);
            Map<String, String> pinned = pinned(state, volumes, node);
            if (!host.isCovered(state) && pinned.isEmpty()) {
                continue;
            }
            try {
                NodeInventory found = cluster.nodes()
                        .inventory(
                                ProjectRunner.ready(state, node.getId()),
                                InventoryOrder.newBuilder()
                                        .setScope(NodeApp.scope(state, node))
                                        .setMeasure(host.isCovered(state))
                                        .addAllPinned(pinned.keySet())
                                        .build());
                String prefix = DisplayFormat.name(node) + "/";
                pinned.forEach((source, app) ->
                        items.add(saved(prefix + app, source, found.getPinnedBytesOrDefault(source, 0))));
                found.getAppsList().forEach(app -> describe(prefix + SavedApps.appName(app.getName()), app, items));
            } catch (IOException e) {
                warnings.add("failed to list the data of " + host.title() + ": " + e.getMessage());
            }
        }
        return new BackupInventory(items, warnings);
    }

    /** Returns the app of each volume and host path of a node that is saved through its record. */
    private static Map<String, String> pinned(ClusterState state, AppVolumes volumes, Node node) {
        Map<String, String> found = new LinkedHashMap<>();
        for (String app : AppSaver.apps(state).keySet()) {
            volumes.scheduled(app).stream()
                    .filter(volume -> volume.getNodeId().equals(node.getId()))
                    .forEach(volume -> found.putIfAbsent(
                            volume.getHostPath().isEmpty() ? volume.getName() : volume.getHostPath(),
                            StackLabels.appName(app)));
        }
        return found;
    }

    private static BackupInventory.Item saved(String app, String source, long bytes) {
        return new BackupInventory.Item(app, (source.startsWith("/") ? "" : "volume ") + source, bytes, true, false);
    }

    private static void describe(String name, ProjectRecipe app, List<BackupInventory.Item> items) {
        app.getDataList().forEach(data -> items.add(saved(name, data.getSource(), data.getBytes())));
        app.getSealedList().stream()
                .collect(Collectors.groupingBy(
                        BackupSelection::title,
                        LinkedHashMap::new,
                        Collectors.summingLong(ProjectRecipe.Sealed::getBytes)))
                .forEach((title, bytes) -> items.add(new BackupInventory.Item(name, title, bytes, true, false)));
        app.getOmissionsList()
                .forEach(omission ->
                        items.add(new BackupInventory.Item(name, omission.getText(), 0, false, omission.getMissing())));
    }

    private static String title(ProjectRecipe.Sealed files) {
        return switch (files.getKind()) {
            case LAYER -> "the files inside its containers";
            case SETTING -> "the settings of the host";
            case TOP_FILES -> "the files directly in " + files.getPath();
            case PATH, UNRECOGNIZED -> files.getPath();
        };
    }

    public void setRule(BackupRuleChange change) {
        ClusterState state = cluster.read();
        String source = change.source().replaceAll("/+", "/").replaceFirst("(?<=.)/$", "");
        BackupRule.Choice choice = switch (change.choice()) {
            case INCLUDE -> BackupRule.Choice.INCLUDE;
            case EXCLUDE -> BackupRule.Choice.EXCLUDE;
            case DEFAULT -> BackupRule.Choice.DEFAULT;
            case UNKNOWN -> throw new ApiException(400, "invalid Choice: expected include, exclude or default");
        };
        VolumeRecord volume = state.volumes().get(source.replaceFirst("/.*", ""));
        var _ = cluster.execute(UpdateBackups.newBuilder()
                .setRule(BackupRule.newBuilder()
                        .setSource(source)
                        .setChoice(choice)
                        .setNodeId(
                                volume != null && !ProtectedProjects.includes(volume)
                                        ? ""
                                        : nodeOf(state, source, change.node()).getId())));
    }

    private static Node nodeOf(ClusterState state, String source, String named) {
        if (!named.isEmpty()) {
            return ObjectLookup.findReadyNode(state, named);
        }
        List<Node> all = NodeApp.nodes(state);
        List<Node> found = all.stream()
                .filter(node ->
                        all.size() == 1 || sources(state, node).anyMatch(known -> MountLabels.overlap(known, source)))
                .toList();
        if (found.size() != 1) {
            throw new ApiException(
                    400,
                    (found.isEmpty() ? "no node is known to have " : "several nodes have ") + source
                            + "; name one with --node");
        }
        return found.getFirst();
    }

    private static Stream<String> sources(ClusterState state, Node node) {
        return Stream.of(
                        ProjectBackups.all(state).stream()
                                .filter(record -> record.getNodeId().equals(node.getId()))
                                .flatMap(record -> Stream.concat(
                                        record.getDataList().stream().map(ProjectBackup.Data::getSource),
                                        record.getOmissionsList().stream().map(AppBackup.Omission::getSource))),
                        Project.of(node).stream()
                                .flatMap(project -> Stream.concat(
                                        Stream.of(project.report().getDirectory()),
                                        project.containers().stream()
                                                .flatMap(container -> container.getMountsList().stream())
                                                .map(ProjectContainer.Mount::getSource))),
                        state.volumes().values().stream()
                                .filter(volume -> volume.getNodeId().equals(node.getId()))
                                .map(VolumeRecord::getHostPath))
                .flatMap(each -> each)
                .filter(known -> !known.isEmpty() && !known.equals("/"));
    }
}
