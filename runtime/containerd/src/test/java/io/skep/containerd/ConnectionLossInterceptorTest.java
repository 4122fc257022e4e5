package io.skep.containerd;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Empty;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.containerd.version.VersionGrpc;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import org.junit.jupiter.api.Test;

class ConnectionLossInterceptorTest {
    /** A channel that fails every call immediately with a given status. */
    private static final class FailingChannel extends Channel {
        private final Status status;

        FailingChannel(Status status) {
            this.status = status;
        }

        @Override
        public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
            return new ClientCall<>() {
                @Override
                public void start(Listener<A> responses, Metadata headers) {
                    responses.onClose(status, new Metadata());
                }

                @Override
                public void request(int messages) {}

                @Override
                public void cancel(String message, Throwable cause) {}

                @Override
                public void halfClose() {}

                @Override
                public void sendMessage(Q message) {}
            };
        }

        @Override
        public String authority() {
            return "localhost";
        }
    }

    private static Status heard(Status ended) {
        Channel channel = ClientInterceptors.intercept(new FailingChannel(ended), new ConnectionLossInterceptor());
        try {
            return Status.OK.withDescription(VersionGrpc.newBlockingStub(channel)
                    .version(Empty.getDefaultInstance())
                    .getVersion());
        } catch (StatusRuntimeException e) {
            return e.getStatus();
        }
    }

    @Test
    void mapsClosedConnectionToUnavailable() {
        Status heard = heard(Status.UNKNOWN.withDescription("channel closed").withCause(new ClosedChannelException()));
        assertThat(heard.getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertThat(heard.getDescription()).isEqualTo("connection to containerd lost");
    }

    @Test
    void keepsStatusFromContainerd() {
        assertThat(heard(Status.UNKNOWN.withDescription("failed to mount")).getDescription())
                .isEqualTo("failed to mount");
        assertThat(heard(Status.UNKNOWN.withCause(new IOException("broken"))).getCode())
                .isEqualTo(Status.Code.UNKNOWN);
        assertThat(heard(Status.NOT_FOUND.withCause(new ClosedChannelException()))
                        .getCode())
                .isEqualTo(Status.Code.NOT_FOUND);
    }
}
