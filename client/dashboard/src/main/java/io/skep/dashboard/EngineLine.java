package io.skep.dashboard;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/** One connection to the engine's API, as bytes. */
public interface EngineLine extends AutoCloseable {
    /** Makes connections; the page's user is who the engine sees. */
    @FunctionalInterface
    interface Dialer {
        EngineLine dial() throws IOException;
    }

    InputStream input();

    OutputStream output();

    /** Whether the other side has not ended it yet, as far as is known. */
    boolean isOpen();

    /** Returns why there is no engine at the other end, once the input has ended without a byte. */
    String complaint();

    /** Ends it at once, also for a thread that reads from it. */
    @Override
    void close();
}
