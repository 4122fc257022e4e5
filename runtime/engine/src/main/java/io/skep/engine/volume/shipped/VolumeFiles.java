package io.skep.engine.volume.shipped;

import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.OpenDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Opens the directories of a tree that a container may change at any time. No path is resolved through a symlink. The
 * last directory stays open, because an index lists a directory's files together.
 */
final class VolumeFiles implements Closeable {
    private final Path directory;
    private final OpenDirectory root;
    private @Nullable OpenDirectory last;
    private String lastPath = "";

    VolumeFiles(Path directory) throws IOException {
        this.directory = directory;
        root = OpenDirectory.of(directory);
    }

    static String parent(String path) {
        return path.substring(0, Math.max(0, path.lastIndexOf('/')));
    }

    static String name(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    static String child(String directory, String name) {
        return directory.isEmpty() ? name : directory + "/" + name;
    }

    /** Returns whether {@code path} equals {@code directory} or is below it. */
    static boolean isWithin(String path, String directory) {
        return directory.isEmpty()
                || (path.startsWith(directory)
                        && (path.length() == directory.length() || path.charAt(directory.length()) == '/'));
    }

    Path path() {
        return directory;
    }

    OpenDirectory root() {
        return root;
    }

    /** Something other than a directory is in the way. */
    static final class BlockedException extends IOException {
        BlockedException(String path) {
            super(path + " is not a directory");
        }
    }

    /** Returns a directory, which is valid until the next call, or null if it does not exist. */
    @Nullable
    OpenDirectory find(String path) throws IOException {
        if (path.isEmpty()) {
            return root;
        }
        if (last == null || !lastPath.equals(path)) {
            closeLast();
            try {
                last = root.openDirectory(path);
                lastPath = path;
            } catch (LinuxException e) {
                switch (e.errno()) {
                    case LinuxException.ENOENT -> {}
                    case LinuxException.ENOTDIR, LinuxException.ELOOP, LinuxException.EXDEV ->
                        throw new BlockedException(path);
                    default -> throw e;
                }
            }
        }
        return last;
    }

    /** Like {@link #find}, but creates missing directories, with the owner of their parent. */
    OpenDirectory create(String path) throws IOException {
        OpenDirectory found = find(path);
        if (found != null) {
            return found;
        }
        OpenDirectory parent = create(parent(path));
        FileStatus above = status(parent);
        parent.createDirectory(name(path));
        found = find(path);
        if (found == null) {
            throw new BlockedException(path);
        }
        found.setOwner(".", above.uid(), above.gid());
        found.setMode(".", 0755);
        return found;
    }

    static FileStatus status(OpenDirectory directory) throws IOException {
        FileStatus status = directory.find("");
        if (status == null) {
            throw new LinuxException("stat", LinuxException.ENOENT);
        }
        return status;
    }

    /** Returns the status of a path, or null if there is nothing at it. */
    @Nullable
    FileStatus status(String path) throws IOException {
        try {
            OpenDirectory parent = find(parent(path));
            return parent == null ? null : parent.find(name(path));
        } catch (BlockedException e) {
            return null;
        }
    }

    /** Returns whether a path is a directory, or a file that still has the content with which it was shipped. */
    boolean isUnchanged(String path, FileStatus status) throws IOException {
        try {
            OpenDirectory parent = find(parent(path));
            return parent != null && (status.isDirectory() || FileMark.isPristine(parent, name(path), status));
        } catch (BlockedException e) {
            return false;
        } catch (LinuxException e) {
            // The application has just deleted or replaced it.
            if (e.errno() == LinuxException.ENOENT || e.errno() == LinuxException.EINVAL) {
                return false;
            }
            throw e;
        }
    }

    /** Must follow the removal of a directory, which may be the one that is kept open. */
    void closeLast() throws IOException {
        OpenDirectory open = last;
        last = null;
        if (open != null) {
            open.close();
        }
    }

    @Override
    public void close() throws IOException {
        try (root) {
            closeLast();
        }
    }
}
