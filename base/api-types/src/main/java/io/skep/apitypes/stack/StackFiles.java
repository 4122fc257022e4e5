package io.skep.apitypes.stack;

import com.google.protobuf.ByteString;
import java.util.List;

/**
 * The files of a Compose project as they were written, and the options with which they were read. Paths are absolute,
 * or start at the project directory.
 *
 * @param origin where the owner keeps them
 * @param files at most 256 KiB in all; none if the project exceeds that
 * @param composeFiles the paths of the Compose files, of which later ones override earlier ones
 * @param envFiles the paths of the files that are read instead of {@code .env}
 * @param omitted the paths that the stack uses, but that are not among the files; those of directories end with a slash
 * @param profiles the active profiles
 * @param ignoredKeys the keys that are left out
 */
public record StackFiles(
        Origin origin,
        List<File> files,
        List<String> composeFiles,
        List<String> envFiles,
        List<String> omitted,
        List<String> profiles,
        List<String> ignoredKeys) {
    public static final int BYTES_MAX = 256 << 10;

    /**
     * Where files were deployed from. All fields are empty for files that only the cluster has.
     *
     * @param host the name of the computer, if it is known
     * @param directory the project directory on that computer
     * @param commit the commit of a followed repository
     */
    public record Origin(String host, String directory, String commit) {
        public static final Origin NONE = new Origin("", "", "");
    }

    /**
     * One file.
     *
     * @param path such as {@code compose.yaml} or {@code ../common.env}
     * @param kind how it is used
     * @param mode its permission bits
     * @param content its bytes
     */
    public record File(String path, Kind kind, int mode, ByteString content) {
        /** Omits the content. */
        @Override
        public String toString() {
            return path;
        }
    }

    /** How a file is used. */
    public enum Kind {
        /** A Compose file. */
        COMPOSE,
        /** A file of variables or labels. */
        VARIABLES,
        /** The variables that came from the shell, in the syntax of {@code .env}. They override all others. */
        SHELL,
        /** Any other file, such as that of a config. */
        OTHER,
        /** A value of a newer release. */
        UNKNOWN
    }

    public long contentBytes() {
        return files.stream().mapToLong(file -> file.content().size()).sum();
    }

    public StackFiles withOrigin(Origin other) {
        return new StackFiles(other, files, composeFiles, envFiles, omitted, profiles, ignoredKeys);
    }

    public StackFiles withFiles(List<File> kept, List<String> others) {
        return new StackFiles(origin, kept, composeFiles, envFiles, others, profiles, ignoredKeys);
    }
}
