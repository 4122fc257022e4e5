package io.skep.operations.backup;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.RestoredParts;
import io.skep.backup.app.AppSaver;
import io.skep.backup.app.AppSnapshots;
import io.skep.backup.app.ProjectDirectory;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupRunner;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Annotations;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupSettings;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.UpdateServiceRequest;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Puts a stack's project directory on the node that replaces a lost one. It can be repeated. */
public final class DirectoryRestorer {
    private final ClusterAccess cluster;
    private final BackupRunner runner;
    private final ResticDirectories directories;

    public DirectoryRestorer(ClusterAccess cluster, BackupRunner runner, ResticDirectories directories) {
        this.cluster = cluster;
        this.runner = runner;
        this.directories = directories;
    }

    public RestoredParts restore(String stack, String nodeName, @Nullable Instant at)
            throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        BackupSettings settings = BackupRunner.settings(state);
        Node node = ObjectLookup.findReadyNode(state, nodeName);
        AppBackup.Directory saved = AppSaver.recorded(state, stack)
                .filter(AppBackup::hasDirectory)
                .orElseThrow(() -> new ApiException(
                        404, "the backup has no project directory of stack " + stack + "; see \"skep backup status\""))
                .getDirectory();
        if (!saved.getNodeId().equals(node.getId())
                && Nodes.isReady(state.nodes().get(saved.getNodeId()))) {
            throw new ApiException(
                    409, "the project directory of stack " + stack + " is on a node that is ready; use it there");
        }
        ResticSnapshot snapshot = runner.find(AppSnapshots.filesTag(stack), "", at);
        RestoredParts files;
        try (Restic restic = new Restic(settings.getRepository(), directories)) {
            files = new RemoteAppNodes(cluster)
                    .restorePaths(node, AppSnapshots.readFiles(restic, snapshot, settings), false);
        }
        return files.warnings().isEmpty()
                ? new RestoredParts(files.restored(), moveServices(stack, saved, node))
                : files;
    }

    /** Returns a warning for each service that stays with the lost node, because it would start on an empty path. */
    private List<String> moveServices(String stack, AppBackup.Directory saved, Node node) {
        ClusterState state = cluster.read();
        List<String> warnings = new ArrayList<>();
        for (Service service : state.services().values()) {
            Annotations annotations = service.getSpec().getAnnotations();
            if (!StackUpdates.stackOf(service).equals(stack)
                    || saved.getNodeId().equals(node.getId())
                    || !saved.getNodeId().equals(annotations.getLabelsOrDefault(SkepLabel.PROJECT_NODE.key(), ""))) {
                continue;
            }
            List<String> lost = ProjectDirectory.lostBinds(state, service, saved);
            if (!lost.isEmpty()) {
                warnings.add("service " + annotations.getName() + " needs " + String.join(", ", lost)
                        + ", which the backup lacks; put that on node " + DisplayFormat.name(node)
                        + ", remove the lost node, and run \"skep compose up -d\" in " + saved.getPath());
                continue;
            }
            var _ = cluster.execute(Command.newBuilder()
                    .setRequestId(UUID.randomUUID().toString())
                    .setUpdateService(UpdateServiceRequest.newBuilder()
                            .setServiceId(service.getId())
                            .setServiceVersion(service.getMeta().getVersion())
                            .setSpec(service.getSpec().toBuilder()
                                    .setAnnotations(annotations.toBuilder()
                                            .putLabels(SkepLabel.PROJECT_NODE.key(), node.getId()))))
                    .build());
        }
        return warnings;
    }
}
