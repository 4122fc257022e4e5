package io.skep.task.data.path;

import io.skep.common.Digests;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;

/**
 * The directories in which copies of host paths are assembled. Each is on the file system where the copy will stay, and
 * belongs to one operation. A link in the daemon's data records it first, so that it is deleted even after a crash.
 */
public final class HostPathStaging {
    /** The name of the copy in such a directory. */
    public static final String TREE = "data";

    private final Path links;

    HostPathStaging(Path links) {
        this.links = links;
    }

    /** Returns the directory for one path of an operation, with the data of an earlier attempt. */
    public Path open(String id, String name, Path parent) throws IOException {
        String key = fileName(id) + "-" + fileName(name + parent);
        Path directory = parent.resolve(".skep-" + key);
        Path link = Files.createDirectories(links).resolve(key);
        if (!Files.isSymbolicLink(link)) {
            Files.createSymbolicLink(link, directory);
            DiskSync.directory(links);
        }
        Files.createDirectories(parent);
        createPrivate(directory);
        return directory;
    }

    /** Returns the links to the directories of all other operations. */
    public List<Path> endedApartFrom(Set<String> ids) throws IOException {
        return PathSwap.entries(links, key -> ids.stream().noneMatch(id -> key.startsWith(fileName(id))));
    }

    /** Deletes the directories that {@link #endedApartFrom} has found. */
    public synchronized void delete(List<Path> ended) throws IOException {
        for (Path link : ended) {
            if (Files.isSymbolicLink(link)) {
                AtomicFiles.deleteTree(Files.readSymbolicLink(link));
                Files.delete(link);
            }
        }
    }

    /** Returns a short file name that stands for any text. */
    public static String fileName(String text) {
        return HexFormat.of().formatHex(Digests.sha256().digest(text.getBytes(StandardCharsets.UTF_8)), 0, 8);
    }

    /** Creates a directory for the daemon alone, unless it exists. Copies may have setuid programs and devices. */
    public static void createPrivate(Path directory) throws IOException {
        if (!existsPrivately(directory)) {
            Files.createDirectory(
                    directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            DiskSync.directory(directory.resolveSibling("."));
        }
    }

    /** Returns whether such a directory exists. Its parent is the owner's, so a link may be in its place. */
    public static boolean existsPrivately(Path directory) throws IOException {
        boolean exists = Files.exists(directory, LinkOption.NOFOLLOW_LINKS);
        if (exists && !Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(directory + " is not the directory that Skep has created; remove it");
        }
        return exists;
    }
}
