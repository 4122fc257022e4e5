package io.skep.containerd;

import io.skep.linux.AtomicFiles;
import io.skep.linux.FileNames;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** Summarizes and repairs the files of a snapshot. Symbolic links are never followed. */
final class SnapshotRepair {
    private static final int TYPE_BITS = 0170000;
    private static final int DIRECTORY = 0040000;
    private static final int REGULAR = 0100000;
    private static final int LINK = 0120000;

    private SnapshotRepair() {}

    /** Returns the number of entries and the total size of the files: what a power cut changes, and cheap to read. */
    static String summary(Path directory) throws IOException {
        long[] entriesAndBytes = {0, 0};
        Files.walkFileTree(directory, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult preVisitDirectory(Path each, BasicFileAttributes attributes) {
                return visitFile(each, attributes);
            }

            @Override
            public FileVisitResult visitFile(Path each, BasicFileAttributes attributes) {
                entriesAndBytes[0]++;
                entriesAndBytes[1] += attributes.isRegularFile() ? attributes.size() : 0;
                return FileVisitResult.CONTINUE;
            }
        });
        return entriesAndBytes[0] + "/" + entriesAndBytes[1];
    }

    /**
     * Moves what is missing or different in a tree over from a good copy on the same file system. The rest stays in
     * place, because running containers may have it mounted.
     *
     * @return the number of entries that were repaired
     */
    static int repair(Path damaged, Path good) throws IOException {
        FileStatus expected = status(good);
        if (!Files.exists(damaged, LinkOption.NOFOLLOW_LINKS)) {
            Files.createDirectories(Objects.requireNonNull(damaged.getParent()));
            Files.move(good, damaged, StandardCopyOption.ATOMIC_MOVE);
            return 1;
        }
        FileStatus actual = status(damaged);
        if (type(expected) == DIRECTORY && type(actual) == DIRECTORY) {
            return repairDirectory(damaged, good, actual, expected);
        }
        if (hasSameAccess(actual, expected) && hasSameContent(damaged, good, type(expected))) {
            return 0;
        }
        if (type(expected) == DIRECTORY || type(actual) == DIRECTORY) {
            AtomicFiles.deleteTree(damaged);
        }
        Files.move(good, damaged, StandardCopyOption.ATOMIC_MOVE);
        return 1;
    }

    private static int repairDirectory(Path damaged, Path good, FileStatus actual, FileStatus expected)
            throws IOException {
        List<Path> entries;
        try (Stream<Path> each = Files.list(good)) {
            entries = each.toList();
        }
        int repaired = 0;
        for (Path entry : entries) {
            repaired += repair(damaged.resolve(entry.getFileName()), entry);
        }
        if (!hasSameAccess(actual, expected)) {
            LinuxFiles.setOwner(damaged, expected.uid(), expected.gid());
            Files.setAttribute(damaged, "unix:mode", expected.mode() & ~TYPE_BITS);
            repaired++;
        }
        if (repaired > 0) {
            LinuxFiles.setModified(damaged, expected.modified());
        }
        return repaired;
    }

    private static FileStatus status(Path path) throws IOException {
        return FileStatus.of(FileNames.decode(path), false);
    }

    private static int type(FileStatus status) {
        return status.mode() & TYPE_BITS;
    }

    private static boolean hasSameAccess(FileStatus one, FileStatus other) {
        return one.mode() == other.mode() && one.uid() == other.uid() && one.gid() == other.gid();
    }

    private static boolean hasSameContent(Path one, Path other, int type) throws IOException {
        return switch (type) {
            case REGULAR -> Files.mismatch(one, other) < 0;
            case LINK -> Files.readSymbolicLink(one).equals(Files.readSymbolicLink(other));
            default -> true;
        };
    }
}
