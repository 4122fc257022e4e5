package io.skep.provision.recover;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.backup.BackupConfiguration;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.apitypes.backup.RestoredParts;
import io.skep.apitypes.backup.RestoredSnapshot;
import io.skep.apitypes.backup.RestoredState;
import io.skep.apitypes.backup.StateBackupRoutes;
import io.skep.backup.file.StateBackup;
import io.skep.common.image.UpdatedImages;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.store.view.StackFileTree;
import io.skep.wire.BackupRepository;
import io.skep.wire.ClusterBackups;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Makes a node the only manager of a saved cluster, with the images, shipped files and registry that its stacks need.
 */
public final class ClusterRestore {
    private final ApiClient api;
    private final RecoveryConsole console;
    private final RestoredState.Query query;
    private final StateBackup backup;
    private final @Nullable RepositoryAccess repository;

    /** @param repository null for a backup from a file */
    ClusterRestore(
            ApiClient api,
            RecoveryConsole console,
            RestoredState.Query query,
            StateBackup backup,
            @Nullable RepositoryAccess repository) {
        this.api = api;
        this.console = console;
        this.query = query;
        this.backup = backup;
        this.repository = repository;
    }

    /**
     * Returns whether the node manages that cluster already. A rehearsal has the real cluster's ID, and is told apart.
     */
    boolean isManager() throws IOException {
        if (!backup.cluster().getId().equals(api.get("/info").text("Swarm", "Cluster", "ID"))) {
            return false;
        } else if (api.call(BackupRoutes.STATUS.at()).rehearsal() != query.rehearsal()) {
            throw new IOException(
                    query.rehearsal()
                            ? "this node manages the real cluster; rehearse on a host that is in no swarm"
                            : "this node runs a rehearsal; add --rehearsal to continue it, or end it with \"skep swarm leave --force\"");
        }
        return true;
    }

    /** Sends the state, and returns the response as JSON. */
    public JsonView upload() throws IOException {
        return api.upload(StateBackupRoutes.RESTORE.at().withQuery(query).uri(), backup.encode());
    }

    /** Restores the state or, in a dry run, only lists the changes. */
    public void run() throws IOException {
        if (!query.dryRun()) {
            // Before the state, whose tasks start at once.
            restoreImages();
        }
        RestoredState result = StateBackupRoutes.RESTORE.response().read(upload());
        result.changes().forEach(console::detail);
        result.warnings().forEach(console::warn);
        if (query.dryRun()) {
            console.say("Dry run: nothing was changed.");
        } else {
            console.say("Restored. This node (" + result.nodeId() + ") is now the only manager"
                    + (query.rehearsal() ? " of a rehearsal." : "."));
            finish();
        }
    }

    /** Loads the images that no registry has, unless the node has them. */
    void restoreImages() {
        ClusterBackups backups = backup.cluster().getBackups();
        List<RestoredParts.Image> images = backups.getAppsList().stream()
                .flatMap(app -> app.getImagesList().stream())
                .distinct()
                .map(image -> new RestoredParts.Image(image.getReference(), image.getDigest(), image.getTagged()))
                .toList();
        if (images.isEmpty()) {
            return;
        }
        RepositoryAccess access =
                repository != null ? repository : access(backups.getSettings().getRepository());
        try {
            RestoredParts result = api.call(BackupRoutes.RESTORE_IMAGES
                    .at()
                    .withBody(new RestoredParts.ImageRequest(access, images, query.rehearsal())));
            result.restored().forEach(image -> console.say("Restored image " + UpdatedImages.shortName(image) + "."));
            result.warnings().forEach(console::warn);
        } catch (IOException e) {
            console.warn(
                    "the images that no registry has are not restored: " + e.getMessage() + "; run this command again");
        }
    }

    static RepositoryAccess access(BackupRepository stored) {
        return new RepositoryAccess(
                stored.getLocation(),
                stored.getPassword(),
                stored.getS3AccessKeyId(),
                stored.getS3SecretAccessKey(),
                stored.getS3Region(),
                stored.getSshPrivateKey(),
                stored.getSshKnownHosts(),
                stored.getRestUsername(),
                stored.getRestPassword(),
                stored.getCaCertificate());
    }

    private void restoreFiles() {
        if (StackFileTree.ofSpecs(backup.state()).isEmpty()) {
            return;
        }
        try {
            restore(BackupRoutes.RESTORE_SHIPPED_FILES, "the shipped files");
        } catch (IOException e) {
            warnAboutFiles(String.valueOf(e.getMessage()));
        }
    }

    private void restore(ApiRoute<None, RestoredSnapshot.Request, RestoredSnapshot> route, String what)
            throws IOException {
        RestoredSnapshot response = api.call(route.at()
                .withBody(new RestoredSnapshot.Request(backup.createdAt().toString())));
        console.restored(what, response.snapshot(), response.time());
        response.warnings().forEach(console::warn);
    }

    private void warnAboutFiles(String cause) {
        Set<StackFileTree> trees = StackFileTree.required(backup.state());
        if (!trees.isEmpty()) {
            console.warn("the shipped files of " + StackFileTree.stacks(trees) + " are not restored: " + cause
                    + "; run \"skep stack deploy\" again to upload them");
        }
    }

    /**
     * Points the cluster at the repository, which may have moved or have new credentials, and loads the images and
     * files.
     */
    void finish() throws IOException {
        if (!backup.cluster().getBackups().hasSettings()) {
            warnAboutFiles("a backup of the state does not contain them");
            return;
        }
        try {
            if (repository != null) {
                var _ = api.call(BackupRoutes.CONFIGURE.at().withBody(BackupConfiguration.of(repository)));
            }
            restoreFiles();
            if (backup.state().registryImages().size() > 0) {
                restore(BackupRoutes.RESTORE_REGISTRY, "the registry's images");
            }
        } catch (IOException e) {
            throw new IOException(
                    "the cluster is restored, but it failed to use its repository; check \"skep backup configure\", then"
                            + " run \"skep registry restore\": " + e.getMessage(),
                    e);
        }
    }
}
