package io.skep.engine.workspace;

import io.skep.containerd.LayerStore;
import io.skep.containerd.types.Mount;
import io.skep.engine.file.ConfinedRoot;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The writable directory of a snapshot that is about to become a layer. It is no longer mounted, so changing it causes
 * no copy-up.
 */
final class UpperDirectory {

    private final Path directory;
    private final Mount mount;

    /** @param mounts the snapshot's mounts */
    UpperDirectory(List<Mount> mounts) {
        mount = mounts.getFirst();
        directory = LayerStore.upperDirectory(mount);
    }

    /**
     * Returns the directory if it contains exactly the layer's changes. That requires overlayfs without redirect_dir
     * and metacopy, which record renames and owner changes as references to lower layers.
     */
    Optional<Path> asLayer() {
        boolean plain = mount.getType().equals("overlay")
                && mount.getOptionsList().stream().allMatch(each -> each.matches("(upper|lower|work)dir=.*|index=off"));
        return plain && isOff("redirect_dir") && isOff("metacopy") ? Optional.of(directory) : Optional.empty();
    }

    private static boolean isOff(String feature) {
        try {
            return Files.readString(Path.of("/sys/module/overlay/parameters", feature))
                    .startsWith("N");
        } catch (IOException e) {
            return false;
        }
    }

    /** Removes those of the paths that are empty files or directories, ignoring missing ones. */
    void removeEmpty(List<String> paths) throws IOException {
        try (ConfinedRoot root = ConfinedRoot.of(directory)) {
            for (String path : paths) {
                try (ConfinedRoot.Entry place = root.entry(path, false)) {
                    Path file = place.path();
                    // The step may have replaced a parent with a symlink to its own files.
                    Path parent = ConfinedRoot.path(place.directoryFd()).toRealPath();
                    if (!parent.equals(directory.resolve(path).getParent()) || !isEmpty(file)) {
                        continue;
                    }
                    Instant modified = Files.getLastModifiedTime(parent).toInstant();
                    Files.delete(file);
                    LinuxFiles.setModified(parent, modified);
                } catch (NoSuchFileException | NotDirectoryException e) {
                    // The step has removed it.
                }
            }
        }
    }

    private static boolean isEmpty(Path file) throws IOException {
        BasicFileAttributes attributes =
                Files.readAttributes(file, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
        if (!attributes.isDirectory()) {
            return attributes.isRegularFile() && attributes.size() == 0;
        }
        try (DirectoryStream<Path> each = Files.newDirectoryStream(file)) {
            return !each.iterator().hasNext();
        }
    }

    /** Clamps all modification times to {@code latest}. */
    void clampTimestamps(Instant latest) throws IOException {
        Files.walkFileTree(directory, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                if (attributes.lastModifiedTime().toInstant().isAfter(latest)) {
                    LinuxFiles.setModified(file, latest);
                }
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult postVisitDirectory(Path each, @Nullable IOException failure) throws IOException {
                return visitFile(
                        each, Files.readAttributes(each, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS));
            }
        });
    }
}
