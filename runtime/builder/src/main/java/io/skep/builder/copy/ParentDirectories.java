package io.skep.builder.copy;

import io.skep.engine.file.SymlinkResolver;
import io.skep.engine.file.TreeArchive.Status;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Creates the directories that WORKDIR and COPY need, with their parents. */
public final class ParentDirectories {
    public static final int MODE = 0755;
    private static final int SET_GROUP = 02000;

    private ParentDirectories() {}

    /**
     * Resolves a directory below a root, and creates it and its parents if necessary.
     *
     * @param owner the owner of created directories; null for root, with the group inherited from the parent
     */
    public static Path create(Path root, String path, @Nullable FileOwner owner, int mode) throws IOException {
        Path directory = root;
        for (Path name : root.relativize(SymlinkResolver.resolve(root, path))) {
            directory = directory.resolve(name);
            Status there = Status.find(directory);
            if (there == null) {
                int handedDown = Status.of(Files.createDirectory(directory)).mode() & SET_GROUP;
                if (owner != null) {
                    LinuxFiles.setOwner(directory, owner.user(), owner.group());
                }
                Files.setAttribute(directory, "unix:mode", (mode & 01777) | handedDown);
            } else if (!there.isDirectory()) {
                throw new NotDirectoryException("/" + root.relativize(directory));
            }
        }
        return directory;
    }
}
