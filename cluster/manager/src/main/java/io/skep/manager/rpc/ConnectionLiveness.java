package io.skep.manager.rpc;

/**
 * The TCP-level liveness of a node's connection. It needs no RPC: the two kernels exchange keepalive probes at almost
 * no cost, and the kernel closes the connections of a process that exits.
 */
public interface ConnectionLiveness {
    /**
     * Returns how long the peer has been unresponsive or, for a closed connection, how long ago it closed. An overdue
     * peer is probed immediately, so the next call may know more.
     */
    long idleNanos();

    /** Returns whether the connection is open, as far as this side knows. */
    boolean isOpen();

    /** Returns whether the connection was closed while its peer's host responded, as when a process exits. */
    default boolean hasExited() {
        return !isOpen();
    }
}
