package io.skep.manager.ca;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.certs.Identifiers;
import io.skep.common.Digests;
import io.skep.control.model.IdSource;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.NodeWatch;
import io.skep.manager.rpc.RpcCaller;
import io.skep.manager.rpc.SkepNodeMetadata;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.IssuanceStatus;
import io.skep.wire.IssueNodeCertificateRequest;
import io.skep.wire.IssueNodeCertificateResponse;
import io.skep.wire.Node;
import io.skep.wire.NodeCAGrpc;
import io.skep.wire.NodeCertificateStatusRequest;
import io.skep.wire.NodeCertificateStatusResponse;
import io.skep.wire.RequestCertificate;
import java.util.function.Supplier;

/** The NodeCA gRPC service, which accepts node certificate requests and reports their status. */
public final class NodeCertificateService extends NodeCAGrpc.NodeCAImplBase {
    private final Supplier<ClusterState> state;
    private final CommandRouter router;
    private final NodeWatch nodes;
    private final IdSource ids;

    public NodeCertificateService(Supplier<ClusterState> state, CommandRouter router, NodeWatch nodes, IdSource ids) {
        this.state = state;
        this.router = router;
        this.nodes = nodes;
        this.ids = ids;
    }

    @Override
    public void issueNodeCertificate(
            IssueNodeCertificateRequest request, StreamObserver<IssueNodeCertificateResponse> response) {
        if (request.getCsr().isEmpty()) {
            response.onError(Status.INVALID_ARGUMENT
                    .withDescription("invalid node certificate request: missing certificate signing request")
                    .asRuntimeException());
            return;
        }
        if (state.get().cluster() == null) {
            response.onError(RootCertificateService.notReady().asRuntimeException());
            return;
        }
        RequestCertificate.Builder asked = RequestCertificate.newBuilder()
                .setCsr(request.getCsr())
                .setAvailability(request.getAvailability())
                .setSkep(SkepNodeMetadata.callerIsSkep());
        RpcCaller caller = RpcCaller.KEY.get();
        if (caller != null) {
            asked.setNodeId(caller.nodeId());
        } else {
            asked.setToken(request.getToken()).setNewNodeId(ids.nextId());
        }
        Command command = Command.newBuilder()
                .setRequestId(caller == null ? joinRequestId(request) : ids.nextId())
                .setRequestCertificate(asked)
                .build();
        AsyncResponses.send(router.execute(command), response, executed -> {
            CommandResult result = executed.result();
            String nodeId = result.hasNode() ? result.getNode().getId() : result.getId();
            Node node = state.get().nodes().get(nodeId);
            return IssueNodeCertificateResponse.newBuilder()
                    .setNodeId(nodeId)
                    .setNodeMembership(
                            (node == null ? result.getNode() : node).getSpec().getMembership())
                    .build();
        });
    }

    /** A retried join has the same token and key, and so gets the node of its first attempt instead of a second one. */
    private static String joinRequestId(IssueNodeCertificateRequest request) {
        return Identifiers.of(Digests.sha256().digest(request.toByteArray()));
    }

    /** Responds once the issuance state is final. There is no timeout; the client cancels the call. */
    @Override
    public void nodeCertificateStatus(
            NodeCertificateStatusRequest request, StreamObserver<NodeCertificateStatusResponse> response) {
        if (request.getNodeId().isEmpty()) {
            response.onError(Status.INVALID_ARGUMENT
                    .withDescription("invalid certificate status request: missing node ID")
                    .asRuntimeException());
            return;
        }
        NodeWatch.Waiter waiter = nodes.waiter(request.getNodeId(), node -> {
            if (node == null) {
                response.onError(Status.NOT_FOUND
                        .withDescription("node " + request.getNodeId() + " not found")
                        .asRuntimeException());
                return true;
            }
            if (!isFinal(node.getCertificate().getStatus().getState())) {
                return false;
            }
            response.onNext(NodeCertificateStatusResponse.newBuilder()
                    .setStatus(node.getCertificate().getStatus())
                    .setCertificate(node.getCertificate())
                    .build());
            response.onCompleted();
            return true;
        });
        ((ServerCallStreamObserver<NodeCertificateStatusResponse>) response).setOnCancelHandler(waiter::close);
        if (state.get().nodes().get(request.getNodeId()) != null) {
            waiter.start();
            return;
        }
        // The request may have gone to another manager, which is ahead of this one.
        var _ = router.read().whenComplete((read, failure) -> {
            if (failure == null) {
                waiter.start();
            } else {
                response.onError(AsyncResponses.status(failure));
            }
        });
    }

    private static boolean isFinal(IssuanceStatus.State state) {
        return switch (state) {
            case ISSUED, FAILED, ROTATE -> true;
            case UNKNOWN, RENEW, PENDING, UNRECOGNIZED -> false;
        };
    }
}
