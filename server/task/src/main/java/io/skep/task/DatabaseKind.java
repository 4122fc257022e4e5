package io.skep.task;

import io.skep.common.MountLabels;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The databases whose data directory does not keep a second server out. PostgreSQL's lock file holds a process ID,
 * which means nothing in another container, and Redis has no lock.
 */
enum DatabaseKind {
    POSTGRESQL("PostgreSQL"),
    REDIS("Redis");

    /** Images keep the data up to two directories below the mount, as in {@code 18/docker}. */
    private static final int POSTGRESQL_DEPTH = 2;

    /** Bounds the search of a volume with many files. A data directory has few siblings. */
    private static final int ENTRIES_PER_DIRECTORY_MAX = 32;

    private static final Set<String> REDIS_SERVERS = Set.of("redis-server", "valkey-server", "keydb-server");
    private static final List<String> REDIS_FILES = List.of("dump.rdb", "appendonly.aof", "appendonlydir");

    private final String displayName;

    DatabaseKind(String displayName) {
        this.displayName = displayName;
    }

    String displayName() {
        return displayName;
    }

    /**
     * Where a server keeps its data.
     *
     * @param path relative to the mount
     */
    record DataDirectory(DatabaseKind kind, String path) {}

    /** Returns the data directory that a container's configuration puts in a mount, which may be empty yet, or null. */
    static @Nullable DataDirectory configuredIn(ContainerRecord container, MountPoint mount) {
        Config config = container.getConfig();
        for (String variable : config.getEnvList()) {
            if (variable.startsWith("PGDATA=")) {
                return POSTGRESQL.at(variable.substring("PGDATA=".length()), container, mount);
            }
        }
        List<String> words = Stream.concat(config.getEntrypointList().stream(), config.getCmdList().stream())
                .flatMap(argument -> Stream.of(argument.split("\\s+", -1)))
                .toList();
        if (words.stream().noneMatch(word -> REDIS_SERVERS.contains(word.substring(word.lastIndexOf('/') + 1)))) {
            return null;
        }
        int option = words.lastIndexOf("--dir");
        String directory = option >= 0 && option + 1 < words.size() ? words.get(option + 1) : config.getWorkingDir();
        return REDIS.at(directory, container, mount);
    }

    private @Nullable DataDirectory at(String path, ContainerRecord container, MountPoint mount) {
        String directory = asPrefix(path);
        return container.getMountsList().stream()
                .filter(each -> directory.startsWith(asPrefix(each.getDestination())))
                .max(Comparator.comparingInt(each -> each.getDestination().length()))
                .filter(mount::equals)
                .map(_ -> new DataDirectory(
                        this,
                        directory.substring(asPrefix(mount.getDestination()).length())))
                .orElse(null);
    }

    private static String asPrefix(String path) {
        return MountLabels.normalized(path) + "/";
    }

    /**
     * Returns the database whose files are in a directory, or null.
     *
     * @param nested whether to look in subdirectories too
     */
    static @Nullable DatabaseKind storedIn(Path directory, boolean nested) {
        if (hasPostgresql(directory, nested ? POSTGRESQL_DEPTH : 0)) {
            return POSTGRESQL;
        }
        return hasRedis(directory) || (nested && hasRedis(directory.resolve("data"))) ? REDIS : null;
    }

    private static boolean hasRedis(Path directory) {
        return REDIS_FILES.stream().anyMatch(name -> Files.exists(directory.resolve(name), LinkOption.NOFOLLOW_LINKS));
    }

    private static boolean hasPostgresql(Path directory, int depth) {
        if (Files.exists(directory.resolve("PG_VERSION"), LinkOption.NOFOLLOW_LINKS)) {
            return true;
        }
        if (depth == 0) {
            return false;
        }
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
            int left = ENTRIES_PER_DIRECTORY_MAX;
            for (Path entry : entries) {
                if (Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS) && hasPostgresql(entry, depth - 1)) {
                    return true;
                } else if (--left == 0) {
                    break;
                }
            }
            return false;
        } catch (IOException | DirectoryIteratorException _) {
            // The running writer has removed it.
            return false;
        }
    }
}
