package io.skep.operations.backup;

import com.google.protobuf.ByteString;
import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.backup.app.AppSnapshots;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.MountLabels;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.TreeArchive;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxFiles;
import io.skep.wire.SavedPaths;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Reads the files of a project directory for a backup. A symbolic link is saved as a link, and its target under its own
 * path. So a restore puts nothing where it has not been, whatever links a container has made.
 */
public final class PathSaver {
    private static final int LINKS_MAX = 8;

    private final Set<Path> excluded = new HashSet<>();
    private final Map<Path, SavedPaths.Entry> entries = new TreeMap<>();
    private long bytes;

    private PathSaver() {}

    public static SavedPaths save(AppBackupCalls.Selection selection) {
        return save(selection, false);
    }

    /** Saves what each path leads to under that path, for another host, whose own links must stay. */
    public static SavedPaths saveAsNamed(AppBackupCalls.Selection selection) {
        return save(selection, true);
    }

    private static SavedPaths save(AppBackupCalls.Selection selection, boolean asNamed) {
        PathSaver saver = new PathSaver();
        selection.excluded().forEach(path -> saver.exclude(FileNames.path(path)));
        SavedPaths.Builder result = SavedPaths.newBuilder();
        for (String path : selection.paths()) {
            Set<Path> before = Set.copyOf(saver.entries.keySet());
            long bytesBefore = saver.bytes;
            try {
                if (Files.notExists(FileNames.path(path))) {
                    result.addAbsent(path);
                } else if (asNamed) {
                    saver.add(FileNames.path(path).toRealPath(), FileNames.path(path));
                } else {
                    Path real = saver.resolve(FileNames.path(path), 0);
                    saver.add(real, real);
                }
            } catch (IOException | InvalidPathException e) {
                saver.entries.keySet().retainAll(before);
                saver.bytes = bytesBefore;
                result.putFailures(path, String.valueOf(e.getMessage()));
            }
        }
        return result.addAllEntries(saver.entries.values()).build();
    }

    private void exclude(Path path) {
        try {
            excluded.add(path.toRealPath());
        } catch (IOException _) {
            excluded.add(path);
        }
    }

    /** Returns the real path, and saves the links that lead there. */
    private Path resolve(Path path, int links) throws IOException {
        Path real = Path.of("/");
        for (Path name : path) {
            real = real.resolve(name).normalize();
            if (Files.isSymbolicLink(real)) {
                if (links == LINKS_MAX) {
                    throw new IOException("it has too many levels of symbolic links");
                }
                add(real, real);
                real = resolve(real.resolveSibling(Files.readSymbolicLink(real)), links + 1);
            }
        }
        return real;
    }

    private void add(Path path, Path name) throws IOException {
        if (entries.containsKey(name) || excluded.stream().anyMatch(path::startsWith)) {
            return;
        }
        requireOfApp(path);
        requireOfApp(name);
        if (excluded.stream().noneMatch(data -> data.startsWith(path))) {
            SavedPaths.Entry entry = read(path, name);
            entries.put(name, entry);
            bytes += entry.getSerializedSize();
            return;
        }
        try (DirectoryStream<Path> children = Files.newDirectoryStream(path)) {
            for (Path child : children) {
                add(child, name.resolve(child.getFileName()));
            }
        }
    }

    static void requireOfApp(Path path) throws IOException {
        if (!path.isAbsolute() || !path.equals(path.normalize()) || MountLabels.isSystemPath(path.toString())) {
            throw new IOException("it belongs to the operating system");
        }
    }

    /** Opens a path's directory, which then cannot be swapped for a link. */
    static ConfinedRoot.Entry open(Path path) throws IOException {
        Path parent = Objects.requireNonNull(path.getParent());
        var place = new ConfinedRoot.Entry(
                LinuxFiles.open(parent, LinuxFiles.O_PATH | LinuxFiles.O_DIRECTORY),
                FileNames.decode(Objects.requireNonNull(path.getFileName())));
        try {
            if (!Files.readSymbolicLink(ConfinedRoot.path(place.directoryFd())).equals(parent)) {
                throw new IOException(
                        parent + " has become a symbolic link; replace it with a directory or a bind mount");
            }
            return place;
        } catch (IOException e) {
            place.close();
            throw e;
        }
    }

    private static IOException tooLarge() {
        return new IOException(
                "a project's files may have " + ByteSizes.format(AppSnapshots.FILES_BYTES_MAX) + " in all");
    }

    /** The archive would first sort all names of a library's directory in memory. */
    private static void requireFewFiles(Path path) throws IOException {
        try (Stream<Path> files = Files.walk(path)) {
            if (files.skip(AppSnapshots.FILES_BYTES_MAX / TreeArchive.BLOCK_BYTES)
                    .findAny()
                    .isPresent()) {
                throw tooLarge();
            }
        } catch (UncheckedIOException e) {
            throw new IOException("failed to read it: " + e.getMessage(), e);
        }
    }

    private static SavedPaths.Entry.Builder withParents(Path path) throws IOException {
        SavedPaths.Entry.Builder entry = SavedPaths.Entry.newBuilder().setPath(path.toString());
        for (int depth = 1; depth < path.getNameCount(); depth++) {
            TreeArchive.Status status = TreeArchive.Status.of(Path.of("/").resolve(path.subpath(0, depth)));
            entry.addParentsBuilder()
                    .setUid((int) status.uid())
                    .setGid((int) status.gid())
                    .setMode(status.mode() & 07777);
        }
        return entry;
    }

    /**
     * Returns the entries that lead to a path: the links, and the directories with their owners.
     *
     * @param itself whether the path is a directory to be created empty
     */
    public static List<SavedPaths.Entry> outline(Path path, boolean itself) throws IOException {
        PathSaver saver = new PathSaver();
        Path real = saver.resolve(path, 0);
        return Stream.concat(
                        saver.entries.values().stream()
                                .map(link -> link.toBuilder().setLink(true).build()),
                        Stream.of(withParents(itself ? real.resolve("-") : real).build()))
                .toList();
    }

    /** Like {@link #outline}, for {@link #saveAsNamed}. */
    public static SavedPaths.Entry outlineAsNamed(Path path, boolean itself) throws IOException {
        return withParents(itself ? path.resolve("-") : path).build();
    }

    /** Returns whether the host has exactly what an entry has. */
    static boolean isUnchanged(SavedPaths.Entry entry) {
        try {
            Path path = Path.of(entry.getPath());
            return new PathSaver().read(path, path).getTar().equals(entry.getTar());
        } catch (IOException _) {
            return false;
        }
    }

    private SavedPaths.Entry read(Path path, Path name) throws IOException {
        requireFewFiles(path);
        SavedPaths.Entry.Builder entry = withParents(name);
        ByteString.Output tar = ByteString.newOutput();
        try (ConfinedRoot.Entry place = open(path)) {
            TreeArchive.write(
                    place,
                    FileNames.decode(Objects.requireNonNull(name.getFileName())),
                    _ -> true,
                    new FilterOutputStream(tar) {
                        @Override
                        public void write(byte[] piece, int offset, int length) throws IOException {
                            if (bytes + tar.size() + length > AppSnapshots.FILES_BYTES_MAX) {
                                throw tooLarge();
                            }
                            tar.write(piece, offset, length);
                        }
                    });
        }
        return entry.setTar(tar.toByteString()).build();
    }
}
