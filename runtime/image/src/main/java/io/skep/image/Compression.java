package io.skep.image;

import io.skep.linux.NativeZstdStream;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.GZIPInputStream;
import org.apache.commons.compress.compressors.bzip2.BZip2CompressorInputStream;
import org.tukaani.xz.XZInputStream;

/** A compression format, detected from the magic bytes of a stream. */
public enum Compression {
    NONE,
    GZIP,
    ZSTD,
    BZIP2,
    XZ;

    static final int MAGIC_BYTES = 6;
    private static final int BUFFER_BYTES = 64 << 10;

    /** The strongest level of xz needs 65 MB of the heap. Running out of heap would stop the daemon. */
    private static final int XZ_MEMORY_KILOBYTES =
            (int) (Math.min(80 << 20, Runtime.getRuntime().maxMemory() / 4 * 3) >> 10);

    static Compression detect(byte[] beginning) {
        if (startsWith(beginning, 0x1f, 0x8b)) {
            return GZIP;
        }
        if (startsWith(beginning, 0x28, 0xb5, 0x2f, 0xfd) || isSkippableZstdFrame(beginning)) {
            return ZSTD;
        }
        if (startsWith(beginning, 'B', 'Z', 'h')) {
            return BZIP2;
        }
        return startsWith(beginning, 0xfd, '7', 'z', 'X', 'Z', 0) ? XZ : NONE;
    }

    /** pzstd output starts with a skippable frame. The low four bits of its magic number vary. */
    private static boolean isSkippableZstdFrame(byte[] bytes) {
        return bytes.length > 0 && startsWith(bytes, 0x50 | (bytes[0] & 0x0f), 0x2a, 0x4d, 0x18);
    }

    private static boolean startsWith(byte[] bytes, int... wanted) {
        if (bytes.length < wanted.length) {
            return false;
        }
        for (int i = 0; i < wanted.length; i++) {
            if ((bytes[i] & 0xff) != wanted[i]) {
                return false;
            }
        }
        return true;
    }

    /** Detects the compression format and returns a decompressing stream. */
    public static InputStream decompress(InputStream in) throws IOException {
        BufferedInputStream buffered = new BufferedInputStream(in, BUFFER_BYTES);
        buffered.mark(MAGIC_BYTES);
        byte[] beginning = buffered.readNBytes(MAGIC_BYTES);
        buffered.reset();
        return switch (detect(beginning)) {
            case NONE -> buffered;
            case GZIP -> new GZIPInputStream(buffered, BUFFER_BYTES);
            case ZSTD -> NativeZstdStream.open(buffered).orElseGet(() -> new JavaZstdStream(buffered));
            case BZIP2 -> new BZip2CompressorInputStream(buffered, true);
            case XZ -> new XZInputStream(buffered, XZ_MEMORY_KILOBYTES);
        };
    }
}
