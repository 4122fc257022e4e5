package io.skep.engine.volume;

import io.skep.engine.file.HostMounts;
import io.skep.engine.file.HostMounts.MountInfo;
import io.skep.linux.FileSystemStatus;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Set;

/**
 * The file system of a host path, in terms that a reboot does not change.
 *
 * @param fileSystem its type, with its ID or its server if it has a lasting one
 */
public record HostDisk(String mountPoint, String fileSystem) {
    /** Others, such as XFS, derive their ID from the device number. */
    private static final Set<String> LASTING_ID = Set.of("ext2", "ext3", "ext4", "btrfs");

    /** Returns the file system on which a path is, or would be created. Blocks while that does not respond. */
    public static HostDisk of(Path path) throws IOException {
        Path existing = HostPath.resolve(path);
        while (Files.notExists(existing)) {
            existing = Objects.requireNonNull(existing.getParent());
        }
        return of(existing, HostMounts.containing(existing));
    }

    /** Returns the file system of an existing path in a mount. The path has no symbolic links. */
    public static HostDisk of(Path real, MountInfo mount) throws IOException {
        String id = "";
        if (LASTING_ID.contains(mount.type())) {
            int descriptor = LinuxFiles.open(real, LinuxFiles.O_PATH);
            try {
                id = Long.toHexString(FileSystemStatus.of(descriptor).id());
            } finally {
                LinuxFiles.close(descriptor);
            }
        } else if (mount.source().startsWith("/dev/")) {
            id = uuid(Path.of(mount.source()));
        } else if (HostPath.isSharedType(mount.type())) {
            // It may contain credentials.
            id = Integer.toHexString(mount.source().hashCode());
        }
        return new HostDisk(mount.target().toString(), (mount.type() + " " + id).strip());
    }

    /** Returns the UUID that udev has found on a device, or the empty string. */
    private static String uuid(Path device) {
        try (DirectoryStream<Path> links = Files.newDirectoryStream(Path.of("/dev/disk/by-uuid"))) {
            for (Path link : links) {
                if (Files.exists(link) && Files.isSameFile(link, device)) {
                    return link.getFileName().toString();
                }
            }
            return "";
        } catch (IOException _) {
            return "";
        }
    }
}
