package io.skep.api.http;

import java.io.IOException;
import java.nio.ByteBuffer;

/** A response body that is written in chunks. */
public interface ResponseStream {
    /**
     * Sends a chunk immediately, and blocks until the connection has accepted it.
     *
     * @throws IOException if the client has disconnected
     */
    void write(byte[] piece) throws IOException, InterruptedException;

    /**
     * Sends a header and the first {@code length} payload bytes as one chunk. The caller may reuse the array
     * afterwards.
     */
    default void write(byte[] header, byte[] payload, int length) throws IOException, InterruptedException {
        write(ByteBuffer.allocate(header.length + length)
                .put(header)
                .put(payload, 0, length)
                .array());
    }

    /**
     * Runs the action once, on any thread, when the client disconnects or the server stops; immediately if that has
     * already happened.
     */
    void onEnd(Runnable action);
}
