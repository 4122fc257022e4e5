package io.skep.manager.rpc;

import io.grpc.Channel;

/** Provides gRPC channels to other managers. Never blocks. Thread-safe. */
@FunctionalInterface
public interface PeerChannels {
    /**
     * Returns the channel to a manager; calls on it fail while the manager cannot be reached.
     *
     * @param nodeId who must answer, or {@link io.skep.certs.swarm.NodeIdentity#MANAGER_NAME} for whichever manager
     *     serves at the address
     * @param address host:port
     */
    Channel to(String nodeId, String address);
}
