package io.skep.task.data.path;

import io.skep.common.volume.OldData;
import io.skep.engine.copy.OwnDirectories;
import io.skep.engine.volume.VolumeStaging;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Puts staged data in the place of a host path, and keeps what was there as {@code PATH + SUFFIX}. A mount point cannot
 * be renamed, so it has that inside, as {@code PATH/SUFFIX}. The owner's files never enter a directory that Skep
 * deletes.
 */
public final class PathSwap {

    private PathSwap() {}

    /** Replaces a path durably. After a crash, the same call continues. */
    public static void replace(BoundPath bound, Path staged, String suffix) throws IOException {
        Path path = bound.real();
        if (bound.isMountPoint()) {
            replaceEntries(path, staged, suffix);
            return;
        }
        boolean vacant = Files.isDirectory(staged) && Files.isDirectory(path) && VolumeStaging.isEmpty(path);
        if (Files.exists(path) && !vacant) {
            rename(path, unused(kept(bound, suffix)));
        }
        rename(staged, path);
    }

    /** Like {@link #replace} for a directory on another disk, and a path that is no mount point. */
    public static void replaceWithLink(BoundPath bound, Path target, String suffix) throws IOException {
        Path path = bound.real();
        if (Files.isDirectory(path) && VolumeStaging.isEmpty(path)) {
            Files.delete(path);
        } else if (Files.exists(path)) {
            rename(path, unused(kept(bound, suffix)));
        }
        Files.createSymbolicLink(path, target);
        DiskSync.directory(path.resolveSibling("."));
    }

    /** Returns where the former data of a path goes. */
    public static Path kept(BoundPath bound, String suffix) throws IOException {
        return bound.isMountPoint() ? bound.real().resolve(suffix) : Path.of(bound.real() + suffix);
    }

    /** Durably moves the application's entries of a mount point into a directory inside it. */
    public static void moveEntries(Path path, Path directory) throws IOException {
        HostPathStaging.createPrivate(directory);
        for (Path entry : entries(path, name -> !stays(name))) {
            Files.move(entry, unused(directory.resolve(entry.getFileName())), StandardCopyOption.ATOMIC_MOVE);
        }
        DiskSync.directory(directory);
        DiskSync.directory(path);
    }

    /** Durably creates the missing directories above a path. */
    public static void createParents(Path path) throws IOException {
        Path parent = path.getParent();
        if (parent != null && !Files.isDirectory(parent)) {
            createParents(parent);
            Files.createDirectories(parent);
            DiskSync.directory(parent.resolveSibling("."));
        }
    }

    /** Returns the name that staged data has once a mount point's former entries are out of the way. */
    public static Path installing(Path staged) {
        return staged.resolveSibling(".skep-installing");
    }

    private static void replaceEntries(Path path, Path staged, String suffix) throws IOException {
        Path installing = installing(staged);
        if (!Files.exists(installing)) {
            if (!Files.isDirectory(staged)) {
                throw new IOException("the data is a file, and " + path + " is a mount point; unmount it first");
            }
            if (!entries(path, name -> !stays(name)).isEmpty()) {
                moveEntries(path, path.resolve(suffix));
            }
            rename(staged, installing);
        }
        for (Path entry : entries(installing, _ -> true)) {
            Path target = path.resolve(entry.getFileName());
            if (Files.exists(target, LinkOption.NOFOLLOW_LINKS)) {
                if (stays(String.valueOf(entry.getFileName()))) {
                    continue;
                }
                // Something has written it since an interrupted attempt.
                HostPathStaging.createPrivate(path.resolve(suffix));
                rename(target, unused(path.resolve(suffix).resolve(entry.getFileName())));
            }
            Files.move(entry, target, StandardCopyOption.ATOMIC_MOVE);
        }
        for (String attribute : List.of("unix:uid", "unix:gid", "unix:mode")) {
            Files.setAttribute(path, attribute, Files.getAttribute(installing, attribute));
        }
        DiskSync.directory(path);
    }

    /** Returns whether an entry of a mount point keeps its place. The name decides, because FAT has no owners. */
    private static boolean stays(String name) {
        return name.equals("lost+found") || OwnDirectories.hasName(name);
    }

    /** Returns all that has been set aside for a path, in order of name. */
    public static List<Path> setAside(BoundPath bound) throws IOException {
        String original =
                bound.isMountPoint() ? "" : String.valueOf(bound.real().getFileName());
        return entries(bound.workDirectory(), name -> OldData.isOf(original, name));
    }

    public static Path unused(Path first) {
        Path path = first;
        for (int count = 2; Files.exists(path, LinkOption.NOFOLLOW_LINKS); count++) {
            path = first.resolveSibling(first.getFileName() + "-" + count);
        }
        return path;
    }

    public static void rename(Path from, Path to) throws IOException {
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        DiskSync.directory(to.resolveSibling("."));
        DiskSync.directory(from.resolveSibling("."));
    }

    /** Returns the sorted entries with matching names; none if the directory is missing. */
    public static List<Path> entries(Path directory, Predicate<String> names) throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.filter(entry -> names.test(String.valueOf(entry.getFileName())))
                    .sorted()
                    .toList();
        }
    }
}
