package io.skep.network;

import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.NetworkRecord;
import org.jspecify.annotations.Nullable;

/**
 * Requests swarm network attachments for standalone containers from the managers, which alone know all networks and
 * allocate their addresses.
 */
public interface SwarmNetworkAttacher {
    /** The attacher of a node that is not in a swarm. */
    SwarmNetworkAttacher NONE = new SwarmNetworkAttacher() {
        @Override
        public boolean isInSwarm() {
            return false;
        }

        @Override
        public boolean hasNetwork(String name) {
            return false;
        }

        @Override
        public SwarmAttachment attach(String network, String container, EndpointSettings requested) {
            throw new IllegalStateException("this node is not part of a swarm");
        }

        @Override
        public boolean detach(String container, String networkId) {
            return false;
        }
    };

    /**
     * An attachment that the managers have allocated.
     *
     * @param settings the requested settings, with the allocated addresses
     * @param nodeLocal the request for this node's instance of the network, unless that is an overlay
     */
    record SwarmAttachment(
            NetworkRecord network,
            EndpointSettings settings,
            @Nullable CreateNetwork nodeLocal) {
        public SwarmAttachment(NetworkRecord network, EndpointSettings settings) {
            this(network, settings, null);
        }
    }

    /** Whether this node is in a swarm, so that an unknown name may be a swarm network. */
    boolean isInSwarm();

    /**
     * Whether the swarm has a network of exactly this name; waits for the managers.
     *
     * @throws io.skep.common.EngineException when no manager answers
     */
    boolean hasNetwork(String name);

    /**
     * Requests an attachment for a container that is about to start; waits for the managers.
     *
     * @throws io.skep.common.EngineException if the network does not exist or is not attachable
     */
    SwarmAttachment attach(String network, String container, EndpointSettings requested);

    /** Releases an attachment without waiting; returns false if there is none. */
    boolean detach(String container, String networkId);
}
