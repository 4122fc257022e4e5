package io.skep.agent.exec;

import io.skep.wire.NetworkAttachmentConfig;

/**
 * Attaches standalone containers to swarm networks. Managers allocate the addresses and deliver them in a network
 * attachment task. Methods may block. Thread-safe.
 */
public interface NetworkAttacher {
    /**
     * Requests a network attachment.
     *
     * @return the ID of the attachment task that will carry the addresses
     * @throws TaskFailure if the request is rejected or no manager is reachable
     */
    String attach(NetworkAttachmentConfig wanted, String containerId) throws TaskFailure;

    /** Releases an attachment. An unknown attachment is not an error. */
    void detach(String taskId) throws TaskFailure;
}
