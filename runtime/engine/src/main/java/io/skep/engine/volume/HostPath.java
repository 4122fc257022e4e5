package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.engine.copy.OwnDirectories;
import io.skep.engine.file.HostMounts;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The state of a path that a bind mount may use as its source.
 *
 * @param shared whether it lies in a network or cluster file system, mounted or only declared
 */
public record HostPath(boolean exists, boolean shared) {
    private static final int DIRECTORIES_MAX = 256;

    /** Inspects a path. Blocks while its file server does not respond. */
    public static HostPath of(String path) throws IOException {
        AtomicBoolean shared = new AtomicBoolean();
        try {
            SharedMountGuard.OF_HOST.requireMounted(path);
        } catch (EngineException e) {
            if (e.kind() != EngineException.Kind.UNAVAILABLE) {
                throw e;
            }
            NetworkShares.runOnPlatformThread(
                    () -> shared.set(SharedMountGuard.OF_HOST.isDeclaredShared(Path.of(path))));
            return new HostPath(false, shared.get());
        }
        AtomicBoolean exists = new AtomicBoolean();
        NetworkShares.runOnPlatformThread(() -> {
            exists.set(Files.exists(Path.of(path)));
            shared.set(SharedMountGuard.OF_HOST.isShared(Path.of(path)));
        });
        return new HostPath(exists.get(), shared.get());
    }

    /**
     * Returns a file at or below a path, or null. Empty directories do not count, because engines and scripts create
     * them in the mount point of a missing disk. A tree that is too large to search, or closed to root, counts as a
     * file.
     */
    public static @Nullable Path firstFile(Path path) throws IOException {
        Deque<Path> directories = new ArrayDeque<>(List.of(path));
        int seen = 0;
        while (!directories.isEmpty()) {
            Path directory = directories.removeFirst();
            // Opening a FIFO would block.
            if (Files.exists(directory) && !Files.isDirectory(directory)) {
                return directory;
            }
            try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, HostPath::isContent)) {
                for (Path entry : entries) {
                    if (!Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS) || ++seen > DIRECTORIES_MAX) {
                        return entry;
                    }
                    directories.add(entry);
                }
            } catch (AccessDeniedException _) {
                return directory;
            } catch (NoSuchFileException _) {
                // Deleted meanwhile.
            } catch (DirectoryIteratorException e) {
                throw Objects.requireNonNull(e.getCause());
            }
        }
        return null;
    }

    /** Returns false for the entry that an empty file system has, and for Skep's own directories. */
    public static boolean isContent(Path entry) {
        String name = entry.getFileName().toString();
        return !name.equals("lost+found") && !OwnDirectories.hasName(name);
    }

    /** Resolves the symbolic links in a path, including dangling ones. */
    public static Path resolve(Path path) throws IOException {
        return SharedMountGuard.resolve(path, List.of());
    }

    /** Returns whether other hosts may have the same files. Blocks while the file system does not respond. */
    public static boolean isShared(HostMounts.MountInfo mount) throws IOException {
        return MergedDisks.isShared(mount);
    }

    /** Returns whether a file system type is a network, cluster or FUSE one. */
    public static boolean isSharedType(String type) {
        return DeclaredMount.isSharedType(type);
    }

    /** Returns the mount points in the host's fstab and mount units. */
    public static List<Path> declaredMountPoints() throws IOException {
        return DeclaredMount.all(Path.of("/etc")).stream()
                .map(DeclaredMount::target)
                .toList();
    }
}
