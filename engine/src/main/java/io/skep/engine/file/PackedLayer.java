package io.skep.engine.file;

import io.skep.common.Digests;
import io.skep.linux.NativeSha256;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;

/**
 * A layer of an image, packed from the folder that an overlay wrote to. That costs as much as was written, where a
 * comparison of two file systems costs as much as the whole image has.
 *
 * @param diffId its digest without compression
 */
public record PackedLayer(String digest, String diffId) {
    private static final int PIECE_BYTES = 128 << 10;

    /** Packs a folder into a new file. */
    public static PackedLayer of(Path upper, Path file) throws IOException {
        MessageDigest packed = NativeSha256.find().orElseGet(Digests::sha256);
        MessageDigest plain = NativeSha256.find().orElseGet(Digests::sha256);
        try (OutputStream stored = Files.newOutputStream(file);
                OutputStream gzip = new ThriftyGzip(new DigestOutputStream(stored, packed))) {
            TreeArchive.writeLayer(upper, new BufferedOutputStream(new DigestOutputStream(gzip, plain), PIECE_BYTES));
        }
        return new PackedLayer(Digests.name(packed.digest()), Digests.name(plain.digest()));
    }

    /** Gzip that only stores for a while after a stretch that hardly shrank, as archives and pictures do. */
    private static final class ThriftyGzip extends GZIPOutputStream {
        private static final int LEVEL = 4;
        private static final long TRIAL_BYTES = 256 << 10;
        private static final long PAUSE_BYTES = 4 << 20;
        private static final double HARDLY = 0.9;

        private boolean paused;
        private long readBefore;
        private long writtenBefore;

        ThriftyGzip(OutputStream out) throws IOException {
            super(out, PIECE_BYTES);
            def.setLevel(LEVEL);
        }

        @Override
        public synchronized void write(byte[] bytes, int offset, int length) throws IOException {
            if (Thread.currentThread().isInterrupted()) {
                throw new InterruptedIOException("the build was given up");
            }
            super.write(bytes, offset, length);
            long read = def.getBytesRead() - readBefore;
            if (read >= (paused ? PAUSE_BYTES : TRIAL_BYTES)) {
                paused = !paused && def.getBytesWritten() - writtenBefore > HARDLY * read;
                def.setLevel(paused ? Deflater.NO_COMPRESSION : LEVEL);
                readBefore = def.getBytesRead();
                writtenBefore = def.getBytesWritten();
            }
        }
    }
}
