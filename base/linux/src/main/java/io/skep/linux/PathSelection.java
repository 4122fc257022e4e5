package io.skep.linux;

import java.nio.file.Path;
import java.util.Set;

/** A directory or file, without some of the paths inside it. */
public interface PathSelection {
    /** Returns its path, without symbolic links. */
    Path root();

    /** Returns the paths that are left out, relative to the root. */
    Set<String> holes();

    default boolean contains(Path path) {
        return path.startsWith(root())
                && holes().stream().map(FileNames::path).map(root()::resolve).noneMatch(path::startsWith);
    }
}
