package io.skep.compose.file;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The files that a Compose file may refer to. Paths are absolute, or relative to the project directory. */
public interface ProjectFiles {
    enum Kind {
        MISSING,
        FILE,
        EXECUTABLE,
        EMPTY_DIRECTORY,
        DIRECTORY,
        /** A device, socket or pipe. */
        OTHER;

        public boolean isFile() {
            return this == FILE || this == EXECUTABLE;
        }
    }

    Kind kind(String path);

    /** Returns a file's size, or 0 if there is none. */
    long size(String path);

    /** Returns a file's permission bits. */
    int mode(String path);

    /**
     * Reads at most one byte more than {@link ComposeSource#BYTES_MAX}.
     *
     * @throws IOException with a message that names the file and the cause
     */
    byte[] read(String path) throws IOException;

    /** Like {@link #read}, for Compose files, variables and secrets, which a followed repository may encrypt. */
    default byte[] readDecrypted(String path) throws IOException {
        return read(path);
    }

    /** Returns the relative form of an absolute path inside the project directory, or null. */
    default @Nullable String inProject(String path) {
        return null;
    }

    /** Returns whether an absolute path has files on the computer of the user who deploys. */
    default boolean hasLocalFiles(String path) {
        return false;
    }

    /** Returns whether a file or directory is small and readable, as settings are. It opens no file. */
    default boolean isEasyToShip(String path) {
        return true;
    }

    /** Returns whether a path has all the names that another one has at its top level, as a copy of it does. */
    default boolean hasNamesOf(String path, String original) {
        return false;
    }

    /** Returns the name of a file in messages. */
    String describe(String path);

    /** Returns the absolute path, for a bind mount or a build. */
    String absolute(String path);

    /** Returns the directory that contains a file, relative to the project directory if possible. */
    String directoryOf(String path);
}
