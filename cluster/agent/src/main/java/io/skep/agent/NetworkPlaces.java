package io.skep.agent;

import io.skep.wire.NetworkAttachmentConfig;

/**
 * The port to managers for containers that are no tasks and want to be in a network of the swarm: managers give them
 * addresses, and tell them by a task of its own kind. May wait; called by any thread.
 */
public interface NetworkPlaces {
    /**
     * Asks for a place.
     *
     * @return the id of the task that will tell the addresses
     * @throws TaskFailure when managers refuse, or none answers
     */
    String attach(NetworkAttachmentConfig wanted, String containerId) throws TaskFailure;

    /** Gives a place back; one that managers do not know any more is none. */
    void detach(String taskId) throws TaskFailure;
}
