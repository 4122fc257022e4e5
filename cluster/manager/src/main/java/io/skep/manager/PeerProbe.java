package io.skep.manager;

import java.util.concurrent.CompletableFuture;

/**
 * The port through which a manager asks the machine of another one for a sign of life. It is the kernel there that
 * answers, so a program that hangs is told from a machine that is gone, at once and however long a connection to it has
 * been interrupted. Never blocks.
 */
@FunctionalInterface
public interface PeerProbe {
    /** What became of a connection that was tried. */
    enum Answer {
        /** The machine takes connections for the manager. */
        ACCEPTED,
        /** The machine is there, and no manager runs on it. */
        REFUSED,
        /** Nobody answered in time. */
        NONE
    }

    /**
     * Tries a new connection, and ends it without a word.
     *
     * @param address host:port
     * @return completed within about a second; never fails
     */
    CompletableFuture<Answer> probe(String address);
}
