package io.skep.api.http;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A bidirectional stream, as used by attach and exec. */
public interface DuplexStream extends ResponseStream {
    /**
     * Tells the client that the stream begins; what is written before waits for it.
     *
     * @param contentType of what is written
     */
    void begin(String contentType);

    /**
     * Waits for the next bytes of the client.
     *
     * @return null when the client has ended its sending
     * @throws IOException when the client is gone
     */
    byte @Nullable [] read() throws IOException, InterruptedException;
}
