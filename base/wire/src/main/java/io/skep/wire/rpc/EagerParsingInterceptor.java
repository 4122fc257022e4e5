package io.skep.wire.rpc;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.SynchronizationContext;
import java.util.concurrent.Executor;

/**
 * Parses the responses of a blocking stream as they arrive. Every channel with such streams needs it.
 *
 * <p>gRPC's blocking stubs request one message ahead, and leave it in Netty's buffers until the caller reads again. A
 * caller that cancels never does, and the buffers would never return to their pool.
 */
public final class EagerParsingInterceptor implements ClientInterceptor {
    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        Executor caller = options.getExecutor();
        if (caller == null || method.getType() == MethodDescriptor.MethodType.UNARY) {
            return next.newCall(method, options);
        }
        return new SimpleForwardingClientCall<>(next.newCall(method, options.withExecutor(Runnable::run))) {
            @Override
            public void start(Listener<A> responses, Metadata headers) {
                SynchronizationContext inOrder =
                        new SynchronizationContext((_, failure) -> cancel("failed to handle a response", failure));
                super.start(new CallerListener<>(responses, inOrder, caller), headers);
            }
        };
    }

    /** Passes events to the caller's executor, which a reading and a writing thread may run at the same time. */
    private static final class CallerListener<A> extends ClientCall.Listener<A> {
        private final ClientCall.Listener<A> responses;
        private final SynchronizationContext inOrder;
        private final Executor caller;

        CallerListener(ClientCall.Listener<A> responses, SynchronizationContext inOrder, Executor caller) {
            this.responses = responses;
            this.inOrder = inOrder;
            this.caller = caller;
        }

        @Override
        public void onHeaders(Metadata headers) {
            pass(() -> responses.onHeaders(headers));
        }

        @Override
        public void onMessage(A message) {
            pass(() -> responses.onMessage(message));
        }

        @Override
        public void onReady() {
            pass(responses::onReady);
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            pass(() -> responses.onClose(status, trailers));
        }

        private void pass(Runnable event) {
            inOrder.executeLater(event);
            caller.execute(inOrder::drain);
        }
    }
}
