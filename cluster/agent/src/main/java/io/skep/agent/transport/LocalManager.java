package io.skep.agent.transport;

import io.skep.wire.Peer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The manager that runs on the same node as the agent, if any. */
public interface LocalManager {
    /** Returns its address, which is preferred while it is reachable, or null if there is no local manager. */
    @Nullable
    Peer peer();

    /**
     * Returns the other managers that it knows. While it is not serving, the node receives no manager list, and these
     * may be the only managers that can tell the node its role.
     */
    List<Peer> otherManagers();

    /** Opens a connection to it that bypasses the network, or returns null if that is not possible. */
    default ManagerTransport.@Nullable Connection openInProcess() {
        return null;
    }
}
