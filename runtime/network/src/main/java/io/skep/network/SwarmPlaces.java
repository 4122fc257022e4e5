package io.skep.network;

import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.NetworkRecord;

/**
 * The port to the managers of a swarm, for containers that are no tasks and want to be in one of its networks. They
 * alone know all networks and give out addresses.
 */
public interface SwarmPlaces {
    /** A node that is part of no swarm. */
    SwarmPlaces NONE = new SwarmPlaces() {
        @Override
        public boolean isInSwarm() {
            return false;
        }

        @Override
        public boolean hasNetwork(String name) {
            return false;
        }

        @Override
        public Place attach(String network, String container, EndpointSettings asked) {
            throw new IllegalStateException("this node is not part of a swarm");
        }

        @Override
        public boolean detach(String container, String networkId) {
            return false;
        }
    };

    /**
     * What managers gave.
     *
     * @param settings as they were asked for, with the addresses
     */
    record Place(NetworkRecord network, EndpointSettings settings) {}

    /** Whether a name that nobody here knows may be that of a network of the swarm. */
    boolean isInSwarm();

    /**
     * Whether the swarm has a network of exactly this name; waits for the managers.
     *
     * @throws io.skep.common.EngineException when no manager answers
     */
    boolean hasNetwork(String name);

    /**
     * Gets a place for a container that is about to start; waits for the managers.
     *
     * @throws io.skep.common.EngineException when there is no such network, or it is not for such containers
     */
    Place attach(String network, String container, EndpointSettings asked);

    /** Gives a place back, without waiting; returns false when there is none. */
    boolean detach(String container, String networkId);
}
