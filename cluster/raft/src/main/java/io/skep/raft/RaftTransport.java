package io.skep.raft;

import io.skep.wire.RaftMessage;

/**
 * Transports Raft messages between managers. Implemented by the manager's gRPC server.
 *
 * <p>Messages may be lost, duplicated or reordered. An implementation must not block, must bound the bytes queued per
 * peer (by dropping the newest), and must verify the certificate of every sender that it names.
 */
public interface RaftTransport {
    /**
     * Delivers incoming messages until {@link #stop()}. Called once, before the first {@link #send}.
     *
     * @param receiver thread-safe and non-blocking
     */
    void start(Receiver receiver);

    /**
     * Sends a message or drops it; never blocks or throws.
     *
     * @param nodeId the node ID that the peer's certificate must contain
     * @param address the peer's last known host:port; a new address replaces the connection to the old one
     */
    void send(String nodeId, String address, RaftMessage message);

    /** Ends delivery and closes the connections. */
    void stop();

    /** Receives messages and connection events. */
    interface Receiver {
        /** Delivers a message from a peer that was authenticated by its certificate. */
        void received(String fromNodeId, RaftMessage message);

        /**
         * Reports that an established connection to a peer broke, whichever side opened it. If the peer is the leader
         * this starts an election almost immediately, so report the first sign (reset, end of stream), not a timeout.
         */
        void disconnected(String nodeId);
    }
}
