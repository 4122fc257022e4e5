package io.skep.agent.transport;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandler;
import io.skep.certs.x509.PeerRejection;
import java.nio.channels.ClosedChannelException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Adds the reason of a TLS failure to the calls of one channel. TLS runs below gRPC (see {@link ManagerChannels}),
 * which only sees the connection close and reports "Transport closed for unknown reason".
 */
public final class TlsFailureInterceptor implements ClientInterceptor {
    private static final String UNEXPLAINED = "Transport closed for unknown reason";

    private volatile @Nullable String reason;

    /** Returns the handler that follows the TLS handler of a new connection. */
    ChannelHandler recorder() {
        reason = null;
        return new ChannelInboundHandlerAdapter() {
            @Override
            public void channelActive(ChannelHandlerContext context) {
                // Not earlier: the handshake also fails when there is no connection, which gRPC explains itself.
                var _ = context.pipeline()
                        .get(SslHandler.class)
                        .handshakeFuture()
                        .addListener(handshake -> {
                            if (!handshake.isSuccess()) {
                                record(handshake.cause());
                            }
                        });
                context.fireChannelActive();
            }

            // With TLS 1.3 the manager rejects this node's certificate after the handshake has ended here.
            @Override
            public void exceptionCaught(ChannelHandlerContext context, Throwable failure) {
                record(failure);
                context.fireExceptionCaught(failure);
            }
        };
    }

    private void record(Throwable failure) {
        if (reason != null) {
            return;
        }
        Throwable tls = failure instanceof SSLException ? failure : failure.getCause();
        if (tls instanceof SSLException) {
            reason = PeerRejection.of(failure)
                    .map(refused -> "this node rejected the manager's certificate: " + refused.message())
                    .orElseGet(
                            () -> "TLS failed: " + tls.getMessage()
                                    + "; the manager may have rejected this node's certificate, check the clocks of both hosts");
        }
    }

    private Status withTlsReason(Status status) {
        if (status.getCode() != Status.Code.UNAVAILABLE && status.getCode() != Status.Code.UNKNOWN) {
            return status;
        }
        String known = reason;
        if (known != null) {
            return Status.UNAVAILABLE.withDescription(known);
        }
        boolean closed =
                UNEXPLAINED.equals(status.getDescription()) || status.getCause() instanceof ClosedChannelException;
        return closed ? Status.UNAVAILABLE.withDescription("the manager closed the connection") : status;
    }

    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
            @Override
            public void start(Listener<A> listener, Metadata headers) {
                super.start(
                        new SimpleForwardingClientCallListener<>(listener) {
                            @Override
                            public void onClose(Status status, Metadata trailers) {
                                super.onClose(withTlsReason(status), trailers);
                            }
                        },
                        headers);
            }
        };
    }
}
