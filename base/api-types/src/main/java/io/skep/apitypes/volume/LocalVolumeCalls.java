package io.skep.apitypes.volume;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import java.util.List;
import java.util.Map;

/** The requests that managers send to a node about its volumes. */
public final class LocalVolumeCalls {
    /** Takes one name per line, or nothing for all volumes, and returns {@code LocalVolumes}. */
    public static final ApiRoute<VolumeDetails.Query, None, None> LIST = ApiRoute.of("POST", "/skep/local-volumes")
            .withQuery(VolumeDetails.Query.class)
            .takesBytes("text/plain")
            .returnsBytes("application/x-protobuf");

    /** Deletes a volume. Succeeds if the node does not have it. */
    public static final ApiRoute<None, None, None> REMOVE =
            ApiRoute.of("DELETE", "/skep/local-volumes/{name}").returnsNoBody(204);

    /** Completes the paths of a {@code VolumeSurvey}. */
    public static final ApiRoute<None, None, None> BIND_SOURCES = ApiRoute.of(
                    "POST", "/skep/local-volumes/bind-sources")
            .takesBytes("application/x-protobuf")
            .returnsBytes("application/x-protobuf");

    /** Completes the places of a {@code DataContents}. */
    public static final ApiRoute<None, None, None> CONTENTS = ApiRoute.of("POST", "/skep/local-volumes/contents")
            .takesBytes("application/x-protobuf")
            .returnsBytes("application/x-protobuf");

    /** Succeeds if the node is the client's host and has its directory, and otherwise responds with 404. */
    public static final ApiRoute<ProjectNode.Query, None, None> PROJECT = ApiRoute.of(
                    "POST", "/skep/local-volumes/project")
            .withQuery(ProjectNode.Query.class)
            .returnsNoBody(204);

    /** Finds the volumes whose data a Docker Engine on the node has. */
    public static final ApiRoute<None, DockerVolumeNames, DockerVolumeDirectories> IN_DOCKER = ApiRoute.of(
                    "POST", "/skep/local-volumes/in-docker")
            .takes(DockerVolumeNames.class)
            .returns(DockerVolumeDirectories.class);

    /** Receives the data of an import. */
    public static final ApiRoute<VolumeImportQuery, None, None> IMPORT = ApiRoute.of(
                    "POST", "/skep/local-volumes/{name}/import")
            .withQuery(VolumeImportQuery.class)
            .returnsBytes("application/octet-stream")
            .withStatus(101, 200);

    /** Copies a directory that may be in use, for {@link #COMMIT_IMPORT}. */
    public static final ApiRoute<None, ImportPass, ImportedVolume.Receipt> STAGE_IMPORT = ApiRoute.of(
                    "POST", "/skep/local-volumes/{name}/import/passes")
            .takes(ImportPass.class)
            .returns(ImportedVolume.Receipt.class);

    /** Installs the data of an import, and returns the name of the volume that keeps the former data. */
    public static final ApiRoute<ImportedVolume.Receipt, None, None> COMMIT_IMPORT = ApiRoute.of(
                    "POST", "/skep/local-volumes/{name}/import/commit")
            .withQuery(ImportedVolume.Receipt.class)
            .returnsBytes("text/plain");

    /** Sends the data of an export. */
    public static final ApiRoute<VolumeExportQuery, None, None> EXPORT = ApiRoute.of(
                    "POST", "/skep/local-volumes/{name}/export")
            .withQuery(VolumeExportQuery.class)
            .returnsBytes("application/octet-stream")
            .withStatus(101, 200);

    /** Like {@link #EXPORT}, for a host path. */
    public static final ApiRoute<HostPathExportQuery, None, None> EXPORT_HOST_PATH = ApiRoute.of(
                    "POST", "/skep/local-volumes/{name}/export/host-path")
            .withQuery(HostPathExportQuery.class)
            .returnsBytes("application/octet-stream")
            .withStatus(101, 200);

    /** Lists one page of a directory. */
    public static final ApiRoute<LocalFileQuery, None, VolumeFileList> LIST_FILES = ApiRoute.of(
                    "GET", "/skep/local-volumes/{name}/files")
            .withQuery(LocalFileQuery.class)
            .returns(VolumeFileList.class);

    /** Returns a file, or a tar archive of a directory. */
    public static final ApiRoute<LocalFileQuery, None, None> DOWNLOAD_FILE = ApiRoute.of(
                    "GET", "/skep/local-volumes/{name}/files/content")
            .withQuery(LocalFileQuery.class)
            .returnsBytes("application/octet-stream");

    /** Takes a {@code BackupRepository}, restores a path from it, and moves the former version out of the volume. */
    public static final ApiRoute<LocalFileQuery, None, FormerVersion> REPLACE_FILE = ApiRoute.of(
                    "POST", "/skep/local-volumes/{name}/files/replace")
            .withQuery(LocalFileQuery.class)
            .takesBytes("application/x-protobuf")
            .returns(FormerVersion.class);

    private LocalVolumeCalls() {}

    /**
     * One pass over a directory.
     *
     * @param path the directory
     * @param last whether its writers have stopped. Only such a pass returns a token
     */
    public record ImportPass(String path, boolean last) {}

    /**
     * The source and the target of a host path's export.
     *
     * @param source the host path
     * @param path as in {@link VolumeExportQuery}
     * @param replace as in {@link VolumeExportQuery}
     */
    public record HostPathExportQuery(String source, String path, boolean replace) {}

    /**
     * The volumes to look for.
     *
     * @param names their names
     */
    public record DockerVolumeNames(List<String> names) {}

    /**
     * The volumes that have files.
     *
     * @param directories their data directories, by name
     */
    public record DockerVolumeDirectories(Map<String, String> directories) {}
}
