package io.skep.engine.file;

import io.skep.containerd.types.Mount;
import io.skep.linux.LinuxFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;

/**
 * The file system of a stopped container, mounted temporarily in a private directory. After a crash, the next engine
 * removes stale mounts.
 */
public final class MountedRoot implements Closeable {
    private final Path target;
    private final ConfinedRoot root;
    private Runnable afterClose = () -> {};

    private MountedRoot(Path target, ConfinedRoot root) {
        this.target = target;
        this.root = root;
    }

    /**
     * Mounts a file system.
     *
     * @param directory parent of the temporary mount point
     */
    public static MountedRoot of(Path directory, List<Mount> rootfs, boolean readOnly) throws IOException {
        Path target = directory.resolve(UUID.randomUUID().toString());
        Files.createDirectories(target);
        try {
            HostMounts.mount(rootfs, target, readOnly);
            LinuxFiles.mount("none", target, "", LinuxFiles.MS_REC | LinuxFiles.MS_PRIVATE, "");
            return new MountedRoot(target, ConfinedRoot.of(target));
        } catch (IOException e) {
            LinuxFiles.unmount(target, LinuxFiles.MNT_DETACH);
            Files.deleteIfExists(target);
            throw e;
        }
    }

    /** Removes the mounts left by an earlier engine. */
    public static void unmountStale(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return;
        }
        try (DirectoryStream<Path> each = Files.newDirectoryStream(directory)) {
            for (Path left : each) {
                if (Files.isDirectory(left, LinkOption.NOFOLLOW_LINKS) && HostMounts.isMounted(left.toRealPath())) {
                    HostMounts.stopPropagation(left);
                }
                LinuxFiles.unmount(left, LinuxFiles.MNT_DETACH);
                Files.deleteIfExists(left);
            }
        }
    }

    /** Returns the mount point. */
    public Path path() {
        return target;
    }

    public ConfinedRoot root() {
        return root;
    }

    /** Bind-mounts a host path at its container destination, creating the mount point if needed. */
    public void bind(Path source, String destination, boolean readOnly) throws IOException {
        try {
            LinuxFiles.close(root.open(ConfinedRoot.clean(destination), LinuxFiles.O_PATH));
        } catch (NoSuchFileException e) {
            TreeArchive.createMountPoint(root, ConfinedRoot.clean(destination), Files.isDirectory(source));
        }
        mount(source.toString(), destination, LinuxFiles.MS_BIND | LinuxFiles.MS_REC);
        HostMounts.stopPropagation(target);
        if (readOnly) {
            // Resolve the path again, because a descriptor opened earlier refers to the file under the mount.
            mount("none", destination, LinuxFiles.MS_BIND | LinuxFiles.MS_REMOUNT | LinuxFiles.MS_RDONLY);
        }
    }

    private void mount(String source, String destination, long flags) throws IOException {
        int place = root.open(ConfinedRoot.clean(destination), LinuxFiles.O_PATH);
        try {
            LinuxFiles.mount(source, ConfinedRoot.path(place), "", flags, "");
        } finally {
            LinuxFiles.close(place);
        }
    }

    /** Sets the action that releases the sources of the binds. */
    public void afterClose(Runnable action) {
        afterClose = action;
    }

    @Override
    public void close() throws IOException {
        try {
            root.close();
            LinuxFiles.unmount(target, LinuxFiles.MNT_DETACH);
            Files.deleteIfExists(target);
        } finally {
            afterClose.run();
        }
    }
}
