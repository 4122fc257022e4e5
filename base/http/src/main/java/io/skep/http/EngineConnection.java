package io.skep.http;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/** A raw connection to the daemon's API. */
public interface EngineConnection extends AutoCloseable {
    /** Opens connections to the daemon with the credentials of the user. */
    @FunctionalInterface
    interface Dialer {
        EngineConnection dial() throws IOException;
    }

    InputStream input();

    OutputStream output();

    /** Returns whether the peer has not closed it yet, as far as is known. */
    boolean isOpen();

    /** Returns why there is no engine at the other end, once the input has ended without a byte. */
    String errorOutput();

    /** Ends it at once, also for a thread that reads from it. */
    @Override
    void close();
}
