package io.skep.engine.copy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;

/** Creates temporary files that have no name, so that not even a crash leaves them behind. */
final class ScratchFiles {
    private ScratchFiles() {}

    static RandomAccessFile create(Path directory) throws IOException {
        Path path = Files.createTempFile(directory, "scratch", null);
        try {
            return new RandomAccessFile(path.toFile(), "rw");
        } finally {
            Files.delete(path);
        }
    }
}
