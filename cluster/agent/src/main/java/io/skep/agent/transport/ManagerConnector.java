package io.skep.agent.transport;

import java.io.IOException;

/** Connects the task executor to a manager, with the credentials of this node. */
@FunctionalInterface
public interface ManagerConnector {
    /**
     * Starts connecting to a manager without waiting. The caller closes the connection.
     *
     * @throws IOException if no manager is known
     */
    ManagerTransport.Connection open() throws IOException;

    /** Like {@link #open}, but prefers the manager of the node's session, because any other may have just been lost. */
    default ManagerTransport.Connection openCurrent() throws IOException {
        return open();
    }
}
