package io.skep.manager.dispatcher;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.skep.control.model.ImageKeepers;
import io.skep.control.model.ImagesInUse;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.RpcCaller;
import io.skep.store.ClusterState;
import io.skep.wire.ImageDuties;
import io.skep.wire.ListNeededImagesRequest;
import io.skep.wire.ListNeededImagesResponse;
import io.skep.wire.NeededImagesGrpc;
import java.util.function.Supplier;

/** The NeededImages gRPC service: the images that services run now, or would run after a rollback. */
public final class NeededImagesService extends NeededImagesGrpc.NeededImagesImplBase {
    private final CommandRouter router;
    private final Supplier<ClusterState> localState;

    public NeededImagesService(CommandRouter router, Supplier<ClusterState> localState) {
        this.localState = localState;
        this.router = router;
    }

    @Override
    public void list(ListNeededImagesRequest request, StreamObserver<ListNeededImagesResponse> response) {
        AsyncResponses.send(
                router.read(),
                response,
                state -> ListNeededImagesResponse.newBuilder()
                        .addAllImages(ImagesInUse.ofCluster(state))
                        .build());
    }

    @Override
    public void duties(ListNeededImagesRequest request, StreamObserver<ImageDuties> response) {
        String nodeId = RpcCaller.current().nodeId();
        ClusterState state = localState.get();
        if (state.nodes().get(nodeId) == null) {
            // An empty list would make the node give up its copies.
            response.onError(Status.UNAVAILABLE
                    .withDescription("this manager has not caught up yet")
                    .asRuntimeException());
            return;
        }
        response.onNext(ImageDuties.newBuilder()
                .addAllDuties(ImageKeepers.duties(state, nodeId))
                .build());
        response.onCompleted();
    }
}
