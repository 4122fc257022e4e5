package io.skep.engine.copy;

import io.skep.engine.record.RoundCheckpoint;
import io.skep.engine.record.TreeBlock;
import io.skep.engine.record.TreeEntry;
import java.io.IOException;

/**
 * Reconstructs the manifest of what a standby has after the checkpoint of an interrupted round: the new entries up to
 * it, and the previous ones after it. Neither side reads a file for that.
 */
final class InterruptedRound {
    private InterruptedRound() {}

    /** Makes a tree continue from a checkpoint; returns false if its manifests are missing. */
    static boolean resume(TrackedTree tree, RoundCheckpoint checkpoint) throws IOException {
        try (TreeManifest previous = tree.store().open(checkpoint.getPrevious());
                TreeManifest written = tree.store().open(checkpoint.getWritten())) {
            if (previous == null || written == null) {
                return false;
            }
            try (TreeManifest joined = tree.store().create()) {
                long size = addWritten(written.read(), TreePaths.decode(checkpoint.getPath()), joined);
                addPrevious(previous.read(), checkpoint, size, joined);
                var _ = joined.finish();
                tree.advance(joined);
            }
            return true;
        }
    }

    /** Returns the size of the last file. */
    private static long addWritten(TreeManifest.Cursor cursor, String last, TreeManifest joined) throws IOException {
        long size = 0;
        for (String path = cursor.path(); path != null; path = cursor.path()) {
            TreeStamps.Stamp stamp = cursor.stamp();
            TreeEntry entry = cursor.takeEntry();
            size = entry.getMetadata().getSize();
            if (path.equals(last) || TreePaths.isBelow(last, path)) {
                // It is unfinished. With a size that nothing has, the next round completes it.
                joined.addStamped(
                        entry.toBuilder()
                                .setMetadata(entry.getMetadata().toBuilder().setSize(-1))
                                .build(),
                        stamp.unstable());
            } else {
                joined.addStamped(entry, stamp);
            }
            addBlocks(cursor, joined);
        }
        return size;
    }

    private static void addPrevious(
            TreeManifest.Cursor cursor, RoundCheckpoint checkpoint, long size, TreeManifest joined) throws IOException {
        String last = TreePaths.decode(checkpoint.getPath());
        for (String path = cursor.path(); path != null; path = cursor.path()) {
            TreeStamps.Stamp stamp = cursor.stamp();
            TreeEntry entry = cursor.takeEntry();
            if (path.equals(last) && checkpoint.getPatched()) {
                addLaterBlocks(cursor, checkpoint.getBlock(), size, joined);
            } else if (TreePaths.compare(path, last) > 0 && !TreePaths.isBelow(path, last)) {
                joined.addStamped(entry, stamp);
                addBlocks(cursor, joined);
            }
        }
    }

    private static void addLaterBlocks(TreeManifest.Cursor cursor, long after, long size, TreeManifest joined)
            throws IOException {
        long last = (size - 1) / TreeScanner.BLOCK_BYTES;
        for (TreeBlock block = cursor.block(); block != null && block.getIndex() <= last; block = cursor.block()) {
            if (block.getIndex() > after) {
                // The new size may have cut the last block.
                joined.add(
                        block.getIndex() == last
                                ? block.toBuilder().clearContent().build()
                                : block);
            }
            cursor.advance();
        }
    }

    private static void addBlocks(TreeManifest.Cursor cursor, TreeManifest joined) throws IOException {
        for (TreeBlock block = cursor.block(); block != null; block = cursor.block()) {
            joined.add(block);
            cursor.advance();
        }
    }
}
