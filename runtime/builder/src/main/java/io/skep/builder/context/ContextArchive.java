package io.skep.builder.context;

import io.skep.common.EngineException;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.TreeArchive;
import io.skep.image.Compression;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** Extracts the build context of a classic client: a single tar archive, optionally compressed. */
public final class ContextArchive {
    private ContextArchive() {}

    /** Extracts an archive into a new directory, and returns the directory. */
    public static Path unpack(InputStream in, Path directory) throws IOException {
        Files.createDirectories(directory);
        BufferedInputStream plain = new BufferedInputStream(Compression.decompress(in));
        plain.mark(TreeArchive.BLOCK_BYTES);
        byte[] begin = plain.readNBytes(TreeArchive.BLOCK_BYTES);
        plain.reset();
        if (!TreeArchive.isArchive(begin) && !isEmpty(begin)) {
            throw new EngineException(
                    EngineException.Kind.INTERNAL, "Error processing tar file(exit status 1): unexpected EOF");
        }
        try (ConfinedRoot root = ConfinedRoot.of(directory)) {
            TreeArchive.extract(root, "", plain, false);
        }
        // Drain the rest of the request body.
        plain.transferTo(java.io.OutputStream.nullOutputStream());
        return directory;
    }

    /** An empty tar archive consists of zero blocks. */
    private static boolean isEmpty(byte[] begin) {
        for (byte each : begin) {
            if (each != 0) {
                return false;
            }
        }
        return begin.length == TreeArchive.BLOCK_BYTES;
    }
}
