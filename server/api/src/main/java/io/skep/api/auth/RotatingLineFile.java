package io.skep.api.auth;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An append-only text file that only root can read. It is rotated when full, and the last {@link #OLD_FILES_MAX}
 * rotated files are kept. Not thread-safe.
 */
final class RotatingLineFile {
    static final int OLD_FILES_MAX = 4;
    private static final Logger LOG = LoggerFactory.getLogger(RotatingLineFile.class);

    private final Path file;
    private final long bytesMax;

    RotatingLineFile(Path file, long bytesMax) {
        this.file = file;
        this.bytesMax = bytesMax;
    }

    void add(byte[] line) throws IOException {
        if (Files.exists(file) && Files.size(file) + line.length >= bytesMax) {
            for (int i = OLD_FILES_MAX; i > 0; i--) {
                Path younger = i == 1 ? file : old(i - 1);
                if (Files.exists(younger)) {
                    Files.move(younger, old(i), StandardCopyOption.REPLACE_EXISTING);
                }
            }
        }
        try (OutputStream out = Channels.newOutputStream(FileChannel.open(
                file,
                Set.of(StandardOpenOption.CREATE, StandardOpenOption.APPEND),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))))) {
            byte[] whole = new byte[line.length + 1];
            System.arraycopy(line, 0, whole, 0, line.length);
            whole[line.length] = '\n';
            out.write(whole);
        }
    }

    /** Visits the lines of all files, oldest first. */
    void forEach(Consumer<String> reader) throws IOException {
        for (int age = OLD_FILES_MAX; age >= 0; age--) {
            try {
                byte[] text = Files.readAllBytes(age == 0 ? file : old(age));
                new String(text, StandardCharsets.UTF_8).lines().forEach(reader);
            } catch (NoSuchFileException e) {
                LOG.trace("audit: log file does not exist", e);
            }
        }
    }

    private Path old(int age) {
        return file.resolveSibling(file.getFileName() + "." + age);
    }
}
