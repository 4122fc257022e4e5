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
}
