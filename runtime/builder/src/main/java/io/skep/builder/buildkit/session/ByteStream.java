package io.skep.builder.buildkit.session;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A bidirectional byte stream. */
public interface ByteStream {
    /** Blocks until bytes arrive. Returns null at the end of the stream. */
    byte @Nullable [] read() throws IOException, InterruptedException;

    /** Sends bytes, and blocks until the connection has accepted them. */
    void write(byte[] bytes) throws IOException, InterruptedException;
}
