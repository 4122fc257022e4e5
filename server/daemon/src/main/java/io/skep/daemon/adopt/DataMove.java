package io.skep.daemon.adopt;

import io.skep.engine.file.HostMounts;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The move of a volume's data directory, which can be repeated or reversed after a crash at any point. The data is
 * never under both names, and never incomplete under either.
 *
 * <p>Across file systems, the data is copied to a temporary name. Renaming the source then commits the move.
 */
record DataMove(Path source, Path target) {
    /** Returns whether a rename is possible between two paths, which need not exist yet, once Docker has stopped. */
    static boolean canRename(Path one, Path other) throws IOException {
        Path first = existing(one);
        Path second = existing(other);
        List<HostMounts.MountInfo> mounts = new ArrayList<>(HostMounts.all());
        if (DockerFiles.isSelfMounted()) {
            mounts.removeIf(mount -> Files.exists(mount.target().resolve("volumes/metadata.db")));
        }
        // Bind mounts share a device, and Btrfs subvolumes share a mount.
        return HostMounts.containing(mounts, first).equals(HostMounts.containing(mounts, second))
                && device(first).equals(device(second));
    }

    private static Object device(Path path) throws IOException {
        return Files.getAttribute(path, "unix:dev");
    }

    /** Returns the real path of a file, or of its nearest ancestor that exists. */
    static Path existing(Path path) throws IOException {
        return Files.exists(path) ? path.toRealPath() : existing(parent(path));
    }

    static boolean hasEntries(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return false;
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.findAny().isPresent();
        }
    }

    static Path parent(Path path) {
        return Objects.requireNonNull(path.getParent());
    }

    /** Renames a file durably. Only an empty directory is replaced. */
    static void rename(Path from, Path to) throws IOException {
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        DiskSync.directory(parent(to));
        DiskSync.directory(parent(from));
    }

    DataMove reversed() {
        return new DataMove(target, source);
    }

    /** Returns whether the data is still at the source. Call {@link #settle} first. */
    boolean isPending() {
        return Files.isDirectory(source, LinkOption.NOFOLLOW_LINKS);
    }

    /** Moves the data, unless that has happened. The target must be missing or empty. */
    void run() throws IOException, InterruptedException {
        settle();
        if (!isPending()) {
            if (!Files.isDirectory(target)) {
                throw new IOException("failed to move " + source + ": neither it nor " + target + " exists");
            }
            return;
        }
        if (hasEntries(target)) {
            throw new IOException("failed to move " + source + ": " + target + " has other data; move that away");
        }
        Files.createDirectories(parent(target));
        Object device = device(parent(target));
        // After a power cut, the data must not be in a directory that has no name.
        for (Path above = parent(target).toRealPath();
                above.getParent() != null && device(above).equals(device); ) {
            DiskSync.directory(above);
            above = parent(above);
        }
        try {
            rename(source, target);
        } catch (AtomicMoveNotSupportedException _) {
            copy();
        }
    }

    private void copy() throws IOException, InterruptedException {
        AtomicFiles.delete(target);
        try {
            CheckedCopy.run(source, incoming());
            DiskSync.fileSystem(incoming());
            rename(source, copied());
        } finally {
            settle();
        }
    }

    /** Completes an interrupted copy if it was committed, and discards it otherwise. */
    void settle() throws IOException {
        if (Files.exists(copied())) {
            if (Files.exists(incoming())) {
                rename(incoming(), target);
            }
            if (!Files.isDirectory(target)) {
                throw new IOException(
                        target + " is missing, although " + copied() + " was copied there; mount its disk");
            }
            AtomicFiles.deleteTree(copied());
            DiskSync.directory(parent(source));
        } else if (isPending()) {
            AtomicFiles.deleteTree(incoming());
        }
    }

    private Path incoming() {
        return target.resolveSibling(target.getFileName() + ".incoming");
    }

    private Path copied() {
        return source.resolveSibling(source.getFileName() + ".copied");
    }
}
