package io.skep.common;

import java.io.IOException;
import java.io.InputStream;

/** A stream over a source that is read one chunk at a time, so that nothing stays open between reads. */
public final class ChunkedInput extends InputStream {
    /** Returns the bytes at an offset, or an empty array at the end. */
    @FunctionalInterface
    public interface Source {
        byte[] read(long offset) throws IOException;
    }

    private final Source source;
    private byte[] chunk = new byte[0];
    private int position;
    private long offset;

    public ChunkedInput(Source source) {
        this.source = source;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int from, int length) throws IOException {
        if (length > 0 && position == chunk.length) {
            chunk = source.read(offset);
            position = 0;
            offset += chunk.length;
            if (chunk.length == 0) {
                return -1;
            }
        }
        int count = Math.min(length, chunk.length - position);
        System.arraycopy(chunk, position, bytes, from, count);
        position += count;
        return count;
    }
}
