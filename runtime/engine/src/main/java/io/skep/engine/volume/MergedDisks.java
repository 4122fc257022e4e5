package io.skep.engine.volume;

import io.skep.engine.file.HostMounts;
import io.skep.engine.file.HostMounts.MountInfo;
import io.skep.linux.OpenDirectory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Tells a mergerfs pool of this host's own disks from the other FUSE file systems, whose data other hosts may have too.
 */
final class MergedDisks {
    static final String TYPE = "fuse.mergerfs";

    private MergedDisks() {}

    /**
     * Blocks while the pool's process does not respond. A pool that has failed counts as local, because its data would
     * otherwise lose its protection just when it needs that.
     */
    static boolean isShared(MountInfo mount) throws IOException {
        if (!mount.type().equals(TYPE)) {
            return DeclaredMount.isSharedType(mount.type());
        }
        List<MountInfo> mounts = HostMounts.all();
        // Only the pool's root has the control file, and this mount may be a bind of a directory.
        for (MountInfo each : mounts) {
            List<Path> branches = each.device().equals(mount.device()) ? branches(each.target()) : List.of();
            for (Path branch : branches) {
                Path real = SharedMountGuard.resolve(
                        branch, mounts.stream().map(MountInfo::target).toList());
                if (DeclaredMount.isSharedType(
                        HostMounts.containing(mounts, real).type())) {
                    return true;
                }
            }
        }
        return false;
    }

    /** The attribute has a form such as {@code /mnt/a=RW:/mnt/b=NC,4G}. */
    private static List<Path> branches(Path root) {
        // The file cannot be opened, which Java's own access to attributes would do.
        try (OpenDirectory directory = OpenDirectory.of(root)) {
            byte[] value = directory.attribute(".mergerfs", "user.mergerfs.branches");
            return value == null
                    ? List.of()
                    : Stream.of(new String(value, StandardCharsets.UTF_8).split(":", -1))
                            .map(branch -> Path.of(branch.replaceFirst("=[A-Z]{2}(,\\w+)?$", "")))
                            .toList();
        } catch (IOException _) {
            return List.of();
        }
    }
}
