package io.skep.manager.dispatcher;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.control.model.ImageKeepers;
import io.skep.control.model.ImagesInUse;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.RpcCaller;
import io.skep.manager.rpc.VersionWatch;
import io.skep.store.ClusterState;
import io.skep.wire.ImageDuties;
import io.skep.wire.ImageDuty;
import io.skep.wire.ListNeededImagesRequest;
import io.skep.wire.ListNeededImagesResponse;
import io.skep.wire.NeededImagesGrpc;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** The NeededImages gRPC service: the images that services run now, or would run after a rollback. */
public final class NeededImagesService extends NeededImagesGrpc.NeededImagesImplBase {
    /** Finding the duties reads all services, so commits are collected for this long. */
    private static final Duration RECHECK_DELAY = Duration.ofSeconds(1);

    private final CommandRouter router;
    private final Supplier<ClusterState> localState;
    private final VersionWatch versions;
    private final ScheduledExecutorService executor;

    public NeededImagesService(
            CommandRouter router,
            Supplier<ClusterState> localState,
            VersionWatch versions,
            ScheduledExecutorService executor) {
        this.versions = versions;
        this.executor = executor;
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

    @Override
    public void awaitOtherDuties(ImageDuties known, StreamObserver<ImageDuties> response) {
        DutyWait wait =
                new DutyWait(RpcCaller.current().nodeId(), known, (ServerCallStreamObserver<ImageDuties>) response);
        wait.response.setOnCancelHandler(wait::cancel);
        wait.check();
    }

    /** One call, which costs nothing while the state does not change. */
    private final class DutyWait {
        private final String nodeId;
        private final ImageDuties known;
        private final ServerCallStreamObserver<ImageDuties> response;
        private CompletableFuture<Void> nextCommit = new CompletableFuture<>();

        DutyWait(String nodeId, ImageDuties known, ServerCallStreamObserver<ImageDuties> response) {
            this.nodeId = nodeId;
            this.known = known;
            this.response = response;
        }

        synchronized void check() {
            if (response.isCancelled()) {
                return;
            }
            ClusterState state = localState.get();
            List<ImageDuty> duties = ImageKeepers.duties(state, nodeId);
            if (duties.equals(known.getDutiesList())) {
                nextCommit = versions.reached(state.version() + 1);
                var _ = nextCommit.thenRun(() -> {
                    var _ = executor.schedule(this::check, RECHECK_DELAY.toMillis(), TimeUnit.MILLISECONDS);
                });
            } else {
                response.onNext(ImageDuties.newBuilder().addAllDuties(duties).build());
                response.onCompleted();
            }
        }

        synchronized void cancel() {
            nextCommit.cancel(false);
        }
    }
}
