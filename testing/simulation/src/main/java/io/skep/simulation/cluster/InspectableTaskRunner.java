package io.skep.simulation.cluster;

import io.skep.agent.task.TaskRunner;
import io.skep.wire.EncryptionKey;
import java.util.Collection;
import java.util.List;

/** The task runner of one daemon process, with the accessors that the checks need. */
interface InspectableTaskRunner extends TaskRunner {
    /** Returns the IDs of the tasks that have any state on the node. */
    Collection<String> tasks();

    /** Returns the ids of the secrets and configs that the node has. */
    Collection<String> dependencies();

    /** Returns the gossip and IPsec keys that the node uses. */
    List<EncryptionKey> networkKeys();

    /** Called when the daemon crashes. */
    void crash();
}
