package io.skep.operations.backup;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.backup.RestoredParts;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.backup.app.AppNodes;
import io.skep.backup.restic.ResticException;
import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import io.skep.manager.ClusterAccess;
import io.skep.operations.NodeRequests;
import io.skep.operations.ParallelCalls;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupRepository;
import io.skep.wire.DrillOrder;
import io.skep.wire.DrillRecord;
import io.skep.wire.InventoryOrder;
import io.skep.wire.Node;
import io.skep.wire.NodeInventory;
import io.skep.wire.ProjectBackupOrder;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Fetches images and files from the nodes, over their connections to the managers. */
final class RemoteAppNodes implements AppNodes {
    private static final Duration ANSWER_TIMEOUT = Duration.ofMinutes(2);
    private static final Duration EXPORT_TIMEOUT = Duration.ofHours(2);

    private final ClusterAccess cluster;

    RemoteAppNodes(ClusterAccess cluster) {
        this.cluster = cluster;
    }

    @Override
    public Map<AppNodes.Lookup, AppBackupCalls.ImageAnswer> findImages(List<AppNodes.Lookup> lookups)
            throws InterruptedException {
        Map<AppNodes.Lookup, AppBackupCalls.ImageAnswer> answers = new HashMap<>();
        ParallelCalls.each(
                        lookups,
                        lookup -> NodeRequests.call(
                                cluster,
                                lookup.node(),
                                AppBackupCalls.FIND_IMAGE.at().withBody(lookup.question())),
                        ANSWER_TIMEOUT)
                .forEach(outcome -> outcome.value().ifPresent(answer -> answers.put(outcome.target(), answer)));
        return answers;
    }

    @Override
    public void exportImage(Node node, AppBackup.Image image, Path file) throws IOException, InterruptedException {
        var call = AppBackupCalls.EXPORT_IMAGE
                .at()
                .withQuery(new AppBackupCalls.ImageVersion(image.getReference(), image.getDigest()));
        try (OutputStream out = ImageArchiveFile.create(file, "the manager", image.getReference())) {
            var _ = within(EXPORT_TIMEOUT, node, () -> {
                NodeRequests.download(cluster, node, call, piece -> piece.writeTo(out));
                return file;
            });
        }
    }

    @Override
    public SavedPaths savePaths(Node node, AppBackupCalls.Selection selection)
            throws IOException, InterruptedException {
        ByteString request = ByteString.copyFromUtf8(JsonText.compact(JsonEncoder.tree(selection)));
        return SavedPaths.parseFrom(within(
                ANSWER_TIMEOUT, node, () -> NodeRequests.send(cluster, node, AppBackupCalls.SAVE_PATHS.at(), request)));
    }

    @Override
    public void openRepository(Node node, BackupRepository repository) throws IOException, InterruptedException {
        var _ = NodeRequests.send(cluster, node, AppBackupCalls.OPEN_REPOSITORY.at(), repository.toByteString());
    }

    @Override
    public NodeInventory inventory(Node node, InventoryOrder order) throws IOException, InterruptedException {
        return NodeInventory.parseFrom(within(
                EXPORT_TIMEOUT,
                node,
                () -> NodeRequests.send(cluster, node, AppBackupCalls.INVENTORY.at(), order.toByteString())));
    }

    @Override
    public ProjectRecipe saveProject(Node node, ProjectBackupOrder order) throws IOException, InterruptedException {
        return ProjectRecipe.parseFrom(
                NodeRequests.send(cluster, node, AppBackupCalls.SAVE_PROJECT.at(), order.toByteString()));
    }

    @Override
    public AppRestoreReport.Outcome restoreProject(Node node, ProjectRestoreOrder order)
            throws IOException, InterruptedException {
        try {
            ByteString response =
                    NodeRequests.send(cluster, node, AppBackupCalls.RESTORE_PROJECT.at(), order.toByteString());
            return AppBackupCalls.RESTORE_PROJECT.response().read(JsonView.read(response.toByteArray()));
        } catch (NodeRequests.RejectedException e) {
            throw e.status() == AppRestoreReport.DAMAGED ? ResticException.ofDamage(String.valueOf(e.getMessage())) : e;
        }
    }

    @Override
    public DrillRecord drill(Node node, DrillOrder order) throws IOException, InterruptedException {
        return DrillRecord.parseFrom(NodeRequests.send(cluster, node, AppBackupCalls.DRILL.at(), order.toByteString()));
    }

    /** @param replace whether to replace the paths that differ */
    RestoredParts restorePaths(Node node, byte[] saved, boolean replace) throws IOException, InterruptedException {
        ByteString response = within(
                ANSWER_TIMEOUT,
                node,
                () -> NodeRequests.send(
                        cluster,
                        node,
                        (replace ? AppBackupCalls.REPLACE_PATHS : AppBackupCalls.RESTORE_PATHS).at(),
                        UnsafeByteOperations.unsafeWrap(saved)));
        return AppBackupCalls.RESTORE_PATHS.response().read(JsonView.read(response.toByteArray()));
    }

    /** A node hangs if a path is on a network share that does. */
    private static <T> T within(Duration timeout, Node node, Callable<T> call)
            throws IOException, InterruptedException {
        FutureTask<T> task = new FutureTask<>(call);
        Thread.ofVirtual().start(task);
        try {
            return task.get(timeout.toSeconds(), TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            throw new IOException(
                    "the transfer with node " + DisplayFormat.name(node) + " failed: "
                            + task.exceptionNow().getMessage(),
                    e);
        } catch (TimeoutException e) {
            throw new IOException(
                    "node " + DisplayFormat.name(node) + " did not finish within " + timeout.toMinutes() + " minutes",
                    e);
        } finally {
            task.cancel(true);
        }
    }
}
