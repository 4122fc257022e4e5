package io.skep.backup.content;

import io.skep.backup.restic.Restic;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.common.volume.OldData;
import io.skep.linux.FileStatus;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Measures the files of a volume or a snapshot. No label names a dump's file, and the app writes at the same time. So a
 * dump is a file that changed while the command ran, and that is named like a dump, is named in the command, or is the
 * only one.
 */
public final class ContentCounter implements Restic.FileConsumer {

    /** Healthy apps truncate and delete these all the time. */
    private static final Pattern TRANSIENT = Pattern.compile(
            "(^|/)(pg_wal|pg_xlog|pg_stat_tmp|#innodb_\\w+|wal|journal|logs?|\\.?cache|te?mp|transcodes|sessions)/"
                    + "|(-wal|-shm|-journal|\\.(aof|tmp|pid|lock|err)|\\.log([.-][0-9][^/]*)?|(binlog|-bin)\\.[0-9]+|ibtmp1)$",
            Pattern.CASE_INSENSITIVE);

    private static final Pattern DUMP_NAME = Pattern.compile(
            "(dump|(dump|backup)[^/]*\\.(db|sqlite3?|json)|\\.(sql|dmp|bak|archive|rdb|tar|tgz|gz|bz2|xz|zst|zip))$",
            Pattern.CASE_INSENSITIVE);
    private static final Pattern COMPRESSED = Pattern.compile("\\.(tgz|gz|bz2|xz|zst|zip)$");

    /** What xz makes of no input; the other formats need less. */
    private static final int EMPTY_XZ_BYTES = 32;

    private static final int EMPTY_COMPRESSED_BYTES = 22;
    private static final int CANDIDATES_MAX = 1000;
    private static final int PATH_CHARS_MAX = 200;

    private final @Nullable DumpRun run;
    private final Set<String> known;
    private final Map<String, Long> dumps = new TreeMap<>();
    private Map<String, Long> lastWritten = Map.of();
    private long written;
    private long files;
    private long bytes;

    /**
     * Starts a count.
     *
     * @param run null if no dump command ran
     * @param known the dumps of an earlier snapshot
     */
    public ContentCounter(@Nullable DumpRun run, Set<String> known) {
        this.run = run;
        this.known = known;
    }

    /** Whether a dump command has written a dump, and all of them are empty. */
    public static boolean wroteEmptyDump(Path data, DumpRun run) throws IOException, InterruptedException {
        return hasEmptyDump(new ContentCounter(run, Set.of()).walk(data));
    }

    /** Other names may be those of marker files. */
    static boolean hasEmptyDump(SnapshotFacts.Size size) {
        List<Map.Entry<String, Long>> named = size.dumps().entrySet().stream()
                .filter(dump -> DUMP_NAME.matcher(dump.getKey()).find())
                .toList();
        return !named.isEmpty() && named.stream().allMatch(dump -> isEmpty(dump.getKey(), dump.getValue()));
    }

    static boolean isEmpty(String dump, long size) {
        return size
                <= (dump.endsWith(".xz")
                        ? EMPTY_XZ_BYTES
                        : COMPRESSED.matcher(dump).find() ? EMPTY_COMPRESSED_BYTES : 0);
    }

    @Override
    public void accept(String path, long size, Instant modified) {
        // Old data must not hide that the app's own has vanished.
        if (path.contains("-")
                && Stream.of(path.split("/", -1)).anyMatch(name -> name.startsWith(".skep-") || OldData.isName(name))) {
            return;
        }
        files++;
        if (TRANSIENT.matcher(path).find()) {
            return;
        }
        bytes += size;
        if (run == null || !run.includes(modified) || path.isEmpty() || path.length() > PATH_CHARS_MAX) {
            return;
        }
        boolean named = DUMP_NAME.matcher(path).find();
        // The name of a dump may contain its date.
        String key = SnapshotFacts.sanitize(named ? path.replaceAll("[0-9]+", "#") : path);
        written++;
        lastWritten = Map.of(key, size);
        if (known.contains(key)
                || (dumps.size() < CANDIDATES_MAX && (named || run.commands().contains("/" + path)))) {
            dumps.merge(key, size, Math::max);
        }
    }

    public SnapshotFacts.Size size() {
        return new SnapshotFacts.Size(files, bytes, dumps.isEmpty() && written == 1 ? lastWritten : dumps);
    }

    /** Counts the entries of a walk. */
    public boolean visit(String path, FileStatus status) {
        if (status.isRegularFile()) {
            accept(path, status.sizeBytes(), status.modified());
        }
        return true;
    }

    /** Counts a directory or a single file. */
    public SnapshotFacts.Size walk(Path data) throws IOException, InterruptedException {
        Files.walkFileTree(data, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                if (attributes.isRegularFile()) {
                    accept(
                            data.relativize(file).toString(),
                            attributes.size(),
                            attributes.lastModifiedTime().toInstant());
                }
                return Thread.currentThread().isInterrupted() ? FileVisitResult.TERMINATE : FileVisitResult.CONTINUE;
            }

            // Files may vanish, and restic reports those that cannot be read.
            @Override
            public FileVisitResult visitFileFailed(Path file, IOException e) {
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException e) {
                return FileVisitResult.CONTINUE;
            }
        });
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        return size();
    }
}
