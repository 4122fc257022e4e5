package io.skep.api.http;

import java.io.IOException;
import java.nio.ByteBuffer;

/** A response body that is written in chunks. */
public interface ResponseStream {
    /**
     * Sends a piece at once and returns when the connection took it.
     *
     * @throws IOException when the client is gone
     */
    void write(byte[] piece) throws IOException, InterruptedException;

    /** Sends a header and the start of an array as one piece. The caller may reuse the array afterwards. */
    default void write(byte[] header, byte[] payload, int length) throws IOException, InterruptedException {
        write(ByteBuffer.allocate(header.length + length)
                .put(header)
                .put(payload, 0, length)
                .array());
    }

    /** Calls the action once, on any thread, when the client has gone or the server stops; at once if that is so. */
    void onEnd(Runnable action);
}
