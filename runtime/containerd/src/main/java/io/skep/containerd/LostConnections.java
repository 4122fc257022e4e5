package io.skep.containerd;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.nio.channels.ClosedChannelException;

/**
 * Calls a lost connection by one name, UNAVAILABLE.
 *
 * <p>gRPC does so when the other side hangs up while a call waits, but says UNKNOWN when the call was just being
 * written. Who made the call cannot tell the two apart, and does the same in both.
 */
final class LostConnections implements ClientInterceptor {
    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
            @Override
            public void start(Listener<A> responses, Metadata headers) {
                super.start(
                        new SimpleForwardingClientCallListener<>(responses) {
                            @Override
                            public void onClose(Status status, Metadata trailers) {
                                super.onClose(named(status), trailers);
                            }
                        },
                        headers);
            }
        };
    }

    private static Status named(Status status) {
        return status.getCode() == Status.Code.UNKNOWN && status.getCause() instanceof ClosedChannelException
                ? Status.UNAVAILABLE
                        .withDescription("the connection to containerd was lost")
                        .withCause(status.getCause())
                : status;
    }
}
