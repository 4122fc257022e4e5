package io.skep.compose.ship;

import io.skep.common.files.FileTree;
import io.skep.common.text.TextDecoder;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Tells settings from data in a writable source, where git does not. Paths are those of a {@link LocalTree}.
 *
 * <p>A database's files are consistent only with each other, so replacing those that the application happens to have
 * left alone would corrupt it. They are recognized without being read.
 */
public final class UntrackedFiles {
    /** Of PostgreSQL, MySQL, MariaDB, MongoDB, LevelDB and RocksDB, Badger, Prometheus, Elasticsearch and Redis. */
    private static final Set<String> DATABASE_MARKERS = Set.of(
            "PG_VERSION",
            "ibdata1",
            "aria_log_control",
            "WiredTiger",
            "CURRENT",
            "KEYREGISTRY",
            "chunks_head",
            "node.lock",
            "appendonly.aof.manifest");

    private static final Pattern JOURNAL = Pattern.compile("(?i)(-wal|-shm|-journal|\\.wal|\\.aof)$");
    private static final Pattern DATABASE = Pattern.compile("(?i)\\.(db3?|sqlite3?|rdb|mdb|duckdb|bolt)$");
    private static final Pattern DATABASE_SETTINGS = Pattern.compile("\\.(conf|cnf)$");
    private static final Pattern TRANSIENT = Pattern.compile("(?i)(\\.(log|pid|sw[op]|DS_Store)|~)$");
    private static final Pattern SETTINGS = Pattern.compile(
            "(?i)\\.(conf|config|cfg|cnf|ini|ya?ml|toml|json|xml|env|properties|hcl|rules|php|sh|template)$");

    private static final String SQLITE_HEADER = "SQLite format 3\0";
    private static final int SQLITE_PAGE_BYTES_MIN = 512;
    private static final int HEAD_BYTES = 8 << 10;
    private static final long SETTINGS_BYTES_MAX = 1 << 20;

    private final Path location;
    private final boolean singleFile;
    private final Set<String> databaseDirectories = new HashSet<>();
    private final Set<String> skipped = new HashSet<>();

    public UntrackedFiles(Path location) {
        this.location = location;
        this.singleFile = Files.isRegularFile(location);
    }

    private Path locate(String path) {
        return singleFile ? location : location.resolve(path);
    }

    /** Returns whether a deploy reads a path. A directory must be tested before its entries. */
    public boolean isRead(String path) {
        if (parents(path).stream().anyMatch(databaseDirectories::contains)) {
            return DATABASE_SETTINGS.matcher(path).find() && Files.isReadable(locate(path));
        }
        Path file = locate(path);
        try {
            BasicFileAttributes attributes = attributes(path);
            if (attributes.isDirectory() && Files.isReadable(file) && Files.isExecutable(file)) {
                if (DATABASE_MARKERS.stream().anyMatch(marker -> Files.exists(file.resolve(marker)))) {
                    databaseDirectories.add(path);
                    skipped.add(path);
                }
                return true;
            } else if (!attributes.isDirectory() && TRANSIENT.matcher(path).find()) {
                return false;
            } else if (attributes.isSymbolicLink()
                    || attributes.isOther()
                    || (attributes.isRegularFile() && Files.isReadable(file) && !isDatabase(path, attributes.size()))) {
                return true;
            }
        } catch (IOException e) {
            // It is gone, or belongs to a container's user.
        }
        skipped.add(path);
        return false;
    }

    private boolean isDatabase(String path, long size) throws IOException {
        // A zone file of BIND is text, and may end in .db too.
        return JOURNAL.matcher(path).find()
                || (DATABASE.matcher(path).find() && head(path).contains("\0"))
                || (size > 0 && size % SQLITE_PAGE_BYTES_MIN == 0 && head(path).startsWith(SQLITE_HEADER));
    }

    /** Returns the databases and the unreadable paths that {@link #isRead} has met. */
    public List<String> skipped() {
        return skipped.stream().sorted().toList();
    }

    /** Returns those of a tree's files that belong to a database, by their names alone. */
    public static Set<String> databaseFiles(Set<String> paths) {
        Set<String> directories = new HashSet<>();
        for (String path : paths) {
            if (DATABASE_MARKERS.contains(path.substring(path.lastIndexOf('/') + 1))) {
                directories.add(parents(path).getLast());
            }
        }
        Set<String> files = new HashSet<>(paths);
        files.removeIf(path -> !JOURNAL.matcher(path).find()
                && !DATABASE.matcher(path).find()
                && parents(path).stream().noneMatch(directories::contains));
        return files;
    }

    /** Returns the directories that contain a path, starting with the root. */
    public static List<String> parents(String path) {
        List<String> parents = new ArrayList<>();
        for (int slash = 0; slash >= 0 && !path.isEmpty(); slash = path.indexOf('/', slash + 1)) {
            parents.add(path.substring(0, slash));
        }
        return parents;
    }

    public static boolean hasSettingsName(String path) {
        return SETTINGS.matcher(path).find();
    }

    /** Returns whether a file is small text, and at the top level or named like a settings file. */
    public boolean isSettings(FileTree.Entry entry) {
        return (!entry.path().contains("/") || hasSettingsName(entry.path())) && !isBinary(entry);
    }

    /** Returns whether a file is large, or not text. */
    public boolean isBinary(FileTree.Entry entry) {
        try {
            if (entry.kind() != FileTree.Kind.FILE) {
                return false;
            } else if (entry.size() > SETTINGS_BYTES_MAX) {
                return true;
            }
            return head(entry.path()).contains("\0");
        } catch (IOException e) {
            return true;
        }
    }

    public boolean isDirectory(String path) {
        return Files.isDirectory(locate(path), LinkOption.NOFOLLOW_LINKS);
    }

    /** Returns whether a path is a directory, or has the size and name of a file that {@link #isSettings}. */
    public boolean mayHaveSettings(String path) {
        try {
            BasicFileAttributes attributes = attributes(path);
            return attributes.isDirectory()
                    || (attributes.size() <= SETTINGS_BYTES_MAX && (!path.contains("/") || hasSettingsName(path)));
        } catch (IOException e) {
            return false;
        }
    }

    public boolean isModifiedAfter(String path, Instant time) {
        try {
            if (!databaseDirectories.contains(path)) {
                return attributes(path).lastModifiedTime().toInstant().isAfter(time);
            }
            // An edit of its settings changes the directory's own time too.
            try (Stream<Path> entries = Files.list(locate(path))) {
                return entries.filter(entry ->
                                !DATABASE_SETTINGS.matcher(entry.toString()).find())
                        .anyMatch(entry -> Instant.ofEpochMilli(entry.toFile().lastModified())
                                .isAfter(time));
            }
        } catch (IOException e) {
            return false;
        }
    }

    /** Like {@link #isModifiedAfter}, but also for a file that was moved or copied here with its time. */
    public boolean hasAppearedAfter(String path, Instant time) {
        try {
            boolean unix =
                    location.getFileSystem().supportedFileAttributeViews().contains("unix");
            Object changed =
                    Files.getAttribute(locate(path), unix ? "unix:ctime" : "creationTime", LinkOption.NOFOLLOW_LINKS);
            return ((FileTime) changed).toInstant().isAfter(time) || isModifiedAfter(path, time);
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns whether a path is known not to exist. A source that is or was a single file never loses it. */
    public boolean isGone(String path) {
        try {
            return !singleFile
                    && Files.notExists(locate(path), LinkOption.NOFOLLOW_LINKS)
                    && (Files.exists(location) || !location.endsWith(path));
        } catch (InvalidPathException e) {
            return false;
        }
    }

    /** Returns whether the nearest directory that exists above a path is empty, like an uninitialized submodule. */
    public boolean isBelowEmptyDirectory(String path) {
        for (String parent : parents(path).reversed()) {
            if (Files.isDirectory(locate(parent))) {
                try (Stream<Path> entries = Files.list(locate(parent))) {
                    return entries.findAny().isEmpty();
                } catch (IOException e) {
                    return true;
                }
            }
        }
        return false;
    }

    private BasicFileAttributes attributes(String path) throws IOException {
        return singleFile || path.isEmpty()
                ? Files.readAttributes(location, BasicFileAttributes.class)
                : Files.readAttributes(locate(path), BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
    }

    private String head(String path) throws IOException {
        try (InputStream in = Files.newInputStream(locate(path))) {
            return TextDecoder.searchable(in.readNBytes(HEAD_BYTES));
        }
    }
}
