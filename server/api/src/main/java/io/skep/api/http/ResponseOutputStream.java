package io.skep.api.http;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.util.Arrays;

/** Adapts a response body to an {@link OutputStream}. Each write is sent immediately as one chunk. */
public final class ResponseOutputStream extends OutputStream {
    /** Each write blocks until its chunk is sent, so larger chunks mean fewer waits. */
    private static final int PIECE_BYTES = 256 << 10;

    private final ResponseStream out;

    public ResponseOutputStream(ResponseStream out) {
        this.out = out;
    }

    /** Returns a stream that buffers small writes into larger chunks. */
    public static OutputStream buffered(ResponseStream out) {
        return new BufferedOutputStream(new ResponseOutputStream(out), PIECE_BYTES);
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        try {
            out.write(Arrays.copyOfRange(bytes, offset, offset + length));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the daemon is shutting down");
        }
    }
}
