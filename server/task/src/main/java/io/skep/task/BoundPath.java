package io.skep.task;

import io.skep.common.MountLabels;
import io.skep.engine.record.MountPoint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Objects;

/**
 * The source of a bind mount that is backed up, which may be missing.
 *
 * @param real the path without symbolic links, of which restic would save only the link
 */
record BoundPath(Path real) {
    /** A container may be able to replace the source with a link, which must not lead a restore into the system. */
    static BoundPath of(String source) throws IOException {
        Path real = resolve(Path.of(source));
        if (MountLabels.isSystemPath(real.toString()) && !real.equals(Path.of(source))) {
            throw new IOException(source + " is a link to the system path " + real + "; mount that path directly");
        }
        return new BoundPath(real);
    }

    private static Path resolve(Path path) throws IOException {
        if (Files.exists(path)) {
            return path.toRealPath();
        } else if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(path + " is a link to a missing path; check that its disk is mounted");
        }
        return resolve(Objects.requireNonNull(path.getParent())).resolve(path.getFileName());
    }

    /** Returns whether a container's mount is of this path or of one below it. */
    boolean contains(MountPoint mount) {
        try {
            return mount.getType().equals("bind")
                    && resolve(Path.of(mount.getSource())).startsWith(real);
        } catch (IOException | InvalidPathException _) {
            return false;
        }
    }
}
