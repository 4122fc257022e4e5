package io.skep.manager.dispatcher;

import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.control.model.IdSource;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.manager.rpc.RpcCaller;
import io.skep.manager.rpc.SkepNodeMetadata;
import io.skep.store.ClusterState;
import io.skep.store.Store;
import io.skep.wire.AssignmentsMessage;
import io.skep.wire.AssignmentsRequest;
import io.skep.wire.Command;
import io.skep.wire.DispatcherGrpc;
import io.skep.wire.RegisterNode;
import io.skep.wire.SessionMessage;
import io.skep.wire.SessionRequest;
import io.skep.wire.Task;
import io.skep.wire.UpdateDescriptionResponse;
import io.skep.wire.UpdateTaskStatusRequest;
import io.skep.wire.UpdateTaskStatusRequest.TaskStatusUpdate;
import io.skep.wire.UpdateTaskStatusResponse;
import java.util.concurrent.CompletableFuture;

/**
 * The Dispatcher gRPC service. Deprecated RPCs and volume RPCs return UNIMPLEMENTED; {@link HeartbeatHandler} handles
 * heartbeats.
 */
public final class DispatcherService extends DispatcherGrpc.DispatcherImplBase {
    private final String managerId;
    private final Store store;
    private final Dispatcher dispatcher;
    private final DuplicateNodeDetector duplicates;
    private final StatusReports statuses;
    private final CommandRouter router;
    private final IdSource ids;

    public DispatcherService(
            ManagerEnvironment ports,
            Dispatcher dispatcher,
            DuplicateNodeDetector duplicates,
            StatusReports statuses,
            CommandRouter router) {
        this.managerId = ports.consensus().selfId();
        this.store = ports.store();
        this.dispatcher = dispatcher;
        this.duplicates = duplicates;
        this.statuses = statuses;
        this.router = router;
        this.ids = ports.ids();
    }

    /** Returns the service with all its methods. */
    public ServerServiceDefinition definition() {
        ServerServiceDefinition generated = bindService();
        ServerServiceDefinition.Builder definition = ServerServiceDefinition.builder(generated.getServiceDescriptor());
        for (ServerMethodDefinition<?, ?> method : generated.getMethods()) {
            if (!method.getMethodDescriptor().equals(DispatcherGrpc.getHeartbeatMethod())) {
                definition.addMethod(method);
            }
        }
        return definition
                .addMethod(DispatcherGrpc.getHeartbeatMethod(), new HeartbeatHandler(dispatcher))
                .build();
    }

    @Override
    public void session(SessionRequest request, StreamObserver<SessionMessage> response) {
        ServerCallStreamObserver<SessionMessage> call = (ServerCallStreamObserver<SessionMessage>) response;
        NodeSession.MessageStream stream = new NodeSession.MessageStream(call);
        RpcCaller caller = RpcCaller.current();
        Command register = registration(caller, request);
        try {
            dispatcher.checkRateLimit(caller.nodeId(), request.getSessionId());
        } catch (StatusRuntimeException e) {
            response.onError(e);
            return;
        }
        var _ = requireNode(caller.nodeId())
                .thenCompose(known -> duplicates.admit(caller, request.getSessionId()))
                .thenCompose(admitted -> router.execute(register))
                .thenAccept(executed -> {
                    // Attempts pile up without a quorum. One that the node has given up would replace its live session.
                    if (!call.isCancelled()) {
                        dispatcher
                                .open(caller.nodeId(), request.getSessionId(), caller.liveness())
                                .withAddress(caller.address())
                                .open(stream);
                    }
                })
                .whenComplete((opened, failure) -> {
                    if (failure != null) {
                        response.onError(AsyncResponses.status(failure));
                    }
                });
    }

    @Override
    public void updateDescription(SessionRequest request, StreamObserver<UpdateDescriptionResponse> response) {
        RpcCaller caller = RpcCaller.current();
        try {
            var _ = dispatcher.require(caller.nodeId(), request.getSessionId());
            AsyncResponses.send(
                    router.execute(registration(caller, request)),
                    response,
                    executed -> UpdateDescriptionResponse.getDefaultInstance());
        } catch (StatusRuntimeException e) {
            response.onError(e);
        }
    }

    private Command registration(RpcCaller caller, SessionRequest request) {
        return Command.newBuilder()
                .setRequestId(ids.nextId())
                .setRegisterNode(RegisterNode.newBuilder()
                        .setNodeId(caller.nodeId())
                        .setDescription(request.getDescription())
                        .addAllVolumeMarks(request.getVolumeMarksList())
                        .setAddress(caller.address())
                        .setManagerId(managerId)
                        .setWithoutExecutor(SkepNodeMetadata.executorUnavailableReason()))
                .build();
    }

    private CompletableFuture<Void> requireNode(String nodeId) {
        if (store.state().nodes().get(nodeId) != null) {
            return CompletableFuture.completedFuture(null);
        }
        return router.read().thenAccept(state -> {
            if (state.nodes().get(nodeId) == null) {
                throw Status.UNKNOWN
                        .withDescription("node " + nodeId + " is not known to the cluster")
                        .asRuntimeException();
            }
        });
    }

    @Override
    public void assignments(AssignmentsRequest request, StreamObserver<AssignmentsMessage> response) {
        ServerCallStreamObserver<AssignmentsMessage> stream = (ServerCallStreamObserver<AssignmentsMessage>) response;
        stream.setOnCancelHandler(() -> {});
        try {
            dispatcher
                    .require(RpcCaller.current().nodeId(), request.getSessionId())
                    .openAssignments(stream);
        } catch (StatusRuntimeException e) {
            response.onError(e);
        }
    }

    @Override
    public void updateTaskStatus(UpdateTaskStatusRequest request, StreamObserver<UpdateTaskStatusResponse> response) {
        String nodeId = RpcCaller.current().nodeId();
        try {
            NodeSession session = dispatcher.require(nodeId, request.getSessionId());
            ClusterState state = store.state();
            for (TaskStatusUpdate update : request.getUpdatesList()) {
                Task task = state.tasks().get(update.getTaskId());
                if (task != null && !task.getNodeId().equals(nodeId)) {
                    throw Status.PERMISSION_DENIED
                            .withDescription("task " + task.getId() + " is not assigned to node " + nodeId)
                            .asRuntimeException();
                }
            }
            AsyncResponses.send(
                    statuses.add(session, request.getUpdatesList()),
                    response,
                    taken -> UpdateTaskStatusResponse.getDefaultInstance());
        } catch (StatusRuntimeException e) {
            response.onError(e);
        }
    }
}
