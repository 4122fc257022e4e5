package io.skep.engine.file;

import io.skep.common.EngineException;
import io.skep.linux.FileNames;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * A directory that acts as the root for path resolution. Neither a symbolic link nor {@code ..} can escape it, even if
 * a container changes the tree concurrently, because the kernel resolves each path in one call.
 *
 * <p>An entry is the file descriptor of its parent directory plus its last name, which is not followed. As a Java path
 * it is {@code /proc/self/fd/FD/NAME}.
 */
public final class ConfinedRoot implements Closeable {
    private final int fd;

    private ConfinedRoot(int fd) {
        this.fd = fd;
    }

    public static ConfinedRoot of(Path directory) throws IOException {
        return new ConfinedRoot(LinuxFiles.open(directory, LinuxFiles.O_PATH | LinuxFiles.O_DIRECTORY));
    }

    /** Returns the procfs path of a file descriptor. */
    public static Path path(int fd) {
        return Path.of("/proc/self/fd", Integer.toString(fd));
    }

    /**
     * A directory entry, which need not exist. It must be closed.
     *
     * @param directoryFd file descriptor of the parent directory
     * @param name empty for the root itself
     */
    public record Entry(int directoryFd, String name) implements AutoCloseable {
        public Path path() {
            return name.isEmpty()
                    ? ConfinedRoot.path(directoryFd).resolve(".")
                    : ConfinedRoot.path(directoryFd).resolve(FileNames.path(name));
        }

        /** Returns the entry's status, or null if it does not exist. */
        @Nullable
        FileStatus find() throws IOException {
            return FileStatus.find(directoryFd, name);
        }

        @Override
        public void close() throws IOException {
            LinuxFiles.close(directoryFd);
        }
    }

    /**
     * Resolves a path whose parent directories exist.
     *
     * @param follow whether to follow a final symlink; if so, the path must resolve to a directory
     */
    public Entry entry(String path, boolean follow) throws IOException {
        String clean = clean(path);
        if (follow || clean.isEmpty()) {
            return new Entry(open(clean, LinuxFiles.O_PATH | LinuxFiles.O_DIRECTORY), "");
        }
        int slash = clean.lastIndexOf('/');
        String parent = slash < 0 ? "." : clean.substring(0, slash);
        String name = clean.substring(slash + 1);
        return new Entry(open(parent.isEmpty() ? "." : parent, LinuxFiles.O_PATH | LinuxFiles.O_DIRECTORY), name);
    }

    /** Resolves all symlinks in a path, relative to this root. */
    public String realPath(String path) throws IOException {
        int end = open(clean(path), LinuxFiles.O_PATH);
        try {
            String real = FileNames.decode(Files.readSymbolicLink(path(end)));
            String root = FileNames.decode(Files.readSymbolicLink(path(fd)));
            return root.equals("/") || !real.startsWith(root) ? real : real.substring(root.length());
        } finally {
            LinuxFiles.close(end);
        }
    }

    /** Opens a path, resolving symlinks within the root. */
    public int open(String path, int flags) throws IOException {
        try {
            return LinuxFiles.openUnder(fd, path.isEmpty() ? "." : path, flags);
        } catch (LinuxException e) {
            throw translate(e, path);
        }
    }

    static IOException translate(LinuxException e, String path) {
        return switch (e.errno()) {
            // Magic links, which can escape the root, and symlink loops count as missing files.
            case LinuxException.ENOENT, LinuxException.EXDEV, LinuxException.ELOOP -> new NoSuchFileException(path);
            case LinuxException.ENOTDIR -> new NotDirectoryException(path);
            default -> e;
        };
    }

    /**
     * Normalizes a path lexically, resolving empty components, {@code .} and {@code ..}. The root becomes an empty
     * string.
     */
    public static String clean(@Nullable String path) {
        if (path == null) {
            return "";
        }
        if (path.indexOf('\0') >= 0) {
            throw EngineException.invalid("invalid path: contains a NUL byte");
        }
        if (isClean(path)) {
            return path;
        }
        Deque<String> clean = new ArrayDeque<>();
        for (String part : path.split("/", -1)) {
            if (part.equals("..")) {
                clean.pollLast();
            } else if (!part.isEmpty() && !part.equals(".")) {
                clean.addLast(part);
            }
        }
        return String.join("/", clean);
    }

    /** Fast path: whether no component is empty or starts with a dot. */
    private static boolean isClean(String path) {
        char before = '/';
        for (int i = 0; i < path.length(); i++) {
            char each = path.charAt(i);
            if (before == '/' && (each == '/' || each == '.')) {
                return false;
            }
            before = each;
        }
        return before != '/';
    }

    @Override
    public void close() throws IOException {
        LinuxFiles.close(fd);
    }
}
