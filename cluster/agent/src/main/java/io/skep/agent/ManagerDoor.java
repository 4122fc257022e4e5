package io.skep.agent;

import java.io.IOException;

/** The port through which what runs containers reaches managers, with the credentials of this node. */
@FunctionalInterface
public interface ManagerDoor {
    /**
     * Begins to connect to a manager and does not wait for it; whoever asks closes it.
     *
     * @throws IOException when no manager is known
     */
    ManagerTransport.Connection open() throws IOException;
}
