package io.skep.operations.backup;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.backup.BackupSnapshots;
import io.skep.apitypes.backup.VolumeRestorePreview;
import io.skep.backup.app.AppSaver;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.run.BackupCluster;
import io.skep.backup.run.BackupRunner;
import io.skep.backup.run.ProjectRunner;
import io.skep.backup.run.RecoveryReads;
import io.skep.common.container.SavedApps;
import io.skep.control.model.Nodes;
import io.skep.control.model.Rehearsal;
import io.skep.control.project.ProjectBackups;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectRestoreOrder;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Finds the app and the node that a request for a restore means. */
public final class AppRestorer {
    private final ClusterProvider provider;
    private final BackupCluster cluster;
    private final ResticDirectories directories;
    private final EngineProvider engine;
    private final ProjectRunner projects;

    public AppRestorer(
            ClusterProvider provider,
            BackupCluster cluster,
            ResticDirectories directories,
            EngineProvider engine,
            RecoveryReads recovery) {
        this.provider = provider;
        this.cluster = cluster;
        this.directories = directories;
        this.engine = engine;
        this.projects = new ProjectRunner(cluster, directories, recovery);
    }

    /** A name without a node means the stack, if a project has that name too. */
    public AppRestoreReport restore(AppRestoreReport.Request request, @Nullable Instant at)
            throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        var _ = BackupRunner.settings(state);
        Optional<ProjectBackup> project = AppSaver.find(state, request.app()).isPresent()
                ? Optional.empty()
                : ProjectBackups.find(state, request.app());
        if (!request.path().isEmpty()) {
            return restorePath(state, project, request, at);
        } else if (project.isPresent()) {
            return restore(
                    project.get(),
                    request.node(),
                    at,
                    ProjectRestoreOrder.newBuilder()
                            .setKeepExisting(request.keepExisting())
                            .setUnlessExisting(request.unlessExisting())
                            .setDryRun(request.dryRun()));
        } else if (!request.node().isEmpty() || request.keepExisting()) {
            throw new ApiException(
                    400,
                    "no project named " + request.app()
                            + " has a backup; for the lost node of a stack, use \"skep volume restore --to\"");
        }
        return new StackRestorer(provider, cluster, directories, engine, projects)
                .restore(request.app(), at, request.dryRun());
    }

    /** A stack may have files on several nodes. */
    private AppRestoreReport restorePath(
            ClusterState state, Optional<ProjectBackup> project, AppRestoreReport.Request request, @Nullable Instant at)
            throws IOException, InterruptedException {
        if (!request.node().isEmpty()) {
            throw new ApiException(400, "a path is restored on the app's own node; omit --to");
        }
        Optional<String> stack = AppSaver.find(state, request.app()).map(SavedApps::ofStack);
        ApiException missing = new ApiException(
                404, "no backup of " + request.app() + " has " + request.path() + "; see \"skep backup status\"");
        for (ProjectBackup record : ProjectBackups.all(state)) {
            if (project.equals(Optional.of(record))
                    || (stack.equals(Optional.of(record.getName())) && !record.getGone())) {
                try {
                    return projects.restore(
                            record,
                            ProjectRunner.ready(state, record.getNodeId()),
                            at,
                            ProjectRestoreOrder.newBuilder()
                                    .setPath(request.path())
                                    .setDryRun(request.dryRun()));
                } catch (NodeRequests.RejectedException e) {
                    missing = new ApiException(e.status(), String.valueOf(e.getMessage()));
                    if (e.status() != 404) {
                        break;
                    }
                }
            }
        }
        throw missing;
    }

    public AppRestoreReport restoreData(ProjectBackups.Data data, String node, @Nullable Instant at, boolean dryRun)
            throws IOException, InterruptedException {
        return restore(
                data.project(),
                node,
                at,
                ProjectRestoreOrder.newBuilder().setData(data.saved().getName()).setDryRun(dryRun));
    }

    public VolumeRestorePreview previewData(ProjectBackups.Data data, String node, @Nullable Instant at)
            throws IOException, InterruptedException {
        AppRestoreReport plan = restoreData(data, node, at, true);
        return new VolumeRestorePreview(
                !plan.outcome().existing().isEmpty(),
                plan.outcome().warnings(),
                plan.node(),
                new BackupSnapshots.Snapshot(
                        plan.snapshot(),
                        plan.time(),
                        RecipeSnapshots.tag(data.project().getKey()),
                        "",
                        false,
                        false,
                        List.of(),
                        plan.images(),
                        ""),
                "");
    }

    private AppRestoreReport restore(
            ProjectBackup record, String chosen, @Nullable Instant at, ProjectRestoreOrder.Builder order)
            throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        if (chosen.isEmpty() && !Nodes.isReady(state, record.getNodeId())) {
            throw new ApiException(
                    409,
                    "the node of project " + ProjectBackups.qualifiedName(state, record)
                            + " is not ready; choose another with --to");
        }
        Node node = ObjectLookup.findReadyNode(state, chosen.isEmpty() ? record.getNodeId() : chosen);
        if (Rehearsal.isActive(state) && !SavedApps.isStack(record.getName())) {
            throw new ApiException(
                    409,
                    "a rehearsal runs no project, which could reach the real one's devices and shares; use \"skep backup drill\" in the real cluster");
        }
        try {
            return SavedApps.isStack(record.getName()) && !order.getDryRun()
                    ? new StackRestorer(provider, cluster, directories, engine, projects)
                            .restorePart(record, node, at, order)
                    : projects.restore(record, node, at, order);
        } catch (NodeRequests.RejectedException e) {
            throw new ApiException(e.status(), String.valueOf(e.getMessage()));
        }
    }
}
