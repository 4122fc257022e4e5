package io.skep.agent;

import io.grpc.Channel;
import io.grpc.Status;
import io.skep.wire.SessionMessage;

/** Receives agent events. Called on the agent's serial executor, so methods must not block. */
public interface AgentListener {
    /** A manager accepted this node. */
    void onRegistered();

    /** A manager sent the current node object, manager list and keys. */
    void onSessionMessage(SessionMessage message);

    /**
     * A session closed or failed to open; the agent will reconnect.
     *
     * @param registered whether the manager had accepted the node
     */
    void onDisconnected(boolean registered, Status status);

    /**
     * A manager has a container API call for this node.
     *
     * @param manager the channel on which to accept and answer the call, valid until the session closes
     */
    default void onNodeCall(String callId, Channel manager) {}
}
