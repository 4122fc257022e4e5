package io.skep.agent.exec;

import java.net.InetAddress;

/**
 * The ID and addresses of this node.
 *
 * @param nodeId the node ID in the swarm
 * @param listen the listen address for other nodes; may be the unspecified address
 * @param advertised the advertise address
 * @param data the data path address for container traffic between nodes
 */
public record NodeAddresses(String nodeId, InetAddress listen, InetAddress advertised, InetAddress data) {}
