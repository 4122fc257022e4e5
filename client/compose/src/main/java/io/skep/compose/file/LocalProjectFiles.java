package io.skep.compose.file;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The files of this computer. */
public final class LocalProjectFiles implements ProjectFiles {
    private static final long SMALL_BYTES_MAX = 64 << 20;
    private static final int SMALL_FILES_MAX = 5000;

    private final Path directory;

    public LocalProjectFiles(Path directory) {
        this.directory = directory;
    }

    @Override
    public Kind kind(String path) {
        try {
            Path file = directory.resolve(path);
            if (Files.isDirectory(file)) {
                return isEmpty(file) ? Kind.EMPTY_DIRECTORY : Kind.DIRECTORY;
            }
            if (Files.isRegularFile(file)) {
                return isExecutable(file) ? Kind.EXECUTABLE : Kind.FILE;
            }
            return Files.exists(file) ? Kind.OTHER : Kind.MISSING;
        } catch (InvalidPathException e) {
            return Kind.MISSING;
        }
    }

    private static boolean isEmpty(Path directory) {
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.findAny().isEmpty();
        } catch (IOException e) {
            return false;
        }
    }

    /** Always false on Windows, which has no execute bit and reports every file as executable. */
    private static boolean isExecutable(Path file) {
        try {
            return Files.getPosixFilePermissions(file).contains(PosixFilePermission.OWNER_EXECUTE);
        } catch (IOException | UnsupportedOperationException e) {
            return false;
        }
    }

    @Override
    public long size(String path) {
        try {
            return Files.size(directory.resolve(path));
        } catch (IOException | InvalidPathException e) {
            return 0;
        }
    }

    /** Windows has no file modes, so every file is executable there, as with Docker Desktop. */
    @Override
    public int mode(String path) {
        try {
            return mode(Files.getPosixFilePermissions(directory.resolve(path)));
        } catch (IOException | InvalidPathException | UnsupportedOperationException e) {
            return 0755;
        }
    }

    public static int mode(Set<PosixFilePermission> permissions) {
        int mode = 0;
        for (char letter : PosixFilePermissions.toString(permissions).toCharArray()) {
            mode = (mode << 1) | (letter == '-' ? 0 : 1);
        }
        return mode;
    }

    @Override
    public byte[] read(String path) throws IOException {
        try (InputStream in = Files.newInputStream(directory.resolve(path))) {
            return in.readNBytes(ComposeSource.BYTES_MAX + 1);
        } catch (NoSuchFileException | InvalidPathException e) {
            throw new IOException(describe(path) + " does not exist", e);
        } catch (IOException e) {
            String cause = e instanceof AccessDeniedException ? "permission denied" : e.getMessage();
            throw new IOException("failed to read " + describe(path) + ": " + cause, e);
        }
    }

    /** The project directory may be reached through a symbolic link, as {@code $PWD} often does. */
    @Override
    public @Nullable String inProject(String path) {
        try {
            Path file = Path.of(path).normalize();
            // The root directory is no project: all paths would be inside it.
            for (Path parent = file; parent != null && parent.getParent() != null; parent = parent.getParent()) {
                if (Files.isDirectory(parent) && Files.isSameFile(parent, directory.toAbsolutePath())) {
                    return ProjectPaths.resolve(".", parent.relativize(file).toString());
                }
            }
            return null;
        } catch (IOException | InvalidPathException e) {
            return null;
        }
    }

    @Override
    public boolean hasLocalFiles(String path) {
        Kind kind = kind(path);
        return kind.isFile() || kind == Kind.DIRECTORY;
    }

    @Override
    public boolean isEasyToShip(String path) {
        try (Stream<Path> tree = Files.walk(directory.resolve(path).toRealPath())) {
            List<Path> entries = tree.limit(SMALL_FILES_MAX + 1).toList();
            List<Path> regular = entries.stream()
                    .filter(entry -> Files.isRegularFile(entry, LinkOption.NOFOLLOW_LINKS))
                    .toList();
            return entries.size() <= SMALL_FILES_MAX
                    && regular.stream().allMatch(Files::isReadable)
                    && regular.stream().mapToLong(file -> size(file.toString())).sum() <= SMALL_BYTES_MAX;
        } catch (IOException | UncheckedIOException | InvalidPathException e) {
            return false;
        }
    }

    @Override
    public boolean hasNamesOf(String path, String original) {
        if (!hasLocalFiles(original)) {
            return true;
        }
        Path copy = directory.resolve(path);
        try (Stream<Path> entries = Files.list(directory.resolve(original))) {
            return entries.allMatch(
                    entry -> Files.exists(copy.resolve(entry.getFileName()), LinkOption.NOFOLLOW_LINKS));
        } catch (IOException | UncheckedIOException e) {
            // It is a file, or a directory that is closed to this user, as a database's is.
            return Files.isRegularFile(copy) || (Files.isDirectory(copy) && !Files.isReadable(copy));
        }
    }

    @Override
    public String describe(String path) {
        try {
            return directory.resolve(path).normalize().toString();
        } catch (InvalidPathException e) {
            return path;
        }
    }

    @Override
    public String absolute(String path) {
        try {
            return directory.resolve(path).toAbsolutePath().normalize().toString();
        } catch (InvalidPathException e) {
            return path;
        }
    }

    @Override
    public String directoryOf(String path) {
        Path project = Path.of(absolute("."));
        Path parent = Objects.requireNonNullElse(Path.of(absolute(path)).getParent(), project);
        return Objects.equals(parent.getRoot(), project.getRoot())
                ? ProjectPaths.resolve(".", project.relativize(parent).toString())
                : parent.toString();
    }
}
