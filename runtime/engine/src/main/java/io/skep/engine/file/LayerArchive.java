package io.skep.engine.file;

import io.skep.common.Digests;
import io.skep.linux.NativeSha256;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;

/**
 * Creates an image layer from the upper directory of an overlay. The cost is proportional to the changes, whereas
 * comparing two file systems is proportional to the whole image.
 */
public final class LayerArchive {
    private static final int BUFFER_BYTES = 128 << 10;

    private LayerArchive() {}

    /** Returns the digest of the uncompressed layer. */
    public static String diffId(Path upper) throws IOException {
        return archive(upper, OutputStream.nullOutputStream());
    }

    /** Writes a compressed layer without closing the stream, and returns its {@link #diffId}. */
    public static String write(Path upper, OutputStream out) throws IOException {
        try (AdaptiveGzip gzip = new AdaptiveGzip(out)) {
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

    /** A gzip stream that suspends compression for a while after incompressible data, such as archives and pictures. */
    private static final class AdaptiveGzip extends GZIPOutputStream {
        private static final int LEVEL = 4;
        private static final long TRIAL_BYTES = 256 << 10;
        private static final long PAUSE_BYTES_MIN = 4 << 20;
        private static final long PAUSE_BYTES_MAX = 32 << 20;
        private static final double HARDLY = 0.9;

        private boolean paused;
        private long pauseBytes;
        private long readBefore;
        private long writtenBefore;

        AdaptiveGzip(OutputStream out) throws IOException {
            super(out, BUFFER_BYTES);
            def.setLevel(LEVEL);
        }

        @Override
        public void close() {
            def.end();
        }

        @Override
        public synchronized void write(byte[] bytes, int offset, int length) throws IOException {
            super.write(bytes, offset, length);
            long read = def.getBytesRead() - readBefore;
            if (read >= (paused ? pauseBytes : TRIAL_BYTES)) {
                if (!paused) {
                    boolean shrank = def.getBytesWritten() - writtenBefore <= HARDLY * read;
                    pauseBytes = shrank ? 0 : Math.clamp(2 * pauseBytes, PAUSE_BYTES_MIN, PAUSE_BYTES_MAX);
                }
                paused = !paused && pauseBytes > 0;
                def.setLevel(paused ? Deflater.NO_COMPRESSION : LEVEL);
                readBefore = def.getBytesRead();
                writtenBefore = def.getBytesWritten();
            }
        }
    }
}
