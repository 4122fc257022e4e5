package io.skep.linux;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** Finds executables in the {@code PATH} and in the sbin directories. */
public final class SearchPath {
    private static final String SBIN_DIRECTORIES = "/usr/sbin:/usr/local/sbin:/sbin";

    private SearchPath() {}

    /** Returns the path of an executable. A name without a slash is searched for. */
    public static Optional<String> find(String program) {
        if (program.indexOf('/') >= 0) {
            return Files.isExecutable(Path.of(program)) ? Optional.of(program) : Optional.empty();
        }
        String path = System.getenv().getOrDefault("PATH", "") + File.pathSeparator + SBIN_DIRECTORIES;
        for (String directory : path.split(File.pathSeparator, -1)) {
            Path file = Path.of(directory, program);
            if (!directory.isEmpty() && Files.isExecutable(file) && !Files.isDirectory(file)) {
                return Optional.of(file.toString());
            }
        }
        return Optional.empty();
    }
}
