package io.skep.operations.inventory;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import io.skep.common.volume.OldData;
import io.skep.engine.copy.PartialTree;
import io.skep.linux.FileNames;
import io.skep.linux.FileStatus;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.temporal.ChronoField;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiPredicate;

/**
 * Measures a tree whose files may hold secrets. An encrypted archive is uploaded again after any change, so large files
 * and large directories stay out of it, as its <i>bulk</i>. The innermost ones go first, which leaves the settings
 * beside them in the archive.
 */
public final class FileSurvey {
    private static final long FILE_BYTES_MAX = 1 << 20;
    private static final long DIRECTORY_BYTES_MAX = 32 << 20;
    /** A directory with more large files is a library. */
    private static final int BULK_MAX = 50;

    private static final int ENTRY_BYTES = 4096;

    /** See https://bford.info/cachedir/. */
    private static final byte[] CACHE_SIGNATURE =
            "Signature: 8a477f597d28d172789f06886806bc55".getBytes(StandardCharsets.US_ASCII);

    private final PartialTree tree;
    private final Deque<Open> open = new ArrayDeque<>();
    /** With the disk space of each. */
    private final SortedMap<String, Long> bulk = new TreeMap<>();

    private final Map<String, Long> units = new TreeMap<>();
    private long bytes;
    private String unit = "";

    /** A directory whose content is being visited. */
    private static final class Open {
        final String path;
        final long bytesBefore;
        long archivedBytes;

        Open(String path, long bytesBefore) {
            this.path = path;
            this.bytesBefore = bytesBefore;
        }
    }

    public FileSurvey(PartialTree tree) throws IOException {
        this.tree = tree;
        tree.walk(this::visit);
        leaveUpTo("");
    }

    /** Returns whether an entry is old data, or a directory in which Skep stages a restore. */
    public static boolean isSkeps(String path, FileStatus status) {
        String name = path.substring(path.lastIndexOf('/') + 1);
        return name.indexOf('-') > 0
                && (OldData.isName(name)
                        || (name.startsWith(".skep-") && status.uid() == 0 && (status.mode() & 0777) == 0700));
    }

    /** Returns what a backup skips in a tree: Skep's own directories, and caches. */
    public static BiPredicate<String, FileStatus> skips(PartialTree tree) {
        return (path, status) -> isSkeps(path, status)
                || (status.isDirectory()
                        && !path.isEmpty()
                        && isCache(tree.root().resolve(FileNames.path(path))));
    }

    /** Returns whether a directory is marked with a {@code CACHEDIR.TAG}. */
    static boolean isCache(Path directory) {
        Path tag = directory.resolve("CACHEDIR.TAG");
        if (!Files.isRegularFile(tag) || Files.isSymbolicLink(tag)) {
            return false;
        }
        try (InputStream in = Files.newInputStream(tag, LinkOption.NOFOLLOW_LINKS)) {
            return Arrays.equals(in.readNBytes(CACHE_SIGNATURE.length), CACHE_SIGNATURE);
        } catch (IOException _) {
            return false;
        }
    }

    private boolean visit(String path, FileStatus status) {
        if (skips(tree).test(path, status) || status.isSocket()) {
            return false;
        }
        leaveUpTo(path);
        if (status.isDirectory()) {
            open.push(new Open(path, bytes));
        }
        bytes += status.allocatedBytes();
        if (status.isRegularFile() && status.sizeBytes() > FILE_BYTES_MAX && canBeBulk(path)) {
            bulk.put(path, status.allocatedBytes());
        } else if (!open.isEmpty()) {
            open.getFirst().archivedBytes += Math.max(ENTRY_BYTES, status.sizeBytes());
        }
        if (!isBelow(path, unit) || unit.isEmpty()) {
            unit = path;
        }
        if (status.isDirectory() && (path.isEmpty() || hasHole(path))) {
            unit = "";
        } else {
            units.merge(unit, digest(path.substring(unit.length()).replaceFirst("^/", ""), status), Long::sum);
        }
        return true;
    }

    private void leaveUpTo(String next) {
        while (open.size() > 1 && !isBelow(next, open.getFirst().path)) {
            Open done = open.pop();
            // "0" follows "/".
            SortedMap<String, Long> inside = bulk.subMap(done.path + "/", done.path + "0");
            if ((done.archivedBytes > DIRECTORY_BYTES_MAX || inside.size() > BULK_MAX)
                    && canBeBulk(done.path)
                    && !hasHole(done.path)) {
                inside.clear();
                bulk.put(done.path, bytes - done.bytesBefore);
            } else {
                open.getFirst().archivedBytes += done.archivedBytes;
            }
        }
    }

    /** Its path has to be an argument of restic. */
    private static boolean canBeBulk(String path) {
        return !path.isEmpty() && StandardCharsets.UTF_8.newEncoder().canEncode(path);
    }

    private boolean hasHole(String directory) {
        return tree.holes().stream().anyMatch(hole -> isBelow(hole, directory));
    }

    private static boolean isBelow(String path, String directory) {
        return path.length() > directory.length()
                && path.startsWith(directory)
                && path.charAt(directory.length()) == '/';
    }

    private static long digest(String path, FileStatus status) {
        Hasher hasher = Hashing.murmur3_128()
                .newHasher()
                .putUnencodedChars(path)
                .putInt(status.mode())
                .putLong(status.uid())
                .putLong(status.gid());
        if (!status.isDirectory()) {
            hasher.putLong(status.sizeBytes())
                    .putLong(status.modified().getEpochSecond())
                    .putInt(status.modified().get(ChronoField.NANO_OF_SECOND));
        }
        return hasher.hash().asLong();
    }

    /** Returns what {@link #units} would have for a path now. */
    public static long digest(PartialTree unit) throws IOException {
        long[] sum = {0};
        unit.walk((path, status) -> {
            boolean counts = !skips(unit).test(path, status) && !status.isSocket();
            sum[0] += counts ? digest(path, status) : 0;
            return counts;
        });
        return sum[0];
    }

    /** Returns the disk space of each large part, by its relative path. */
    Map<String, Long> bulk() {
        return bulk;
    }

    /** Returns a digest for each of the outermost entries that have no hole inside, by its relative path. */
    public Map<String, Long> units() {
        return units;
    }

    long bytes() {
        return bytes;
    }
}
