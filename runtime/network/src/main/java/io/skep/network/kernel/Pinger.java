package io.skep.network.kernel;

import java.io.IOException;
import java.net.InetAddress;
import java.util.List;

/** Checks whether other hosts are reachable. */
public interface Pinger extends AutoCloseable {
    /** Sends a ping without waiting for the reply. */
    void ping(InetAddress host) throws IOException;

    /** Returns the hosts that have replied since the last call. */
    List<InetAddress> replies() throws IOException;

    @Override
    void close() throws IOException;
}
