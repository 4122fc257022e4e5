package io.skep.api.volume;

import io.skep.api.http.Reply;
import io.skep.api.json.SnapshotJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.BackupSnapshots;
import io.skep.apitypes.volume.VolumeFileList;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.files.DirectoryPage;
import io.skep.common.files.VolumeEntry;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The parameters and responses that the files of live volumes and of backups have in common. */
final class VolumeFileFormat {
    private static final int LIMIT_DEFAULT = 1000;

    private VolumeFileFormat() {}

    static <T> DirectoryPage<T> page(String after, String match, String limitText) {
        int limit =
                limitText.isEmpty() ? LIMIT_DEFAULT : limitText.matches("[0-9]{1,5}") ? Integer.parseInt(limitText) : 0;
        if (limit < 1 || limit > DirectoryPage.LIMIT_MAX) {
            throw new ApiException(
                    400, "invalid limit \"" + limitText + "\": expected 1 to " + DirectoryPage.LIMIT_MAX);
        }
        return new DirectoryPage<>(after, match, limit);
    }

    /**
     * As with ls, the listing of anything but a directory has that entry itself.
     *
     * @param backup null for the live volume
     */
    static VolumeFileList listing(
            @Nullable ResticSnapshot backup, VolumeEntry listed, List<VolumeEntry> entries, DirectoryPage<?> page) {
        BackupSnapshots.Snapshot source = backup == null ? null : SnapshotJson.of(backup);
        List<VolumeEntry> shown = listed.isDirectory() ? entries : List.of(listed);
        return new VolumeFileList(
                source == null ? "" : source.snapshot(),
                source == null ? null : source.time(),
                source == null ? "" : source.tag(),
                source == null ? "" : source.generation(),
                type(listed),
                shown.stream().map(VolumeFileFormat::describe).toList(),
                listed.isDirectory() ? page.total() : 1,
                page.next());
    }

    private static VolumeFileList.Entry describe(VolumeEntry entry) {
        return new VolumeFileList.Entry(
                entry.name(),
                type(entry),
                entry.sizeBytes(),
                "%04o".formatted(entry.mode()),
                entry.uid(),
                entry.gid(),
                entry.modified().truncatedTo(ChronoUnit.SECONDS).toString(),
                entry.target());
    }

    private static VolumeFileList.Type type(VolumeEntry entry) {
        return switch (entry.type()) {
            case FILE -> VolumeFileList.Type.FILE;
            case DIRECTORY -> VolumeFileList.Type.DIRECTORY;
            case SYMLINK -> VolumeFileList.Type.SYMLINK;
            case SPECIAL -> VolumeFileList.Type.SPECIAL;
        };
    }

    /** The root directory is named after its volume. */
    static String downloadName(String volume, String path, VolumeEntry entry) {
        return entry.isDirectory() && path.isEmpty() ? volume : entry.name();
    }

    /** Responds with an attachment, which no browser renders. */
    static Reply download(String volume, String path, VolumeEntry entry, Reply.StreamBody body) {
        if (entry.type() == VolumeEntry.Type.SYMLINK) {
            throw new ApiException(
                    400,
                    "/" + path + " is a symbolic link" + (entry.target().isEmpty() ? "" : " to " + entry.target())
                            + "; download its target or its directory");
        } else if (entry.type() == VolumeEntry.Type.SPECIAL) {
            throw new ApiException(400, "/" + path + " is a device, socket or FIFO, which has no content to download");
        }
        String name = URLEncoder.encode(
                        downloadName(volume, path, entry) + (entry.isDirectory() ? ".tar" : ""), StandardCharsets.UTF_8)
                .replace("+", "%20")
                .replace("*", "%2A");
        return new Reply.Streamed(
                200,
                entry.isDirectory() ? "application/x-tar" : "application/octet-stream",
                Map.of(
                        "Content-Disposition",
                        "attachment; filename*=UTF-8''" + name,
                        "X-Content-Type-Options",
                        "nosniff"),
                body);
    }
}
