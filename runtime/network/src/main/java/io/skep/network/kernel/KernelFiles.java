package io.skep.network.kernel;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads small files under /proc in a single read. Reading a sysctl in pieces would truncate a number to one digit. */
public final class KernelFiles {
    private static final int BYTES_MAX = 4096;

    private KernelFiles() {}

    /** Returns the content of a small file under /proc, without surrounding white space. */
    public static String read(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = new byte[BYTES_MAX];
            int length = in.read(bytes);
            return new String(bytes, 0, Math.max(0, length), StandardCharsets.UTF_8).strip();
        }
    }
}
