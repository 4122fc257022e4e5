package io.skep.engine.copy;

import io.skep.engine.record.StoredManifest;
import java.io.IOException;

/** Recognizes a tree that was emptied, although hidden files have stayed or its app has created a few new ones. */
final class EmptiedTrees {
    private static final int FILES_MIN = 20;
    private static final int SHRINK_FACTOR = 10;

    /** A larger tree is not counted while it keeps about its size. */
    private static final int ALWAYS_COUNTED_ENTRIES = 5000;

    private EmptiedTrees() {}

    static boolean isEmptied(TreeManifestStore store, StoredManifest earlier, TreeManifest now) throws IOException {
        StoredManifest.Stamps was = earlier.getStamps();
        TreeSize size = now.stamps().size();
        if (earlier.getDigest().equals(now.digest())
                || (size.files() > Math.max(ALWAYS_COUNTED_ENTRIES, was.getCount() / 10 * 9)
                        && size.bytes() > was.getDiskBytes() / 2)) {
            return false;
        }
        try (TreeManifest opened = store.open(earlier)) {
            TreeSize after = content(now);
            TreeSize before = opened == null ? after : content(opened);
            return (after.files() == 0 && before.files() > 0)
                    || (before.files() >= FILES_MIN
                            && after.files() * SHRINK_FACTOR < before.files()
                            && after.bytes() * SHRINK_FACTOR < before.bytes());
        }
    }

    /** Counts the regular files that are neither empty nor hidden. */
    private static TreeSize content(TreeManifest manifest) throws IOException {
        TreeSize sum = new TreeSize(0, 0);
        TreeManifest.Cursor cursor = manifest.read();
        for (String path = cursor.path(); path != null; path = cursor.path()) {
            long bytes = cursor.takeEntry().getMetadata().getSize();
            if (isContent(path, bytes)) {
                sum = sum.plus(new TreeSize(bytes, 1));
            }
        }
        return sum;
    }

    static boolean hasContent(TreeManifest manifest) throws IOException {
        TreeManifest.Cursor cursor = manifest.read();
        for (String path = cursor.path(); path != null; path = cursor.path()) {
            if (isContent(path, cursor.takeEntry().getMetadata().getSize())) {
                return true;
            }
        }
        return false;
    }

    private static boolean isContent(String path, long bytes) {
        return bytes > 0 && !path.startsWith(".", path.lastIndexOf('/') + 1);
    }
}
