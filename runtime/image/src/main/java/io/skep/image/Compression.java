package io.skep.image;

import io.airlift.compress.v3.zstd.ZstdInputStream;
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

    /** What the strongest level of xz needs is 65 MB. */
    private static final int XZ_MEMORY_KILOBYTES = 80 << 10;

    static Compression detect(byte[] beginning) {
        if (startsWith(beginning, 0x1f, 0x8b)) {
            return GZIP;
        }
        if (startsWith(beginning, 0x28, 0xb5, 0x2f, 0xfd)) {
            return ZSTD;
        }
        if (startsWith(beginning, 'B', 'Z', 'h')) {
            return BZIP2;
        }
        return startsWith(beginning, 0xfd, '7', 'z', 'X', 'Z', 0) ? XZ : NONE;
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

    /** Returns the bytes without compression. */
    public static InputStream decompress(InputStream in) throws IOException {
        BufferedInputStream buffered = new BufferedInputStream(in, BUFFER_BYTES);
        buffered.mark(MAGIC_BYTES);
        byte[] beginning = buffered.readNBytes(MAGIC_BYTES);
        buffered.reset();
        return switch (detect(beginning)) {
            case NONE -> buffered;
            case GZIP -> new GZIPInputStream(buffered, BUFFER_BYTES);
            case ZSTD -> new ZstdInputStream(buffered);
            case BZIP2 -> new BZip2CompressorInputStream(buffered, true);
            case XZ -> new XZInputStream(buffered, XZ_MEMORY_KILOBYTES);
        };
    }
}
