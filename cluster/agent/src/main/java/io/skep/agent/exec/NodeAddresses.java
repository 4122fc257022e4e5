package io.skep.agent.exec;

import java.net.InetAddress;
import java.util.List;
import java.util.function.Supplier;

/**
 * The ID and addresses of this node.
 *
 * @param nodeId the node ID in the swarm
 * @param listen the listen address for other nodes; may be the unspecified address
 * @param advertised the advertise address
 * @param data the data path address for container traffic between nodes
 * @param dockerEngines on a manager, the current addresses of the Docker Engines in the swarm; does not block
 */
public record NodeAddresses(
        String nodeId,
        InetAddress listen,
        InetAddress advertised,
        InetAddress data,
        Supplier<List<InetAddress>> dockerEngines) {}
