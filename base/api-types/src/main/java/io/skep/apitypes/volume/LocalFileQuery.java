package io.skep.apitypes.volume;

/**
 * A file or directory of a node's volume.
 *
 * @param path starts at the volume's root
 * @param bind the host path, if the volume is a bind's record
 * @param shared whether the volume is on the cluster file system
 * @param after for a listing, the {@code Next} of the previous page
 * @param match for a listing, a text that the names contain
 * @param limit for a listing, the number of entries
 * @param snapshot for a restore, the ID of the snapshot
 * @param checkpoint for a restore without a snapshot, the ID of the deployment whose copy has the path
 * @param disk for a restore, the mount point that the host path has been on, if known
 */
public record LocalFileQuery(
        String path,
        String bind,
        boolean shared,
        String after,
        String match,
        String limit,
        String snapshot,
        String checkpoint,
        String disk) {
    public static LocalFileQuery of(String path, String bind, boolean shared) {
        return new LocalFileQuery(path, bind, shared, "", "", "", "", "", "");
    }

    public LocalFileQuery withPage(VolumeFileList.Query page) {
        return new LocalFileQuery(
                path, bind, shared, page.after(), page.match(), page.limit(), snapshot, checkpoint, disk);
    }

    public LocalFileQuery withSnapshot(String id) {
        return new LocalFileQuery(path, bind, shared, after, match, limit, id, checkpoint, disk);
    }

    public LocalFileQuery withCheckpoint(String id) {
        return new LocalFileQuery(path, bind, shared, after, match, limit, snapshot, id, disk);
    }

    public LocalFileQuery withDisk(String mountPoint) {
        return new LocalFileQuery(path, bind, shared, after, match, limit, snapshot, checkpoint, mountPoint);
    }
}
