package io.skep.engine.copy;

import io.skep.linux.FileStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.SortedMap;

/**
 * An amount of data in a tree.
 *
 * @param bytes disk space, without holes, and with each inode counted once
 * @param files entries of all types
 */
public record TreeSize(long bytes, long files) {
    public static TreeSize of(SortedMap<String, Path> roots) throws IOException {
        return upTo(roots, Long.MAX_VALUE);
    }

    /** Like {@link #of}, but enters no further directory once it has counted more than a number of files. */
    public static TreeSize upTo(SortedMap<String, Path> roots, long filesMax) throws IOException {
        Counter counter = new Counter(filesMax);
        TreeWalker.visitRoots(roots, counter);
        return new TreeSize(counter.bytes, counter.files);
    }

    public TreeSize plus(TreeSize other) {
        return new TreeSize(bytes + other.bytes, files + other.files);
    }

    /** Returns the share of an inode's disk space that falls to one of its names. */
    static long share(FileStatus status) {
        return status.allocatedBytes() / (status.isDirectory() ? 1 : Math.max(1, status.links()));
    }

    private static final class Counter implements TreeWalker.Visitor {
        private final long filesMax;
        private long bytes;
        private long files;

        Counter(long filesMax) {
            this.filesMax = filesMax;
        }

        @Override
        public void visit(TreeWalker.Location location, FileStatus status) throws IOException {
            bytes += share(status);
            files++;
            if (status.isDirectory() && files <= filesMax) {
                TreeWalker.visitChildren(location, this);
            }
        }
    }
}
