package io.skep.compose.ship;

import io.skep.common.files.FileTree;
import io.skep.common.files.FileTree.Entry;
import io.skep.compose.file.LocalProjectFiles;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFileAttributes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Lists a file or directory without reading any content, so that one above a limit is rejected quickly. Symbolic links
 * inside it are not followed. Sockets, pipes, devices and {@code .git} are left out.
 */
final class TreeListing {
    private static final int DIRECTORY_MODE = 0755;

    private final Predicate<String> included;
    private final Set<String> mountPoints;
    private final long bytesMax;
    private final List<Entry> entries = new ArrayList<>();
    private long bytes;

    private TreeListing(Predicate<String> included, Set<String> mountPoints, long bytesMax) {
        this.included = included;
        this.mountPoints = mountPoints;
        this.bytesMax = bytesMax;
    }

    /** Returns the entries in index order, without the digests of files. See {@link LocalTree#read}. */
    static List<Entry> list(Path location, Predicate<String> included, Set<String> mountPoints, long bytesMax)
            throws IOException {
        TreeListing listing = new TreeListing(included, mountPoints, bytesMax);
        int rootMode = DIRECTORY_MODE;
        if (Files.isDirectory(location)) {
            if (included.test("")) {
                listing.addChildren(location, "");
            }
            // The tree of a directory without shipped files equals that of a missing one, as in a fresh clone.
            if (!listing.entries.isEmpty()) {
                rootMode = mode(attributes(location));
            }
            listing.addMountPoints(location);
        } else if (Files.exists(location)) {
            String name = String.valueOf(location.getFileName());
            if (included.test(name)) {
                listing.add(location.toRealPath(), name);
            }
        } else {
            listing.addMountPoints(location);
        }
        listing.entries.add(Entry.directory("", rootMode));
        listing.entries.sort((left, right) -> FileTree.compare(left.path(), right.path()));
        return listing.entries;
    }

    private void addChildren(Path directory, String prefix) throws IOException {
        List<Path> children = new ArrayList<>();
        try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory)) {
            for (Path child : stream) {
                children.add(child);
                requireCount(children.size());
            }
        } catch (DirectoryIteratorException e) {
            throw new IOException(e.getMessage(), e);
        }
        for (Path child : children) {
            String name = String.valueOf(child.getFileName());
            if (name.equals(".git") || !included.test(prefix + name) || mountPoints.contains(prefix + name)) {
                continue;
            }
            if (name.indexOf('\ufffd') >= 0) {
                throw new IOException("the name of " + child + " is not UTF-8; rename it");
            }
            add(child, prefix + name);
        }
    }

    private void add(Path file, String path) throws IOException {
        BasicFileAttributes attributes = attributes(file, LinkOption.NOFOLLOW_LINKS);
        if (attributes.isSymbolicLink()) {
            String target = Files.readSymbolicLink(file).toString();
            entries.add(Entry.symlink(path, target.replace(file.getFileSystem().getSeparator(), "/")));
        } else if (attributes.isDirectory()) {
            entries.add(Entry.directory(path, mode(attributes)));
            addChildren(file, path + "/");
        } else if (attributes.isRegularFile()) {
            entries.add(Entry.file(path, mode(attributes), attributes.size(), ""));
            bytes += attributes.size();
            if (bytes > bytesMax) {
                throw new LocalTree.TooLargeException();
            }
        }
        requireCount(entries.size());
    }

    /** Adds the mount points, because they cannot be created in a read-only volume later. */
    private void addMountPoints(Path location) {
        if (mountPoints.isEmpty()) {
            return;
        }
        Set<String> present = new HashSet<>();
        entries.forEach(entry -> present.add(entry.path()));
        for (String point : mountPoints) {
            if (mountPoints.stream().anyMatch(other -> point.startsWith(other + "/"))) {
                continue;
            }
            entries.add(
                    Files.isRegularFile(location.resolve(point))
                            ? Entry.file(point, 0644, 0, "")
                            : Entry.directory(point, DIRECTORY_MODE));
            for (int slash = point.indexOf('/'); slash >= 0; slash = point.indexOf('/', slash + 1)) {
                if (present.add(point.substring(0, slash))) {
                    entries.add(Entry.directory(point.substring(0, slash), DIRECTORY_MODE));
                }
            }
        }
    }

    private static void requireCount(int count) throws IOException {
        if (count >= FileTree.ENTRIES_MAX) {
            throw new IOException("it exceeds the limit of " + FileTree.ENTRIES_MAX + " files");
        }
    }

    private static BasicFileAttributes attributes(Path file, LinkOption... options) throws IOException {
        return file.getFileSystem().supportedFileAttributeViews().contains("posix")
                ? Files.readAttributes(file, PosixFileAttributes.class, options)
                : Files.readAttributes(file, BasicFileAttributes.class, options);
    }

    /** Windows has no file modes, so every file is executable there, as with Docker Desktop. */
    private static int mode(BasicFileAttributes attributes) {
        return attributes instanceof PosixFileAttributes posix
                ? LocalProjectFiles.mode(posix.permissions())
                : DIRECTORY_MODE;
    }
}
