package io.skep.engine.copy;

import io.skep.linux.FileStatus;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Proves that nothing has written to a tree for a while, so that whatever was read from it meanwhile is consistent. It
 * needs a platform thread.
 */
public final class IdleTree implements Closeable {
    private final SortedMap<String, Path> roots;
    private final TreeStamps stamps;
    private final Instant quietSince;
    private boolean idle = true;

    private IdleTree(Path root, Path scratch, Instant synced) throws IOException {
        this.roots = new TreeMap<>(Map.of("data", root.resolve(".")));
        this.stamps = new TreeStamps(scratch);
        this.quietSince = synced.minus(LiveStability.RECENT);
    }

    /**
     * Starts to observe a tree. Returns null if it has just been written to, or if its file system may hide writes.
     *
     * @param synced when a completed sync of its file system began; after that, a write through a memory mapping
     *     changes the ctime
     */
    public static @Nullable IdleTree observe(Path root, Path scratch, Instant synced) throws IOException {
        if (!ChangeFinder.supports(List.of(root))) {
            return null;
        }
        IdleTree tree = new IdleTree(root, scratch, synced);
        boolean idle = false;
        try {
            TreeWalker.visitRoots(tree.roots, tree::visit);
            tree.stamps.flush();
            idle = tree.idle;
            return idle ? tree : null;
        } finally {
            if (!idle) {
                tree.close();
            }
        }
    }

    private void visit(TreeWalker.Location location, FileStatus status) throws IOException {
        idle &= Instant.ofEpochSecond(0, status.changedNanos()).isBefore(quietSince);
        stamps.add(
                TreeStamps.Stamp.of(TreeScanner.newEntry(location, status, true).build(), status), 0);
        if (status.isDirectory()) {
            TreeWalker.visitChildren(location, listing -> idle ? listing.next() : null, this::visit);
        }
    }

    /** Returns the number of its entries. */
    public int files() {
        return stamps.count();
    }

    /** Returns true only if the tree did not change between the end of {@link #observe} and the start of this call. */
    public boolean isUnchanged() throws IOException {
        return new ChangeFinder(stamps, roots, ChangeFinder.Purpose.WRITES)
                .find()
                .isEmpty();
    }

    @Override
    public void close() throws IOException {
        stamps.close();
    }
}
