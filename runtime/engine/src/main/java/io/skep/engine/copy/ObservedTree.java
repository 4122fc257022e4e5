package io.skep.engine.copy;

import com.google.common.hash.Hashing;
import com.google.common.primitives.ImmutableLongArray;
import io.skep.linux.DiskSync;
import io.skep.linux.FileStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoField;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.BiPredicate;

/**
 * The version of each entry of a tree at one time. It tells later which files are still the same, and so were read
 * correctly in between. It takes eight bytes of memory for each entry, and needs a platform thread.
 */
public final class ObservedTree {
    /** The kernel's clock for file times advances in steps of up to 10 ms. */
    private static final Duration CLOCK_STEP = Duration.ofMillis(20);

    private final List<String> skipped = new ArrayList<>();
    private final PartialTree tree;
    private final boolean exactTimes;
    /** Of the entries whose next change will show, sorted. */
    private final long[] versions;

    private long fingerprint;
    private long entries;
    private long bytes;
    private boolean linked;

    /**
     * Reads the metadata of a tree.
     *
     * @param skips selects further holes
     * @param visitor receives the other entries
     */
    public ObservedTree(PartialTree wanted, BiPredicate<String, FileStatus> skips, PartialTree.Visitor visitor)
            throws IOException {
        exactTimes =
                ChangeFinder.hasExactTimes(Files.getFileStore(wanted.root()).type());
        Instant settled = Instant.now().minus(exactTimes ? CLOCK_STEP : LiveStability.RECENT);
        // A write through a memory mapping changes the times only if its page was clean.
        sync(wanted.root());
        ImmutableLongArray.Builder stable = ImmutableLongArray.builder();
        wanted.walk((path, status) -> {
            if (!path.isEmpty() && skips.test(path, status)) {
                skipped.add(path);
                return false;
            }
            long version = version(path, status);
            if (Instant.ofEpochSecond(0, status.changedNanos()).isBefore(settled)) {
                stable.add(version);
            }
            fingerprint += version;
            entries++;
            bytes += TreeSize.share(status);
            linked |= status.isRegularFile() && status.links() > 1;
            return visitor.visit(path, status);
        });
        tree = wanted.without(skipped);
        versions = stable.build().toArray();
        Arrays.sort(versions);
    }

    private static void sync(Path root) throws IOException {
        DiskSync.fileSystem(Files.isDirectory(root) ? root : Objects.requireNonNull(root.getParent()));
    }

    private static long version(String path, FileStatus status) {
        return Hashing.murmur3_128()
                .newHasher()
                .putUnencodedChars(path)
                .putLong(status.inode())
                .putLong(status.changedNanos())
                .putLong(status.sizeBytes())
                .putLong(status.modified().getEpochSecond())
                .putInt(status.modified().get(ChronoField.NANO_OF_SECOND))
                .hash()
                .asLong();
    }

    /** Returns the tree with all its holes. */
    public PartialTree tree() {
        return tree;
    }

    public TreeSize size() {
        return new TreeSize(bytes, entries);
    }

    public boolean hasHardLinks() {
        return linked;
    }

    /** Returns a number that changes with any entry. */
    public long fingerprint() {
        return fingerprint;
    }

    /** Returns false if an entry had just been written, so that its next change may not show. */
    public boolean isSettled() {
        return versions.length == entries;
    }

    boolean isSame(String path, FileStatus status) {
        return Arrays.binarySearch(versions, version(path, status)) >= 0;
    }

    /** File systems such as ZFS and NFS may change the times only when they write the data. */
    void updateTimes() throws IOException {
        if (!exactTimes) {
            sync(tree.root());
        }
    }

    /** Returns true only if nothing has changed between the observation and the start of this call. */
    public boolean isUnchanged() throws IOException {
        if (!isSettled()) {
            return false;
        }
        updateTimes();
        long[] same = {0};
        boolean[] changed = {false};
        tree.walk((path, status) -> {
            changed[0] |= !isSame(path, status);
            same[0]++;
            return !changed[0];
        });
        return !changed[0] && same[0] == entries;
    }
}
