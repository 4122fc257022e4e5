package io.skep.manager.dispatcher;

import io.grpc.stub.StreamObserver;
import io.skep.control.model.ImagesInUse;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.wire.ListNeededImagesRequest;
import io.skep.wire.ListNeededImagesResponse;
import io.skep.wire.NeededImagesGrpc;

/** The NeededImages gRPC service: the images that services run now, or would run after a rollback. */
public final class NeededImagesService extends NeededImagesGrpc.NeededImagesImplBase {
    private final CommandRouter router;

    public NeededImagesService(CommandRouter router) {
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
}
