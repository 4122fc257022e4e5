package io.skep.manager.dispatcher;

import io.grpc.stub.StreamObserver;
import io.skep.control.model.CommandException;
import io.skep.control.model.IdSource;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.RpcCaller;
import io.skep.store.ClusterState;
import io.skep.wire.AttachNetwork;
import io.skep.wire.AttachNetworkRequest;
import io.skep.wire.AttachNetworkResponse;
import io.skep.wire.Command;
import io.skep.wire.DetachNetwork;
import io.skep.wire.DetachNetworkRequest;
import io.skep.wire.DetachNetworkResponse;
import io.skep.wire.ResourceAllocatorGrpc;
import io.skep.wire.Task;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** The ResourceAllocator gRPC service, through which engines attach standalone containers to swarm networks. */
public final class NetworkAttachmentService extends ResourceAllocatorGrpc.ResourceAllocatorImplBase {
    private final Supplier<ClusterState> state;
    private final CommandRouter router;
    private final IdSource ids;

    public NetworkAttachmentService(Supplier<ClusterState> state, CommandRouter router, IdSource ids) {
        this.state = state;
        this.router = router;
        this.ids = ids;
    }

    @Override
    public void attachNetwork(AttachNetworkRequest request, StreamObserver<AttachNetworkResponse> response) {
        Command command = Command.newBuilder()
                .setRequestId(ids.nextId())
                .setAttachNetwork(AttachNetwork.newBuilder()
                        .setNodeId(RpcCaller.current().nodeId())
                        .setRequest(request))
                .build();
        String nodeId = RpcCaller.current().nodeId();
        AsyncResponses.send(
                router.execute(command)
                        .thenCompose(
                                executed -> requireAllocated(executed.result().getId(), nodeId)),
                response,
                id -> AttachNetworkResponse.newBuilder().setAttachmentId(id).build());
    }

    /**
     * Removes an attachment that got no address immediately, and fails with the reason. Otherwise the engine would wait
     * in vain without knowing why.
     */
    private CompletableFuture<String> requireAllocated(String id, String nodeId) {
        Task task = state.get().tasks().get(id);
        // An attachment that has an address may be waiting for its node, which is not an allocation failure.
        String failure = task == null || task.getNetworksCount() > 0
                ? ""
                : task.getStatus().getErr();
        if (failure.isEmpty()) {
            return CompletableFuture.completedFuture(id);
        }
        DetachNetworkRequest request =
                DetachNetworkRequest.newBuilder().setAttachmentId(id).build();
        return router.execute(detach(request, nodeId)).handle((done, undone) -> {
            throw new CommandException(CommandException.Code.RESOURCE_EXHAUSTED, failure);
        });
    }

    private Command detach(DetachNetworkRequest request, String nodeId) {
        return Command.newBuilder()
                .setRequestId(ids.nextId())
                .setDetachNetwork(DetachNetwork.newBuilder().setNodeId(nodeId).setRequest(request))
                .build();
    }

    @Override
    public void detachNetwork(DetachNetworkRequest request, StreamObserver<DetachNetworkResponse> response) {
        AsyncResponses.send(
                router.execute(detach(request, RpcCaller.current().nodeId())),
                response,
                executed -> DetachNetworkResponse.getDefaultInstance());
    }
}
