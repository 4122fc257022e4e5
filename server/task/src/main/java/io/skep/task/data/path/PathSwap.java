package io.skep.task.data.path;

import io.skep.common.volume.MountLabels;
import io.skep.common.volume.OldData;
import io.skep.engine.copy.OwnDirectories;
import io.skep.engine.volume.VolumeStaging;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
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
        replace(bound, staged, suffix, Set.of());
    }

    /** Leaves some paths inside as they are, such as the mount point of a disk or the data of another app. */
    public static void replace(BoundPath bound, Path staged, String suffix, Set<String> holes) throws IOException {
        Path path = bound.real();
        boolean staysInPlace =
                !holes.isEmpty() || !MountLabels.isReplaceable(path.toString()) || Files.exists(installing(staged));
        if (bound.isMountPoint() || (staysInPlace && Files.isDirectory(path))) {
            replaceEntries(
                    bound, staged, suffix, holes.stream().map(path::resolve).collect(Collectors.toSet()));
            return;
        }
        boolean vacant = Files.isDirectory(staged) && Files.isDirectory(path) && VolumeStaging.isEmpty(path);
        if (Files.exists(path) && !vacant) {
            rename(path, unused(kept(bound, suffix)));
        }
        rename(staged, path);
    }

    /** Like {@link #replace} for a file, link or directory that is no mount point. It follows no link. */
    public static void replaceEntry(Path path, Path staged, String suffix) throws IOException {
        if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS) && VolumeStaging.isEmpty(path)) {
            Files.delete(path);
        }
        setAside(path, suffix);
        createParents(path);
        rename(staged, path);
    }

    /** Keeps whatever is at a path as old data. */
    public static void setAside(Path path, String suffix) throws IOException {
        if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
            rename(path, unused(Path.of(path + suffix)));
        }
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

    private static void replaceEntries(BoundPath bound, Path staged, String suffix, Set<Path> holes)
            throws IOException {
        Path path = bound.real();
        Path kept = kept(bound, suffix);
        Path installing = installing(staged);
        if (!Files.exists(installing)) {
            if (!Files.isDirectory(staged)) {
                throw new IOException("the data is a file, and " + path
                        + " is a mount point or has other data inside; move that away first");
            }
            clear(path, kept, kept, holes);
            rename(staged, installing);
        }
        fill(path, installing, kept, kept, holes);
    }

    private static boolean leadsToHole(Path entry, Set<Path> holes) {
        return Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)
                && holes.stream().anyMatch(hole -> hole.startsWith(entry));
    }

    /** Moves a directory's entries to a place below the old data. */
    private static void clear(Path directory, Path place, Path kept, Set<Path> holes) throws IOException {
        for (Path entry : entries(directory, name -> !stays(name))) {
            if (holes.contains(entry)) {
                continue;
            }
            if (leadsToHole(entry, holes)) {
                clear(entry, place.resolve(entry.getFileName()), kept, holes);
            } else {
                keep(entry, place, kept);
            }
        }
        if (Files.isDirectory(place)) {
            DiskSync.directory(place);
        }
        DiskSync.directory(directory);
    }

    private static void keep(Path entry, Path place, Path kept) throws IOException {
        HostPathStaging.createPrivate(kept);
        Files.move(
                entry,
                unused(Files.createDirectories(place).resolve(entry.getFileName())),
                StandardCopyOption.ATOMIC_MOVE);
    }

    private static void fill(Path directory, Path staged, Path place, Path kept, Set<Path> holes) throws IOException {
        FileTime modified = Files.getLastModifiedTime(staged);
        for (Path entry : entries(staged, _ -> true)) {
            Path target = directory.resolve(entry.getFileName());
            if (Files.exists(target, LinkOption.NOFOLLOW_LINKS)) {
                if (stays(String.valueOf(entry.getFileName())) || holes.contains(target)) {
                    continue;
                } else if (leadsToHole(target, holes)) {
                    if (Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)) {
                        fill(target, entry, place.resolve(entry.getFileName()), kept, holes);
                    }
                    continue;
                }
                // Something has written it since an interrupted attempt.
                keep(target, place, kept);
            }
            Files.move(entry, target, StandardCopyOption.ATOMIC_MOVE);
        }
        for (String attribute : List.of("unix:uid", "unix:gid", "unix:mode")) {
            Files.setAttribute(directory, attribute, Files.getAttribute(staged, attribute));
        }
        Files.setLastModifiedTime(directory, modified);
        DiskSync.directory(directory);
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
