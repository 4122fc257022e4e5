package io.skep.manager;

import io.grpc.stub.StreamObserver;
import io.skep.wire.ClusterRegistryGrpc;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;

/** Relays cluster registry requests from other nodes to this manager's own node, adding the caller's node ID. */
final class ClusterRegistryService extends ClusterRegistryGrpc.ClusterRegistryImplBase {
    private final NodeCallRelayService relay;
    private final String selfId;

    ClusterRegistryService(NodeCalls calls, String selfId) {
        this.relay = new NodeCallRelayService(calls);
        this.selfId = selfId;
    }

    @Override
    public StreamObserver<NodeRequest> call(StreamObserver<NodeAnswer> response) {
        String client = Caller.current().nodeId();
        return relay.call(
                response,
                first -> first.toBuilder()
                        .setNodeId(selfId)
                        .setRegistryClientId(client)
                        .build());
    }
}
