package io.skep.node;

import io.grpc.stub.BlockingClientCall;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;

/** Serves the API requests that managers forward to this node. */
@FunctionalInterface
public interface NodeCallResponder {
    /**
     * Serves one request, and returns when it has ended.
     *
     * @param callId identifies the request that is waiting on the manager
     */
    void handle(SwarmNode self, String callId, BlockingClientCall<NodeAnswer, NodeRequest> call);
}
