package io.skep.manager.dispatcher;

import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.manager.rpc.RpcCaller;
import io.skep.wire.HeartbeatRequest;
import io.skep.wire.HeartbeatResponse;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Handles node heartbeats, which are nearly all the work of an idle manager in a large cluster.
 *
 * <p>The response is available immediately, so this bypasses the generated asynchronous stub: no observer, no call
 * context and no second caller lookup.
 */
final class HeartbeatHandler implements ServerCallHandler<HeartbeatRequest, HeartbeatResponse> {
    private final Dispatcher dispatcher;

    HeartbeatHandler(Dispatcher dispatcher) {
        this.dispatcher = dispatcher;
    }

    @Override
    public ServerCall.Listener<HeartbeatRequest> startCall(
            ServerCall<HeartbeatRequest, HeartbeatResponse> call, Metadata headers) {
        // Request one more than is allowed, to detect an extra message.
        call.request(2);
        return new ServerCall.Listener<>() {
            private @Nullable HeartbeatRequest request;
            private boolean over;

            @Override
            public void onMessage(HeartbeatRequest message) {
                if (request != null) {
                    end(Status.INTERNAL.withDescription("invalid heartbeat: expected one request message, got two"));
                }
                request = message;
            }

            @Override
            public void onHalfClose() {
                if (over) {
                    return;
                }
                if (request == null) {
                    end(Status.INTERNAL.withDescription("invalid heartbeat: expected one request message, got none"));
                    return;
                }
                HeartbeatResponse response;
                try {
                    response = answer(RpcCaller.of(call), request);
                } catch (StatusRuntimeException e) {
                    end(e.getStatus());
                    return;
                }
                call.sendHeaders(new Metadata());
                call.sendMessage(response);
                end(Status.OK);
            }

            private void end(Status status) {
                if (!over) {
                    over = true;
                    call.close(status, new Metadata());
                }
            }
        };
    }

    private HeartbeatResponse answer(RpcCaller caller, HeartbeatRequest request) {
        Duration period = dispatcher.heartbeat(dispatcher.require(caller.nodeId(), request.getSessionId()));
        return HeartbeatResponse.newBuilder()
                .setPeriod(com.google.protobuf.Duration.newBuilder()
                        .setSeconds(period.getSeconds())
                        .setNanos(period.getNano()))
                .build();
    }
}
