package io.skep.builder.context;

import io.skep.builder.dockerfile.Dockerfile;
import io.skep.builder.dockerfile.IgnoreFile;
import io.skep.builder.dockerfile.PathPatterns;
import io.skep.builder.dockerfile.SourceText;
import io.skep.common.EngineException;
import io.skep.common.text.TextDecoder;
import io.skep.engine.file.ConfinedRoot;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads the Dockerfile and .dockerignore from a context directory. Symbolic links cannot escape the directory. */
public final class ContextFiles {
    private static final String IGNORE_FILE = ".dockerignore";

    private ContextFiles() {}

    /**
     * Removes the ignored files that a classic client sent: it always sends the Dockerfile and the .dockerignore, and
     * it excludes nothing if the .dockerignore is not UTF-8.
     */
    public static void removeIgnored(Path directory, String dockerfile) throws IOException {
        byte[] bytes = bytes(directory, IGNORE_FILE).orElse(new byte[0]);
        PathPatterns ignored;
        try {
            ignored = new PathPatterns(IgnoreFile.patterns(SourceText.decode(IGNORE_FILE, bytes)));
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid("failed to parse .dockerignore: " + e.getMessage());
        }
        if (!TextDecoder.charset(bytes).equals(StandardCharsets.UTF_8)) {
            removeAll(directory, ignored);
            return;
        }
        for (String name : List.of(ConfinedRoot.clean(dockerfile), IGNORE_FILE)) {
            if (ignored.matchesPath(name)) {
                try (ConfinedRoot root = ConfinedRoot.of(directory);
                        ConfinedRoot.Entry place = root.entry(name, false)) {
                    Files.deleteIfExists(place.path());
                }
            }
        }
    }

    private static void removeAll(Path directory, PathPatterns ignored) throws IOException {
        List<Path> paths;
        try (Stream<Path> tree = Files.walk(directory)) {
            paths = tree.skip(1).toList();
        }
        for (Path path : paths.reversed()) {
            if (ignored.matchesPath(directory.relativize(path).toString())) {
                try {
                    Files.delete(path);
                } catch (DirectoryNotEmptyException e) {
                    // An exception pattern keeps a file in this directory.
                }
            }
        }
    }

    /**
     * Returns a file's text, or empty if the file does not exist.
     *
     * @throws EngineException if it exceeds the Dockerfile size limit
     */
    public static Optional<String> text(Path directory, String name) throws IOException {
        return bytes(directory, name).map(bytes -> SourceText.decode(name, bytes));
    }

    private static Optional<byte[]> bytes(Path directory, String name) throws IOException {
        try (ConfinedRoot root = ConfinedRoot.of(directory)) {
            int fd = root.open(ConfinedRoot.clean(name), LinuxFiles.O_PATH);
            try {
                Path file = ConfinedRoot.path(fd);
                if (!Files.isRegularFile(file) || Files.size(file) > Dockerfile.BYTES_MAX) {
                    throw EngineException.invalid("invalid Dockerfile \"" + name
                            + "\": expected a regular file of at most " + Dockerfile.BYTES_MAX + " bytes");
                }
                return Optional.of(Files.readAllBytes(file));
            } finally {
                LinuxFiles.close(fd);
            }
        } catch (NoSuchFileException | NotDirectoryException e) {
            return Optional.empty();
        }
    }
}
