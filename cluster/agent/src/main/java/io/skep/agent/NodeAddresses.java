package io.skep.agent;

import java.net.InetAddress;

/**
 * How this node is reached.
 *
 * @param nodeId in its swarm
 * @param listen where it listens for other nodes; may be the unspecified address
 * @param advertised as others know it
 * @param data for packets between containers of different nodes
 */
public record NodeAddresses(String nodeId, InetAddress listen, InetAddress advertised, InetAddress data) {}
