package io.skep.engine.copy;

import io.skep.common.volume.OldData;
import io.skep.engine.file.HostMounts;
import io.skep.linux.FileStatus;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds the directories that Skep keeps among an app's files: a mount point cannot be renamed, so its old data and its
 * staged copies lie inside it. No backup, move or copy includes them. Besides its name and place, each is known by
 * belonging to root with the mode 0700, where its file system can store that.
 */
public final class OwnDirectories {
    private static final Set<String> WITHOUT_OWNERS = Set.of("exfat", "fuseblk", "ntfs3", "vfat");

    private OwnDirectories() {}

    /** Returns whether such a directory could have this name. */
    public static boolean hasName(String name) {
        return name.startsWith(".skep-") || (name.startsWith(".") && OldData.isOf("", name));
    }

    /** Returns whether a directory is a mount point, and has one of them under a name. */
    public static boolean isIn(Path directory, String name) {
        try {
            return hasName(name)
                    && isMountPoint(directory.toRealPath())
                    && (isPrivate(directory.resolve(name))
                            || WITHOUT_OWNERS.contains(HostMounts.containing(directory.toRealPath())
                                    .type()));
        } catch (IOException | InvalidPathException _) {
            return false;
        }
    }

    /** Returns all of them below a path, and the old data and the copies from before updates of the paths inside it. */
    public static List<Path> below(Path root) throws IOException {
        List<Path> found = new ArrayList<>();
        Files.walkFileTree(root, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes)
                    throws IOException {
                TreeWalker.checkInterrupted();
                String name = String.valueOf(directory.getFileName());
                if (!directory.equals(root)
                        && (name.startsWith(OldData.UPDATE_COPIES)
                                ? isPrivate(directory)
                                : isIn(directory.resolveSibling("."), name) || isBesideOriginal(directory, name))) {
                    found.add(directory);
                    return FileVisitResult.SKIP_SUBTREE;
                }
                return FileVisitResult.CONTINUE;
            }

            // Files may vanish, and the copy reports those that cannot be read.
            @Override
            public FileVisitResult visitFileFailed(Path file, IOException e) {
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException e) {
                return FileVisitResult.CONTINUE;
            }
        });
        return found;
    }

    /**
     * Returns whether a real path is a directory that cannot be swapped with a sibling: a mount point or a subvolume.
     */
    public static boolean isMountPoint(Path real) throws IOException {
        return Files.isDirectory(real)
                && (HostMounts.isMounted(real)
                        || !Files.getAttribute(real, "unix:dev")
                                .equals(Files.getAttribute(real.resolveSibling("."), "unix:dev")));
    }

    private static boolean isBesideOriginal(Path directory, String name) {
        return OldData.isName(name)
                && !OldData.isOf("", name)
                && Files.exists(directory.resolveSibling(OldData.originalName(name)));
    }

    private static boolean isPrivate(Path entry) {
        try {
            FileStatus status = FileStatus.of(entry.toString(), false);
            // It may have inherited the setgid bit.
            return status.isDirectory() && status.uid() == 0 && (status.mode() & 0777) == 0700;
        } catch (IOException _) {
            return false;
        }
    }
}
