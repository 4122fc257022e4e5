package io.skep.linux;

import java.nio.file.Path;

/** Measures the disk space of a tree that may be changing. It updates no access times, which would be disk writes. */
public final class AllocatedSpace {
    private static final int DEPTH_MAX = 64;

    private long bytes;

    private AllocatedSpace() {}

    /** Returns the bytes of the entries that can be read. Each hard link counts for its share of the file. */
    public static long bytes(Path root) {
        AllocatedSpace space = new AllocatedSpace();
        try (OpenDirectory directory = OpenDirectory.of(root)) {
            directory.list(name -> space.add(directory, name, 0));
        } catch (LinuxException _) {
            // It was removed meanwhile.
        }
        return space.bytes;
    }

    private void add(OpenDirectory parent, String name, int depth) {
        try {
            FileStatus status = parent.find(name);
            if (status == null) {
                return;
            }
            bytes += status.allocatedBytes() / (status.isDirectory() ? 1 : Math.max(1, status.links()));
            if (status.isDirectory() && depth < DEPTH_MAX) {
                try (OpenDirectory directory = parent.openDirectory(name)) {
                    directory.list(child -> add(directory, child, depth + 1));
                }
            }
        } catch (LinuxException _) {
            // It was removed meanwhile, or is a mount point.
        }
    }
}
