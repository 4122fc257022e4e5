package io.skep.apitypes.backup;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Repository backups. These requests respond when the work is done, which can take hours. No response contains
 * credentials.
 */
public final class BackupRoutes {
    /** Returns the settings, the latest results, and the protection of each mount. */
    public static final ApiRoute<BackupOverview.Query, None, BackupOverview> STATUS = ApiRoute.of("GET", "/skep/backup")
            .withQuery(BackupOverview.Query.class)
            .returns(BackupOverview.class);

    /** Changes the repository or the settings, or disables backups. */
    public static final ApiRoute<BackupOverview.Query, BackupConfiguration, BackupOverview> CONFIGURE = ApiRoute.of(
                    "POST", "/skep/backup")
            .withQuery(BackupOverview.Query.class)
            .takes(BackupConfiguration.class)
            .returns(BackupOverview.class);

    /** Backs up now. */
    public static final ApiRoute<BackupOverview.Query, BackupRunReport.Request, BackupRunReport> RUN = ApiRoute.of(
                    "POST", "/skep/backup/run")
            .withQuery(BackupOverview.Query.class)
            .takes(BackupRunReport.Request.class)
            .returns(BackupRunReport.class);

    /** Cancels running backups and checks. */
    public static final ApiRoute<None, BackupCancellation, None> CANCEL =
            ApiRoute.of("POST", "/skep/backup/cancel").takes(BackupCancellation.class);

    /** Accepts that a volume's latest backup is empty or has shrunk, so that earlier ones expire as usual. */
    public static final ApiRoute<None, BackupAcceptance.Request, BackupAcceptance> ACCEPT = ApiRoute.of(
                    "POST", "/skep/backup/accept")
            .takes(BackupAcceptance.Request.class)
            .returns(BackupAcceptance.class);

    /** Measures what the next run would save. It reads the directories of all apps. */
    public static final ApiRoute<None, None, BackupInventory> INVENTORY =
            ApiRoute.of("GET", "/skep/backup/inventory").returns(BackupInventory.class);

    /** Includes or excludes a volume or a host path. */
    public static final ApiRoute<None, BackupRuleChange, None> SET_RULE =
            ApiRoute.of("POST", "/skep/backup/rules").takes(BackupRuleChange.class);

    /** Verifies the repository. Responds with 500 if the check fails. */
    public static final ApiRoute<BackupOverview.Query, None, BackupCheckReport> CHECK = ApiRoute.of(
                    "POST", "/skep/backup/check")
            .withQuery(BackupOverview.Query.class)
            .returns(BackupCheckReport.class);

    /** Lists the cluster's snapshots. */
    public static final ApiRoute<BackupOverview.Query, None, BackupSnapshots> SNAPSHOTS = ApiRoute.of(
                    "GET", "/skep/backup/snapshots")
            .withQuery(BackupOverview.Query.class)
            .returns(BackupSnapshots.class);

    /** Lists the snapshots that retention would remove, for an owner who prunes an append-only repository. */
    public static final ApiRoute<BackupOverview.Query, None, BackupSnapshots.Expired> EXPIRED = ApiRoute.of(
                    "GET", "/skep/backup/expired")
            .withQuery(BackupOverview.Query.class)
            .returns(BackupSnapshots.Expired.class);

    /** Returns the cluster state from a repository, as an age file. Any node serves it, also outside a swarm. */
    public static final ApiRoute<None, StateFetchRequest, None> FETCH_STATE = ApiRoute.of("POST", "/skep/backup/fetch")
            .takes(StateFetchRequest.class)
            .returnsBytes("application/octet-stream");

    /** Previews the restore of a volume on a node. */
    public static final ApiRoute<VolumeRestorePreview.Query, None, VolumeRestorePreview> PREVIEW_VOLUME_RESTORE =
            ApiRoute.of("GET", "/skep/volumes/{name}/restore")
                    .withQuery(VolumeRestorePreview.Query.class)
                    .returns(VolumeRestorePreview.class);

    /** Replaces a volume's data with a backup. */
    public static final ApiRoute<None, VolumeRestoreReport.Request, VolumeRestoreReport> RESTORE_VOLUME = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/restore")
            .takes(VolumeRestoreReport.Request.class)
            .returns(VolumeRestoreReport.class);

    /** Loads the images of the cluster registry from the repository. */
    public static final ApiRoute<None, RestoredSnapshot.Request, RestoredSnapshot> RESTORE_REGISTRY = ApiRoute.of(
                    "POST", "/skep/registry/restore")
            .takes(RestoredSnapshot.Request.class)
            .returns(RestoredSnapshot.class);

    /** Loads the shipped files from the repository. */
    public static final ApiRoute<None, RestoredSnapshot.Request, RestoredSnapshot> RESTORE_SHIPPED_FILES = ApiRoute.of(
                    "POST", "/skep/files/restore")
            .takes(RestoredSnapshot.Request.class)
            .returns(RestoredSnapshot.class);

    /** Loads images that no registry has from a repository. Any node serves it, also outside a swarm. */
    public static final ApiRoute<None, RestoredParts.ImageRequest, RestoredParts> RESTORE_IMAGES = ApiRoute.of(
                    "POST", "/skep/backup/images/restore")
            .takes(RestoredParts.ImageRequest.class)
            .returns(RestoredParts.class);

    /** Puts a stack's project directory on the node that replaces a lost one, and lets its services use it there. */
    public static final ApiRoute<None, RestoredParts.FileRequest, RestoredParts> RESTORE_DIRECTORY = ApiRoute.of(
                    "POST", "/skep/backup/directories/{name}/restore")
            .takes(RestoredParts.FileRequest.class)
            .returns(RestoredParts.class);

    /** Returns an app to a backup, with its data, images and settings. */
    public static final ApiRoute<BackupOverview.Query, AppRestoreReport.Request, AppRestoreReport> RESTORE_APP =
            ApiRoute.of("POST", "/skep/backup/apps/restore")
                    .withQuery(BackupOverview.Query.class)
                    .takes(AppRestoreReport.Request.class)
                    .returns(AppRestoreReport.class);

    /**
     * Gives up a failed restore of a project, so that its containers may start. Its node serves it, also without a
     * manager.
     */
    public static final ApiRoute<None, None, None> RELEASE_HOLD = ApiRoute.of("DELETE", "/skep/backup/holds/{name}");

    /** Starts an app from its latest backup in scratch space, judges it, and deletes it. */
    public static final ApiRoute<None, DrillReport.Request, DrillReport> DRILL = ApiRoute.of(
                    "POST", "/skep/backup/drill")
            .takes(DrillReport.Request.class)
            .returns(DrillReport.class);

    private BackupRoutes() {}
}
