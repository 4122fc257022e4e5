package io.skep.apitypes.volume;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Pinned volumes. See the <a href="../guides/protect.md#pinned-and-replicated-volumes">volumes guide</a>. Only
 * administrators see volumes that are not pinned or shared.
 */
public final class VolumeRoutes {
    /** Lists the volumes of all nodes. */
    public static final ApiRoute<ClusterVolumeList.Query, None, ClusterVolumeList> LIST = ApiRoute.of(
                    "GET", "/skep/volumes")
            .withQuery(ClusterVolumeList.Query.class)
            .returns(ClusterVolumeList.class);

    /** Returns one volume. */
    public static final ApiRoute<VolumeDetails.Query, None, VolumeDetails> INSPECT = ApiRoute.of(
                    "GET", "/skep/volumes/{name}")
            .withQuery(VolumeDetails.Query.class)
            .returns(VolumeDetails.class);

    /** Deletes a volume, or its copy on one node. Responds with 409 if a copy cannot be deleted. */
    public static final ApiRoute<RemovedData.VolumeQuery, None, RemovedData> REMOVE = ApiRoute.of(
                    "DELETE", "/skep/volumes/{name}")
            .withQuery(RemovedData.VolumeQuery.class)
            .returns(RemovedData.class);

    /** Lets the tasks of a volume start on another node, without its data. */
    public static final ApiRoute<None, None, VolumeOwnership> RELEASE =
            ApiRoute.of("POST", "/skep/volumes/{name}/release").returns(VolumeOwnership.class);

    /** Pins a volume to a node that has a copy of it. */
    public static final ApiRoute<None, VolumeOwnership.Adoption, VolumeOwnership> ADOPT = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/adopt")
            .takes(VolumeOwnership.Adoption.class)
            .returns(VolumeOwnership.class);

    /** Starts to rename a volume. */
    public static final ApiRoute<None, StartedRename.Request, StartedRename> RENAME = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/rename")
            .takes(StartedRename.Request.class)
            .returns(StartedRename.class);

    /**
     * Starts to rename one copy of an unused volume to {@code NAME.replaced-TIME}, which is deleted after seven days.
     * No mount follows the data, so the next task starts empty.
     */
    public static final ApiRoute<None, SetAsideCopy.Request, SetAsideCopy> SET_ASIDE = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/set-aside")
            .takes(SetAsideCopy.Request.class)
            .returns(SetAsideCopy.class);

    /** Returns the status of a rename when it has ended, or after five seconds. */
    public static final ApiRoute<RenameDetails.Query, None, RenameDetails> RENAME_STATUS = ApiRoute.of(
                    "GET", "/skep/volumes/{name}/rename")
            .withQuery(RenameDetails.Query.class)
            .returns(RenameDetails.class);

    /**
     * Copies data next to a volume. Hijacks the connection for the copy protocol of {@code skep volume import}, which
     * ends with a token.
     */
    public static final ApiRoute<VolumeImportQuery, None, None> IMPORT = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/import")
            .withQuery(VolumeImportQuery.class)
            .returnsBytes("application/octet-stream")
            .withStatus(101, 200);

    /** Replaces a volume's data with the imported data. Responds with 409 if the volume is in use. */
    public static final ApiRoute<ImportedVolume.Receipt, None, ImportedVolume> COMMIT_IMPORT = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/import/commit")
            .withQuery(ImportedVolume.Receipt.class)
            .returns(ImportedVolume.class);

    /** Copies a volume to a directory. Hijacks the connection for the copy protocol of {@code skep volume export}. */
    public static final ApiRoute<VolumeExportQuery, None, None> EXPORT = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/export")
            .withQuery(VolumeExportQuery.class)
            .returnsBytes("application/octet-stream")
            .withStatus(101, 200);

    /** Returns whether volumes are pinned by default. */
    public static final ApiRoute<None, None, VolumePolicyStatus> POLICY =
            ApiRoute.of("GET", "/skep/volume-policy").returns(VolumePolicyStatus.class);

    /** Sets whether volumes are pinned by default. */
    public static final ApiRoute<None, VolumePolicyStatus.Change, VolumePolicyStatus> SET_POLICY = ApiRoute.of(
                    "POST", "/skep/volume-policy")
            .takes(VolumePolicyStatus.Change.class)
            .returns(VolumePolicyStatus.class);

    private VolumeRoutes() {}
}
