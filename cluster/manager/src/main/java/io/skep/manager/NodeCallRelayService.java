package io.skep.manager;

import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallRelayGrpc;
import io.skep.wire.NodeRequest;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** The NodeCallRelay gRPC service, which relays calls from managers to the nodes connected to this one. */
final class NodeCallRelayService extends NodeCallRelayGrpc.NodeCallRelayImplBase {
    private final NodeCalls calls;

    NodeCallRelayService(NodeCalls calls) {
        this.calls = calls;
    }

    @Override
    public StreamObserver<NodeRequest> call(StreamObserver<NodeAnswer> response) {
        return call(response, UnaryOperator.identity());
    }

    /** Relays a call, applying {@code head} to the caller's first message. */
    StreamObserver<NodeRequest> call(StreamObserver<NodeAnswer> response, UnaryOperator<NodeRequest> head) {
        return new Request((ServerCallStreamObserver<NodeAnswer>) response, head);
    }

    /** The caller's side of a relayed call. */
    private final class Request implements StreamObserver<NodeRequest> {
        private final ServerCallStreamObserver<NodeAnswer> out;
        private final UnaryOperator<NodeRequest> head;
        private volatile NodeCalls.@Nullable Joint joint;

        Request(ServerCallStreamObserver<NodeAnswer> out, UnaryOperator<NodeRequest> head) {
            this.out = out;
            this.head = head;
            out.disableAutoRequest();
            out.setOnCancelHandler(this::gone);
            out.setOnReadyHandler(() -> {
                NodeCalls.Joint known = joint;
                if (known != null) {
                    known.callerTakesMore();
                }
            });
            out.request(1);
        }

        @Override
        public void onNext(NodeRequest message) {
            NodeCalls.Joint known = joint;
            if (known == null) {
                joint = calls.call(head.apply(message), out);
            } else {
                known.fromCaller(message);
            }
        }

        @Override
        public void onError(Throwable failure) {
            gone();
        }

        private void gone() {
            NodeCalls.Joint known = joint;
            if (known != null) {
                known.callerLost();
            }
        }

        @Override
        public void onCompleted() {
            // The caller still reads the response. It signals the end of its input in a message.
        }
    }
}
