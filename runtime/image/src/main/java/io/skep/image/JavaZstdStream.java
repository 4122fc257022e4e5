package io.skep.image;

import io.airlift.compress.v3.MalformedInputException;
import io.airlift.compress.v3.zstd.ZstdInputStream;
import java.io.IOException;
import java.io.InputStream;

/** Decompresses Zstandard on a host without libzstd. It reads neither skippable frames nor windows above 8 MiB. */
final class JavaZstdStream extends InputStream {
    private final InputStream in;

    JavaZstdStream(InputStream compressed) {
        this.in = new ZstdInputStream(compressed);
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        try {
            return in.read(bytes, offset, length);
        } catch (MalformedInputException e) {
            throw new IOException(
                    "zstd: " + e.getMessage() + "; if the data is from pzstd or zstd --long, install libzstd"
                            + " (apt install libzstd1) and restart skepd",
                    e);
        }
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
