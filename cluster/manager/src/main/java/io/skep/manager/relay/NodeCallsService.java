package io.skep.manager.relay;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.RpcCaller;
import io.skep.wire.ListenCallsRequest;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallsGrpc;
import io.skep.wire.NodeRequest;
import io.skep.wire.WaitingCall;
import org.jspecify.annotations.Nullable;

/** The NodeCalls gRPC service, through which nodes listen for calls, accept them and respond. */
public final class NodeCallsService extends NodeCallsGrpc.NodeCallsImplBase {
    private final NodeCallBroker calls;

    public NodeCallsService(NodeCallBroker calls) {
        this.calls = calls;
    }

    @Override
    public void listen(ListenCallsRequest request, StreamObserver<WaitingCall> response) {
        ServerCallStreamObserver<WaitingCall> out = (ServerCallStreamObserver<WaitingCall>) response;
        NodeCallBroker.Listener listener =
                new NodeCallBroker.Listener(RpcCaller.current().nodeId(), out);
        out.setOnCancelHandler(() -> calls.removeListener(listener));
        calls.listen(listener);
    }

    @Override
    public StreamObserver<NodeAnswer> answer(StreamObserver<NodeRequest> response) {
        return new NodeStream(RpcCaller.current().nodeId(), (ServerCallStreamObserver<NodeRequest>) response);
    }

    /** The node's side of a relayed call. */
    private final class NodeStream implements StreamObserver<NodeAnswer> {
        private final String nodeId;
        private final ServerCallStreamObserver<NodeRequest> out;
        private volatile NodeCallBroker.@Nullable RelayedCall joint;

        NodeStream(String nodeId, ServerCallStreamObserver<NodeRequest> out) {
            this.nodeId = nodeId;
            this.out = out;
            AsyncResponses.ignoreCancellation(out);
            out.disableAutoRequest();
            out.setOnReadyHandler(() -> {
                NodeCallBroker.RelayedCall known = joint;
                if (known != null) {
                    known.onNodeReady();
                }
            });
            out.request(1);
        }

        @Override
        public void onNext(NodeAnswer message) {
            NodeCallBroker.RelayedCall known = joint;
            if (known != null) {
                known.fromNode(message);
                return;
            }
            NodeCallBroker.RelayedCall found = calls.find(message.getCallId(), nodeId);
            if (found != null && found.accept(out)) {
                joint = found;
            } else {
                out.onError(Status.NOT_FOUND
                        .withDescription("no pending call " + message.getCallId() + " for this node")
                        .asRuntimeException());
            }
        }

        @Override
        public void onError(Throwable failure) {
            NodeCallBroker.RelayedCall known = joint;
            if (known != null) {
                known.onNodeLost("the node lost its connection to the cluster");
            }
        }

        @Override
        public void onCompleted() {
            NodeCallBroker.RelayedCall known = joint;
            if (known != null) {
                known.onNodeCompleted();
            }
        }
    }
}
