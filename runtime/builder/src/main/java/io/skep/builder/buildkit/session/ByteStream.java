package io.skep.builder.buildkit.session;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A bidirectional byte stream. */
public interface ByteStream {
    /** Waits for the next bytes; null when no more come. */
    byte @Nullable [] read() throws IOException, InterruptedException;

    /** Sends bytes and returns when the connection took them. */
    void write(byte[] bytes) throws IOException, InterruptedException;
}
