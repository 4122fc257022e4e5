package io.skep.manager.rpc;

import java.util.concurrent.CompletableFuture;

/**
 * Checks whether another manager's host is reachable by opening a TCP connection. The remote kernel responds, so this
 * immediately distinguishes a hung process from a dead host, however long existing connections have been interrupted.
 * Never blocks.
 */
@FunctionalInterface
public interface PeerProbe {
    /** The result of a connection attempt. */
    enum Result {
        /** The manager's port accepted the connection. */
        ACCEPTED,
        /** The host is up, but no manager is listening. */
        REFUSED,
        /** The connection attempt timed out. */
        NONE
    }

    /**
     * Opens a connection and closes it without sending anything.
     *
     * @param address host:port
     * @return completes within about a second; never fails
     */
    CompletableFuture<Result> probe(String address);
}
