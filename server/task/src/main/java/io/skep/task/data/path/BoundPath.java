package io.skep.task.data.path;

import io.skep.common.volume.MountLabels;
import io.skep.engine.copy.OwnDirectories;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.MountPoint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The source of a bind mount that is backed up, copied or moved, which may be missing.
 *
 * @param real the path without symbolic links, of which restic would save only the link
 */
public record BoundPath(Path real) {
    private static final int LINKS_MAX = 40;

    /** A container may be able to replace the source with a link, which must not lead a restore into the system. */
    public static BoundPath of(String source) throws IOException {
        return checked(source, resolve(Path.of(source)));
    }

    /** Like {@link #of}, but follows a link to a missing path, which an interrupted {@link PathSwap} leaves. */
    public static BoundPath ofMissing(String source) throws IOException {
        Path path = Path.of(source);
        for (int links = 0; links < LINKS_MAX && Files.isSymbolicLink(path) && !Files.exists(path); links++) {
            path = path.resolveSibling(Files.readSymbolicLink(path));
        }
        return checked(source, resolve(path));
    }

    private static BoundPath checked(String source, Path real) throws IOException {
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

    /** See {@link OwnDirectories#isMountPoint}. */
    public boolean isMountPoint() throws IOException {
        return OwnDirectories.isMountPoint(real);
    }

    /** Returns the directory, on the same file system, that gets staged and replaced data. */
    public Path workDirectory() throws IOException {
        return isMountPoint() ? real : Objects.requireNonNull(real.getParent());
    }

    /** Returns the path as the source of a copy. With the dot, it may be a mount point. */
    public SortedMap<String, Path> asTree() {
        return new TreeMap<>(Map.of(HostPathStaging.TREE, Files.isDirectory(real) ? real.resolve(".") : real));
    }

    /** Fails if another file system is mounted inside, which would be set aside with the replaced data. */
    void requireNoMountsBelow() throws IOException {
        for (HostMounts.MountInfo mount : HostMounts.all()) {
            if (mount.target().startsWith(real) && !mount.target().equals(real)) {
                throw new IOException(real + " contains the mount point " + mount.target()
                        + "; mount that file system elsewhere, and give it a bind of its own");
            }
        }
    }

    /** Returns whether a container's mount is of this path or of one below it. */
    public boolean contains(MountPoint mount) {
        try {
            return mount.getType().equals("bind")
                    && resolve(Path.of(mount.getSource())).startsWith(real);
        } catch (IOException | InvalidPathException _) {
            return false;
        }
    }
}
