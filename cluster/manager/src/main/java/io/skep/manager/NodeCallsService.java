package io.skep.manager;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.wire.ListenCallsRequest;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallsGrpc;
import io.skep.wire.NodeRequest;
import io.skep.wire.WaitingCall;
import org.jspecify.annotations.Nullable;

/** The NodeCalls gRPC service, through which nodes listen for calls, accept them and respond. */
final class NodeCallsService extends NodeCallsGrpc.NodeCallsImplBase {
    private final NodeCalls calls;

    NodeCallsService(NodeCalls calls) {
        this.calls = calls;
    }

    @Override
    public void listen(ListenCallsRequest request, StreamObserver<WaitingCall> response) {
        ServerCallStreamObserver<WaitingCall> out = (ServerCallStreamObserver<WaitingCall>) response;
        NodeCalls.Listener listener = new NodeCalls.Listener(Caller.current().nodeId(), out);
        out.setOnCancelHandler(() -> calls.gone(listener));
        calls.listen(listener);
    }

    @Override
    public StreamObserver<NodeAnswer> answer(StreamObserver<NodeRequest> response) {
        return new Answer(Caller.current().nodeId(), (ServerCallStreamObserver<NodeRequest>) response);
    }

    /** The node's side of a relayed call. */
    private final class Answer implements StreamObserver<NodeAnswer> {
        private final String nodeId;
        private final ServerCallStreamObserver<NodeRequest> out;
        private volatile NodeCalls.@Nullable Joint joint;

        Answer(String nodeId, ServerCallStreamObserver<NodeRequest> out) {
            this.nodeId = nodeId;
            this.out = out;
            Replies.expectCancellation(out);
            out.disableAutoRequest();
            out.setOnReadyHandler(() -> {
                NodeCalls.Joint known = joint;
                if (known != null) {
                    known.nodeTakesMore();
                }
            });
            out.request(1);
        }

        @Override
        public void onNext(NodeAnswer message) {
            NodeCalls.Joint known = joint;
            if (known != null) {
                known.fromNode(message);
                return;
            }
            NodeCalls.Joint found = calls.find(message.getCallId(), nodeId);
            if (found != null && found.fetched(out)) {
                joint = found;
            } else {
                out.onError(Status.NOT_FOUND
                        .withDescription("no pending call " + message.getCallId() + " for this node")
                        .asRuntimeException());
            }
        }

        @Override
        public void onError(Throwable failure) {
            NodeCalls.Joint known = joint;
            if (known != null) {
                known.nodeLost("the node lost its connection to the cluster");
            }
        }

        @Override
        public void onCompleted() {
            NodeCalls.Joint known = joint;
            if (known != null) {
                known.nodeDone();
            }
        }
    }
}
