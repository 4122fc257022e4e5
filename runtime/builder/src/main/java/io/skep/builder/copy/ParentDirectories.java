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
     * Returns a folder of a tree, which is made with those above it if it is not there.
     *
     * @param owner of what is made; null for root, and the group that the folder above hands down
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
