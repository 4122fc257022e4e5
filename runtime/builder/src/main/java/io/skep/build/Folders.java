package io.skep.build;

import io.skep.engine.file.Links;
import io.skep.engine.file.TreeArchive.Status;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Creates the directories that WORKDIR and COPY need, with their parents. */
final class Folders {
    static final int MODE = 0755;
    private static final int SET_GROUP = 02000;

    private Folders() {}

    /**
     * Returns a folder of a tree, which is made with those above it if it is not there.
     *
     * @param owner of what is made; null for root, and the group that the folder above hands down
     */
    static Path make(Path root, String path, @Nullable Owner owner, int mode) throws IOException {
        Path folder = root;
        for (Path name : root.relativize(Links.resolve(root, path))) {
            folder = folder.resolve(name);
            Status there = Status.find(folder);
            if (there == null) {
                int handedDown = Status.of(Files.createDirectory(folder)).mode() & SET_GROUP;
                if (owner != null) {
                    LinuxFiles.setOwner(folder, owner.user(), owner.group());
                }
                Files.setAttribute(folder, "unix:mode", (mode & 01777) | handedDown);
            } else if (!there.isFolder()) {
                throw new NotDirectoryException("/" + root.relativize(folder));
            }
        }
        return folder;
    }
}
