package io.skep.operations.backup;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.BackupInventory;
import io.skep.apitypes.backup.BackupRuleChange;
import io.skep.backup.app.NodeApp;
import io.skep.backup.run.BackupCluster;
import io.skep.backup.run.ProjectRunner;
import io.skep.common.container.SavedApps;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectBackups;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupRule;
import io.skep.wire.InventoryOrder;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Shows and changes what the backups take. */
public record BackupSelection(BackupCluster cluster) {
    /** Asks each node that is backed up. */
    public BackupInventory inventory() throws InterruptedException {
        ClusterState state = cluster.read();
        List<BackupInventory.Item> items = new ArrayList<>();
        List<String> warnings = new ArrayList<>();
        for (NodeApp host : NodeApp.known(state).stream()
                .filter(app -> app.name().equals(SavedApps.NODE))
                .toList()) {
            try {
                Node node = ProjectRunner.ready(state, host.node().getId());
                cluster.nodes()
                        .inventory(
                                node,
                                InventoryOrder.newBuilder()
                                        .setScope(NodeApp.scope(state, node))
                                        .setMeasure(true)
                                        .build())
                        .getAppsList()
                        .forEach(app -> describe(
                                DisplayFormat.name(node) + "/" + SavedApps.appName(app.getName()), app, items));
            } catch (IOException e) {
                warnings.add("failed to list the data of " + host.title() + ": " + e.getMessage());
            }
        }
        return new BackupInventory(items, warnings);
    }

    private static void describe(String name, ProjectRecipe app, List<BackupInventory.Item> items) {
        app.getDataList()
                .forEach(data -> items.add(new BackupInventory.Item(
                        name,
                        (data.getSource().startsWith("/") ? "" : "volume ") + data.getSource(),
                        data.getBytes(),
                        true,
                        false)));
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
        List<Node> all = state.nodes().values().stream()
                .filter(node -> NodeCapabilities.isSkep(node)
                        && Nodes.withoutExecutor(node).isEmpty())
                .toList();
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
