package io.skep.manager.rpc;

import io.grpc.Channel;

/** Provides gRPC channels to other managers. Never blocks. Thread-safe. */
@FunctionalInterface
public interface PeerChannels {
    /**
     * Returns the channel to a manager. Its calls fail while the manager is unreachable.
     *
     * @param nodeId the expected node ID, or {@link io.skep.certs.swarm.NodeIdentity#MANAGER_NAME} to accept any
     *     manager at the address
     * @param address host:port
     */
    Channel to(String nodeId, String address);

    /**
     * Like {@link #to}, but keeps a channel to another address unless it has failed. For background calls: after an
     * address change, Raft reaches a manager at an address that the membership does not have yet.
     */
    default Channel existingOrTo(String nodeId, String address) {
        return to(nodeId, address);
    }
}
