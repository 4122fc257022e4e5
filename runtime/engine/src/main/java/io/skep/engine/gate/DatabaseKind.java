package io.skep.engine.gate;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The databases whose data directory does not keep a second server out. PostgreSQL's lock file holds a process ID,
 * which means nothing in another container, and Redis has no lock.
 */
public enum DatabaseKind {
    POSTGRESQL("PostgreSQL"),
    REDIS("Redis");

    /** Images keep the data up to two directories below the mount, as in {@code 18/docker}. */
    private static final int POSTGRESQL_DEPTH = 2;

    /** Bounds the search of a volume with many files. A data directory has few siblings. */
    private static final int ENTRIES_PER_DIRECTORY_MAX = 32;

    private static final List<String> REDIS_FILES = List.of("dump.rdb", "appendonly.aof", "appendonlydir");

    private final String displayName;

    DatabaseKind(String displayName) {
        this.displayName = displayName;
    }

    /** Completes a sentence about a directory with this database. */
    String hazard() {
        return "holds a " + displayName + " database, which a second server would corrupt";
    }

    /** Returns the database whose server has this file name, or null. */
    static @Nullable DatabaseKind servedBy(String program) {
        return switch (program) {
            case "postgres", "postmaster" -> POSTGRESQL;
            case "redis-server", "valkey-server", "keydb-server" -> REDIS;
            default -> null;
        };
    }

    /**
     * Returns the database whose files are in a directory, or null.
     *
     * @param nested whether to look in subdirectories too
     */
    public static @Nullable DatabaseKind storedIn(Path directory, boolean nested) {
        return Stream.of(values())
                .filter(kind -> kind.find(directory, nested) != null)
                .findFirst()
                .orElse(null);
    }

    /** Returns a data directory of this database at or below a directory, or null. */
    @Nullable
    Path find(Path directory, boolean nested) {
        return switch (this) {
            case POSTGRESQL -> findPostgresql(directory, nested ? POSTGRESQL_DEPTH : 0);
            case REDIS ->
                (nested ? Stream.of(directory, directory.resolve("data")) : Stream.of(directory))
                        .filter(DatabaseKind::hasRedis)
                        .findFirst()
                        .orElse(null);
        };
    }

    private static boolean hasRedis(Path directory) {
        return REDIS_FILES.stream().anyMatch(name -> Files.exists(directory.resolve(name), LinkOption.NOFOLLOW_LINKS));
    }

    private static @Nullable Path findPostgresql(Path directory, int depth) {
        if (Files.exists(directory.resolve("PG_VERSION"), LinkOption.NOFOLLOW_LINKS)) {
            return directory;
        }
        // Opening a FIFO would block.
        if (depth == 0 || !Files.isDirectory(directory)) {
            return null;
        }
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
            int left = ENTRIES_PER_DIRECTORY_MAX;
            for (Path entry : entries) {
                Path found =
                        Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS) ? findPostgresql(entry, depth - 1) : null;
                if (found != null || --left == 0) {
                    return found;
                }
            }
            return null;
        } catch (IOException | DirectoryIteratorException _) {
            // The running writer has removed it.
            return null;
        }
    }
}
