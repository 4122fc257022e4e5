package io.skep.follow;

import io.skep.certs.PrivateFiles;
import io.skep.linux.AtomicFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.concurrent.ThreadLocalRandom;

/** A private directory for one step, deleted with its content when closed. */
record ScratchDirectory(Path path) implements Closeable {
    static ScratchDirectory in(Path parent) throws IOException {
        PrivateFiles.createDirectory(parent);
        // A short name, because the path of a socket is limited.
        Path path = parent.toRealPath()
                .resolve(HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextInt()));
        return new ScratchDirectory(Files.createDirectory(path));
    }

    @Override
    public void close() throws IOException {
        AtomicFiles.deleteTree(path);
    }
}
