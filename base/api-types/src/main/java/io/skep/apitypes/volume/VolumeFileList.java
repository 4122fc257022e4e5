package io.skep.apitypes.volume;

import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One page of a directory listing.
 *
 * @param snapshot for a backup, the short ID of its snapshot
 * @param time when the backup was made
 * @param tag the snapshot's tag
 * @param generation the generation of the snapshot's data, if known
 * @param type the type of the path
 * @param entries sorted by name; for anything but a directory, the path itself
 * @param total the number of entries on all pages
 * @param next if there are more entries, pass it as {@code after}
 */
public record VolumeFileList(
        @OmitEmpty String snapshot,
        @Nullable Instant time,
        @OmitEmpty String tag,
        @OmitEmpty String generation,
        Type type,
        List<Entry> entries,
        long total,
        @OmitEmpty String next) {
    /**
     * The page to list.
     *
     * @param path starts at the volume's root
     * @param at selects a backup, as {@code latest} or a time in RFC 3339 format; by default, the live volume
     * @param cluster the ID of another cluster whose backup to read; only for administrators
     * @param after the {@code Next} of the previous page
     * @param match keeps the names that contain this text
     * @param limit the number of entries: 1,000 by default, and at most 10,000
     */
    public record Query(String path, String at, String cluster, String after, String match, String limit) {
        public VolumeFileQuery file() {
            return new VolumeFileQuery(path, at, cluster);
        }
    }

    /** The type of a file. */
    public enum Type {
        /** A regular file. */
        FILE,
        /** A directory. */
        DIRECTORY,
        /** A symbolic link. */
        SYMLINK,
        /** A device, socket or FIFO. */
        SPECIAL,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * A file of any type.
     *
     * @param name its name in the directory
     * @param type its type
     * @param size in bytes
     * @param mode its permissions, as four octal digits
     * @param uid its owner
     * @param gid its group
     * @param modifiedAt its modification time in RFC 3339 format
     * @param target of a symbolic link in a live volume
     */
    public record Entry(
            String name,
            Type type,
            long size,
            String mode,
            @JsonName("UID") long uid,
            @JsonName("GID") long gid,
            String modifiedAt,
            @OmitEmpty String target) {}
}
