package io.skep.manager.relay;

import io.grpc.stub.StreamObserver;
import io.skep.manager.rpc.RpcCaller;
import io.skep.wire.ClusterRegistryGrpc;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;

/** Relays cluster registry requests from other nodes to this manager's own node, adding the caller's node ID. */
public final class ClusterRegistryService extends ClusterRegistryGrpc.ClusterRegistryImplBase {
    private final NodeCallRelayService relay;
    private final String selfId;

    public ClusterRegistryService(NodeCallBroker calls, String selfId) {
        this.relay = new NodeCallRelayService(calls);
        this.selfId = selfId;
    }

    @Override
    public StreamObserver<NodeRequest> call(StreamObserver<NodeAnswer> response) {
        String client = RpcCaller.current().nodeId();
        return relay.call(
                response,
                first -> first.toBuilder()
                        .setNodeId(selfId)
                        .setRegistryClientId(client)
                        .build());
    }
}
