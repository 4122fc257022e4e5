package io.skep.manager.dispatcher;

import io.grpc.stub.StreamObserver;
import io.skep.control.data.verdict.StandbyTaskSpecs;
import io.skep.manager.rpc.RpcCaller;
import io.skep.store.ClusterState;
import io.skep.wire.ListStandbyTasksRequest;
import io.skep.wire.ListStandbyTasksResponse;
import io.skep.wire.StandbyTasksGrpc;
import java.util.function.Supplier;

/** The StandbyTasks gRPC service: the tasks that the caller has to be ready to start. */
public final class StandbyTasksService extends StandbyTasksGrpc.StandbyTasksImplBase {
    private final Supplier<ClusterState> state;

    public StandbyTasksService(Supplier<ClusterState> state) {
        this.state = state;
    }

    @Override
    public void list(ListStandbyTasksRequest request, StreamObserver<ListStandbyTasksResponse> response) {
        response.onNext(ListStandbyTasksResponse.newBuilder()
                .addAllTasks(
                        StandbyTaskSpecs.of(state.get(), RpcCaller.current().nodeId()))
                .build());
        response.onCompleted();
    }
}
