package io.skep.network.kernel;

import java.io.IOException;
import java.net.InetAddress;
import java.util.List;

/** Asks other hosts whether they are there. */
public interface Echo extends AutoCloseable {
    /** Asks a host; the answer can be fetched later. */
    void ask(InetAddress host) throws IOException;

    /** Returns who has answered since the last call. */
    List<InetAddress> answers() throws IOException;

    @Override
    void close() throws IOException;
}
