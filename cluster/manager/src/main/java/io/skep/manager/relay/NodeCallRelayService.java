package io.skep.manager.relay;

import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallRelayGrpc;
import io.skep.wire.NodeRequest;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** The NodeCallRelay gRPC service, which relays calls from managers to the nodes connected to this one. */
public final class NodeCallRelayService extends NodeCallRelayGrpc.NodeCallRelayImplBase {
    private final NodeCallBroker calls;

    public NodeCallRelayService(NodeCallBroker calls) {
        this.calls = calls;
    }

    @Override
    public StreamObserver<NodeRequest> call(StreamObserver<NodeAnswer> response) {
        return call(response, UnaryOperator.identity());
    }

    /** Relays a call, applying {@code head} to the caller's first message. */
    StreamObserver<NodeRequest> call(StreamObserver<NodeAnswer> response, UnaryOperator<NodeRequest> head) {
        return new CallerStream((ServerCallStreamObserver<NodeAnswer>) response, head);
    }

    /** The caller's side of a relayed call. */
    private final class CallerStream implements StreamObserver<NodeRequest> {
        private final ServerCallStreamObserver<NodeAnswer> out;
        private final UnaryOperator<NodeRequest> head;
        private volatile NodeCallBroker.@Nullable RelayedCall joint;

        CallerStream(ServerCallStreamObserver<NodeAnswer> out, UnaryOperator<NodeRequest> head) {
            this.out = out;
            this.head = head;
            out.disableAutoRequest();
            out.setOnCancelHandler(this::gone);
            out.setOnReadyHandler(() -> {
                NodeCallBroker.RelayedCall known = joint;
                if (known != null) {
                    known.onCallerReady();
                }
            });
            out.request(1);
        }

        @Override
        public void onNext(NodeRequest message) {
            NodeCallBroker.RelayedCall known = joint;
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
            NodeCallBroker.RelayedCall known = joint;
            if (known != null) {
                known.onCallerLost();
            }
        }

        @Override
        public void onCompleted() {
            // The caller still reads the response. It signals the end of its input in a message.
        }
    }
}
