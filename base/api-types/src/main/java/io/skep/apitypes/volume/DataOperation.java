package io.skep.apitypes.volume;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An operation on data that runs or waits.
 *
 * @param id identifies it while it is listed
 * @param kind what it does
 * @param description the same in words, such as "the backup of volume shop_data"
 * @param data the names of its volumes, and its host paths
 * @param automatic whether a schedule, a commit or a new image has started it
 * @param waiting whether it has yet to begin
 * @param waitsFor the operation that it waits for; absent if it waits for something else, such as a node
 */
public record DataOperation(
        String id,
        Kind kind,
        String description,
        List<String> data,
        boolean automatic,
        boolean waiting,
        @Nullable Blocker waitsFor) {
    /**
     * An operation that another waits for.
     *
     * @param id its ID
     * @param description what it does, in words
     */
    public record Blocker(String id, String description) {}

    /** What an operation does. */
    public enum Kind {
        /** A move to another node. */
        MOVE,
        /** A rename. */
        RENAME,
        /** A backup. */
        BACKUP,
        /** A restore of a whole volume. */
        RESTORE,
        /** A restore of one file or directory. */
        FILE_RESTORE,
        /** An import. */
        IMPORT,
        /** An export. */
        EXPORT,
        /** A conversion to or from a replicated volume. */
        CONVERSION,
        /** A safe update, or a rollback with data. */
        SAFE_UPDATE,
        /** A command of {@code skep run}. */
        RUN,
        /** A removal. */
        REMOVAL,
        /** A deployment that copies no data. */
        DEPLOYMENT,
        /** A value of a newer release. */
        UNKNOWN
    }
}
