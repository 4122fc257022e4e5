package io.skep.apitypes.volume;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.backup.BackupSnapshots;

/** Single files. These requests read the files of a volume or of its backups. */
public final class VolumeFileRoutes {
    /** Lists the backups of a volume. */
    public static final ApiRoute<None, None, BackupSnapshots> SNAPSHOTS =
            ApiRoute.of("GET", "/skep/volumes/{name}/snapshots").returns(BackupSnapshots.class);

    /** Lists one page of a directory. {@code skep volume files --format json} prints one page per line. */
    public static final ApiRoute<VolumeFileList.Query, None, VolumeFileList> LIST = ApiRoute.of(
                    "GET", "/skep/volumes/{name}/files")
            .withQuery(VolumeFileList.Query.class)
            .returns(VolumeFileList.class);

    /**
     * Downloads a file, or a tar archive of a directory, as an attachment. An archive has the content type
     * {@code application/x-tar}. A failure cuts the response off.
     */
    public static final ApiRoute<VolumeFileQuery, None, None> DOWNLOAD = ApiRoute.of(
                    "GET", "/skep/volumes/{name}/files/content")
            .withQuery(VolumeFileQuery.class)
            .returnsBytes("application/octet-stream");

    /** Restores a file or directory from a backup into the live volume. */
    public static final ApiRoute<VolumeFileQuery, None, RestoredVolumeFile> RESTORE = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/files/restore")
            .withQuery(VolumeFileQuery.class)
            .returns(RestoredVolumeFile.class);

    private VolumeFileRoutes() {}
}
