package io.skep.api.volume;

import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.common.files.DirectoryPage;
import io.skep.common.files.VolumeEntry;
import io.skep.engine.file.ConfinedRoot;
import io.skep.linux.FileNames;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The parameters and responses that the files of live volumes and of backups have in common. */
final class VolumeFileFormat {
    private static final int PATH_BYTES_MAX = 4096;
    private static final int LIMIT_DEFAULT = 1000;

    private VolumeFileFormat() {}

    /** Returns the request's path without its leading slash. */
    static String path(Call call) {
        String path = call.query("path");
        if (List.of(path.split("/", -1)).contains("..")) {
            throw new ApiException(
                    400, "invalid path \"" + path + "\": expected a path from the volume's root, without \"..\"");
        }
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(path) || FileNames.encode(path).length > PATH_BYTES_MAX) {
            throw new ApiException(400, "invalid path: expected at most " + PATH_BYTES_MAX + " bytes of UTF-8");
        }
        return ConfinedRoot.clean(path);
    }

    static <T> DirectoryPage<T> page(Call call) {
        String text = call.query("limit");
        int limit = text.isEmpty() ? LIMIT_DEFAULT : text.matches("[0-9]{1,5}") ? Integer.parseInt(text) : 0;
        if (limit < 1 || limit > DirectoryPage.LIMIT_MAX) {
            throw new ApiException(400, "invalid limit \"" + text + "\": expected 1 to " + DirectoryPage.LIMIT_MAX);
        }
        return new DirectoryPage<>(call.query("after"), call.query("match"), limit);
    }

    /** As with ls, the listing of anything but a directory has that entry itself. */
    static void writeListing(JsonOut out, VolumeEntry listed, List<VolumeEntry> entries, DirectoryPage<?> page) {
        out.text("Type", type(listed));
        out.array("Entries", listed.isDirectory() ? entries : List.of(listed), (item, entry) -> {
            item.text("Name", entry.name());
            item.text("Type", type(entry));
            item.number("Size", entry.sizeBytes());
            item.text("Mode", "%04o".formatted(entry.mode()));
            item.number("UID", entry.uid());
            item.number("GID", entry.gid());
            item.text(
                    "ModifiedAt",
                    entry.modified().truncatedTo(ChronoUnit.SECONDS).toString());
            item.textOrOmit("Target", entry.target());
        });
        out.number("Total", listed.isDirectory() ? page.total() : 1);
        out.textOrOmit("Next", page.next());
    }

    private static String type(VolumeEntry entry) {
        return entry.type().name().toLowerCase(Locale.ROOT);
    }

    /** The root directory is named after its volume. */
    static String downloadName(Call call, VolumeEntry entry) {
        return entry.isDirectory() && path(call).isEmpty() ? call.path("name") : entry.name();
    }

    /** Responds with an attachment, which no browser renders. */
    static Reply download(Call call, VolumeEntry entry, Reply.StreamBody body) {
        if (entry.type() == VolumeEntry.Type.SYMLINK) {
            throw new ApiException(
                    400,
                    "/" + path(call) + " is a symbolic link" + (entry.target().isEmpty() ? "" : " to " + entry.target())
                            + "; download its target or its directory");
        } else if (entry.type() == VolumeEntry.Type.SPECIAL) {
            throw new ApiException(
                    400, "/" + path(call) + " is a device, socket or FIFO, which has no content to download");
        }
        String name = URLEncoder.encode(
                        downloadName(call, entry) + (entry.isDirectory() ? ".tar" : ""), StandardCharsets.UTF_8)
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
