package io.skep.compose.spec;

import io.skep.compose.file.ComposeNode;
import java.util.Set;

/**
 * A file or directory of the project that goes to the nodes. Until it has been read, its mounts have the {@link #key}
 * in place of a digest.
 *
 * @param path as in the Compose file, relative to the project directory
 * @param location the absolute path on this computer
 * @param volume the volume's name; that of a read-only one still lacks the digest
 * @param mountPoints the paths inside it that have volumes of their own, and so are shipped empty
 * @param overwrite the paths inside it to write over the volume's files; the empty one stands for all
 */
public record Shipment(
        Kind kind,
        String path,
        String location,
        String volume,
        ComposeNode origin,
        Set<String> mountPoints,
        Set<String> overwrite) {
    public enum Kind {
        READ_ONLY,
        /** Each task gets a writable copy, which is removed with it. */
        PER_TASK,
        /** A pinned volume that the application writes to. */
        WRITABLE
    }

    public String key() {
        return kind + " " + path;
    }
}
