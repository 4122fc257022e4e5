package io.skep.build;

import io.skep.build.dockerfile.Dockerfile;
import io.skep.build.dockerfile.IgnoreFile;
import io.skep.build.dockerfile.PathPatterns;
import io.skep.common.EngineException;
import io.skep.engine.file.Root;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Reads the Dockerfile and its like from a folder that a client sent, whose links lead nowhere else. */
public final class ContextFiles {
    private ContextFiles() {}

    /**
     * Removes the Dockerfile and the .dockerignore if that names them: clients of the classic door send both anyhow.
     */
    static void removeIgnored(Path folder, String dockerfile) throws IOException {
        PathPatterns ignored;
        try {
            ignored = new PathPatterns(
                    text(folder, ".dockerignore").map(IgnoreFile::patterns).orElse(List.of()));
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(".dockerignore is not understood: " + e.getMessage());
        }
        for (String name : List.of(Root.clean(dockerfile), ".dockerignore")) {
            if (ignored.match(name)) {
                try (Root root = Root.of(folder);
                        Root.Place place = root.place(name, false)) {
                    Files.deleteIfExists(place.path());
                }
            }
        }
    }

    /**
     * Returns the text of a file, if it is there.
     *
     * @throws EngineException when it is larger than a Dockerfile can be
     */
    public static Optional<String> text(Path folder, String name) throws IOException {
        try (Root root = Root.of(folder)) {
            int fd = root.open(Root.clean(name), LinuxFiles.O_PATH);
            try {
                Path file = Root.path(fd);
                if (!Files.isRegularFile(file) || Files.size(file) > Dockerfile.BYTES_MAX) {
                    throw EngineException.invalid(
                            "the Dockerfile (" + name + ") is no file of up to " + Dockerfile.BYTES_MAX + " bytes");
                }
                return Optional.of(new String(Files.readAllBytes(file), StandardCharsets.UTF_8));
            } finally {
                LinuxFiles.close(fd);
            }
        } catch (NoSuchFileException | NotDirectoryException e) {
            return Optional.empty();
        }
    }
}
