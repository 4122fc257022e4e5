package io.skep.manager;

/**
 * A connection from a node as the kernel knows it, which tells whether the node is there without asking the node: the
 * kernels of both sides exchange probes, at next to no cost, and the one of a program that ended closes its
 * connections.
 */
public interface Link {
    /**
     * Returns for how long the other side has left this one without a sign of life, or, when the connection is over,
     * how long ago it ended. A side that has been silent for longer than it should is asked for a sign at once, so the
     * next call may know more.
     */
    long silentNanos();

    /** Returns whether the connection lasts, as far as this side knows. */
    boolean isOpen();
}
