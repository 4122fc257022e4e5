package io.skep.task.data.path;

import io.skep.engine.file.HostMounts;
import io.skep.engine.file.HostMounts.MountInfo;
import io.skep.engine.volume.HostDisk;
import io.skep.engine.volume.HostPath;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxFiles;
import io.skep.wire.HostPathState;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Reads the state of a host path. Each method may block on its file system; see {@link StorageProbe}. */
public final class HostPathReader {

    private static final int NAMES_READ_MAX = 2000;
    private static final int NAMES_KEPT_MAX = 8;

    /** Others, such as FAT and FUSE, number their inodes again at each mount. */
    private static final Set<String> LASTING_INODES = Set.of("ext2", "ext3", "ext4", "xfs", "btrfs", "f2fs", "zfs");

    private HostPathReader() {}

    /**
     * What is at a host path now.
     *
     * @param real the path with its symbolic links resolved
     * @param state for a missing path, with the file system on which it would be created
     * @param names hashes of its entries' names, unless there are too many to read
     * @param mountPoints all those of the host
     * @param unmounted a mount point around the path that the host declares and has not mounted, or empty
     */
    public record Found(
            boolean exists,
            Path real,
            HostPathState state,
            List<Integer> names,
            List<Path> mountPoints,
            String unmounted) {

        boolean isSameDirectory(HostPathState other) {
            return exists
                    && state.getMountPoint().equals(other.getMountPoint())
                    && state.getFileSystem().equals(other.getFileSystem())
                    && state.getDirectoryId().equals(other.getDirectoryId());
        }

        public boolean lacksMount(String mountPoint) {
            return !mountPoint.isEmpty() && !mountPoints.contains(Path.of(mountPoint));
        }
    }

    public static Found read(String path) throws IOException {
        HostPathState.Builder state = HostPathState.newBuilder().setPath(path);
        Path real = HostPath.resolve(Path.of(path));
        boolean exists = !Files.notExists(real);
        // Before the mount table is read, because it triggers an automount.
        Path file = exists ? HostPath.firstFile(real) : null;
        List<MountInfo> mounts = HostMounts.all();
        MountInfo mount = HostMounts.containing(mounts, real);
        state.setMountPoint(mount.target().toString())
                .setShared(HostPath.isShared(mount))
                .setTemporary(Set.of("tmpfs", "ramfs").contains(mount.type())
                        || mount.source().startsWith("/dev/zram")
                        || (real.startsWith("/tmp") && Path.of("/tmp").startsWith(mount.target())));
        if (exists) {
            identify(state, real, mount);
        }
        List<Integer> names = List.of();
        if (file != null) {
            names = file.equals(real) ? List.of() : nameHashes(real);
            state.setHasFiles(true).addAllNameHashes(names.subList(0, Math.min(names.size(), NAMES_KEPT_MAX)));
            Path inner = HostMounts.containing(mounts, file).target();
            state.setInnerMountPoint(inner.equals(mount.target()) ? "" : inner.toString());
        }
        List<Path> points = mounts.stream().map(MountInfo::target).toList();
        String unmounted = HostPath.declaredMountPoints().stream()
                .filter(point -> real.startsWith(point)
                        && point.getNameCount() > mount.target().getNameCount())
                .map(Path::toString)
                .findFirst()
                .orElse("");
        return new Found(exists, real, state.build(), names, points, unmounted);
    }

    /** Returns the present state of the same directory, or the known one if the path now leads elsewhere. */
    public static HostPathState refresh(HostPathState known) throws IOException {
        Found found = read(known.getPath());
        return found.isSameDirectory(known) && !found.lacksMount(known.getInnerMountPoint())
                ? found.state().toBuilder().setWritable(known.getWritable()).build()
                : known;
    }

    private static void identify(HostPathState.Builder state, Path real, MountInfo mount) throws IOException {
        int descriptor = LinuxFiles.open(real, LinuxFiles.O_PATH);
        try {
            state.setFileSystem(HostDisk.of(real, mount).fileSystem())
                    .setWritable(!mount.readOnly() && !mount.superblockOptions().startsWith("ro"));
            if (LASTING_INODES.contains(mount.type())) {
                state.setDirectoryId(FileStatus.of(descriptor).inode() + " " + FileStatus.birthNanos(descriptor));
            }
        } finally {
            LinuxFiles.close(descriptor);
        }
    }

    private static List<Integer> nameHashes(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            List<Integer> hashes = entries.filter(HostPath::isContent)
                    .limit(NAMES_READ_MAX)
                    .map(entry -> entry.getFileName().toString().hashCode())
                    .sorted()
                    .toList();
            return hashes.size() < NAMES_READ_MAX ? hashes : List.of();
        } catch (AccessDeniedException _) {
            return List.of();
        }
    }
}
