package io.skep.api.http;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A bidirectional stream, as used by attach and exec. */
public interface DuplexStream extends ResponseStream {
    /** Sends the response headers. Writes block until this is called. */
    void begin(String contentType);

    /**
     * Blocks until the client sends bytes.
     *
     * @return null if the client has closed its sending side
     * @throws IOException if the client has disconnected
     */
    byte @Nullable [] read() throws IOException, InterruptedException;
}
