package io.skep.node;

import io.grpc.stub.StreamObserver;
import io.skep.manager.Manager;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.DescribeTakeoverRequest;
import io.skep.wire.DescribeTakeoverResponse;
import io.skep.wire.ManagerTakeoversGrpc;

/** The ManagerTakeovers gRPC service, from which a former manager learns that it has been replaced. */
final class TakeoverService extends ManagerTakeoversGrpc.ManagerTakeoversImplBase {
    private final Manager manager;

    TakeoverService(Manager manager) {
        this.manager = manager;
    }

    @Override
    public void describe(DescribeTakeoverRequest request, StreamObserver<DescribeTakeoverResponse> response) {
        response.onNext(describe(manager.localState(), request.getNodeId())
                .setHasLeader(manager.leadership().leaderId() != null)
                .build());
        response.onCompleted();
    }

    /** An unknown node may manage a cluster that was restored from a backup on purpose, and is left alone. */
    static DescribeTakeoverResponse.Builder describe(ClusterState state, String nodeId) {
        DescribeTakeoverResponse.Builder response = DescribeTakeoverResponse.newBuilder();
        Cluster cluster = state.cluster();
        if (cluster != null && cluster.hasTakeover()) {
            boolean removed = cluster.containsBlacklistedCertificates(nodeId);
            if (removed || state.nodes().get(nodeId) != null) {
                response.setTakeover(cluster.getTakeover()).setRemoved(removed);
            }
        }
        return response;
    }
}
