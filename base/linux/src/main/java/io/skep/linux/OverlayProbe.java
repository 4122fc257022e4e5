package io.skep.linux;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Tests whether a file system can hold the writable layer of a container, by mounting an overlay on it. NFS, FAT, most
 * FUSE file systems and overlayfs itself cannot.
 */
public final class OverlayProbe {
    /** What to do if it cannot. */
    public static final String FIX = "set data-root to a directory on a file system such as ext4, XFS or Btrfs";

    private OverlayProbe() {}

    /** Describes a directory that failed the test. */
    public static String problem(Path directory) {
        return "the file system of " + directory + " cannot hold overlay mounts, so no container can start";
    }

    /**
     * Runs the test.
     *
     * @param scratch a directory that is created and deleted, with anything that an interrupted test has left
     * @throws IOException if the test was not possible, as without root or on a full disk
     */
    public static boolean works(Path scratch) throws IOException {
        Path merged = scratch.resolve("merged");
        if (Files.exists(merged)) {
            LinuxFiles.unmount(merged, LinuxFiles.MNT_DETACH);
        }
        try {
            for (String name : List.of("lower", "upper", "work", "merged")) {
                Files.createDirectories(scratch.resolve(name));
            }
            return mounts(scratch.toAbsolutePath(), merged);
        } finally {
            AtomicFiles.deleteTree(scratch);
        }
    }

    private static boolean mounts(Path scratch, Path merged) throws IOException {
        String prefix = scratch.toString().replaceAll("[\\\\,:]", "\\\\$0");
        try {
            LinuxFiles.mount(
                    "overlay",
                    merged,
                    "overlay",
                    0,
                    "lowerdir=%1$s/lower,upperdir=%1$s/upper,workdir=%1$s/work".formatted(prefix));
        } catch (LinuxException e) {
            if (e.errno() == LinuxException.EINVAL) {
                return false;
            }
            throw e;
        }
        LinuxFiles.unmount(merged, LinuxFiles.MNT_DETACH);
        return true;
    }
}
