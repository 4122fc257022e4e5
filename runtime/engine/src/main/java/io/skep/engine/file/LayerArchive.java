package io.skep.engine.file;

import io.skep.common.Digests;
import io.skep.linux.NativeDeflate;
import io.skep.linux.NativeSha256;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.Optional;

/**
 * Creates an image layer from the upper directory of an overlay. The cost is proportional to the changes, whereas
 * comparing two file systems is proportional to the whole image.
 */
public final class LayerArchive {
    private static final int BUFFER_BYTES = 128 << 10;

    /** Each takes about 1 MiB, and a build compresses the layers of several stages at once. */
    private static final int THREADS_MAX = 4;

    private LayerArchive() {}

    /** Returns the digest of the uncompressed layer. */
    public static String diffId(Path upper) throws IOException {
        return archive(upper, OutputStream.nullOutputStream());
    }

    /**
     * Writes a compressed layer without closing the stream, and returns its {@link #diffId}.
     *
     * @param reproducible whether other hosts must produce the same compressed bytes
     */
    public static String write(Path upper, OutputStream out, boolean reproducible) throws IOException {
        int threads = Math.min(Runtime.getRuntime().availableProcessors(), THREADS_MAX);
        try (ParallelGzip gzip =
                new ParallelGzip(out, threads, reproducible ? Optional.empty() : NativeDeflate.find())) {
            String diffId = archive(upper, gzip);
            gzip.finish();
            return diffId;
        }
    }

    private static String archive(Path upper, OutputStream out) throws IOException {
        MessageDigest sha256 = NativeSha256.find().orElseGet(Digests::sha256);
        OutputStream hashed = new DigestOutputStream(out, sha256) {
            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                if (Thread.currentThread().isInterrupted()) {
                    throw new InterruptedIOException("build cancelled");
                }
                super.write(bytes, offset, length);
            }
        };
        TreeArchive.writeLayer(upper, new BufferedOutputStream(hashed, BUFFER_BYTES));
        return Digests.format(sha256.digest());
    }
}
