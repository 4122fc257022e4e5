package io.skep.manager.leader;

import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import io.skep.control.model.CommandException;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.Causes;
import io.skep.manager.rpc.CommandStatuses;
import io.skep.wire.Command;
import io.skep.wire.ExecuteRequest;
import io.skep.wire.ExecuteResponse;
import io.skep.wire.LeaderGrpc;
import java.util.concurrent.Executor;

/**
 * The Leader gRPC service, which accepts commands from other managers. A forwarded command is not forwarded again if
 * this manager is not the leader, because the sender will have learned the new one by then. A command sent directly by
 * a joining manager is forwarded to the leader.
 */
public final class LeaderService extends LeaderGrpc.LeaderImplBase {
    private static final Metadata.Key<String> FORWARDED_KEY =
            Metadata.Key.of("skep-forwarded", Metadata.ASCII_STRING_MARSHALLER);
    private static final Context.Key<Boolean> IS_FORWARDED = Context.key("skep-forwarded");

    /** Adds the header that marks a call as forwarded to the presumed leader. */
    static final ClientInterceptor FORWARDED = MetadataUtils.newAttachHeadersInterceptor(forwardedHeaders());

    /** Exposes the forwarded header in the call context. */
    private static final ServerInterceptor READ_FORWARDED = new ServerInterceptor() {
        @Override
        public <Q, A> ServerCall.Listener<Q> interceptCall(
                ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
            return Contexts.interceptCall(
                    Context.current().withValue(IS_FORWARDED, headers.containsKey(FORWARDED_KEY)), call, headers, next);
        }
    };

    private final LeaderRuntime runtime;
    private final CommandRouter router;
    private final Executor executor;

    public LeaderService(LeaderRuntime runtime, CommandRouter router, Executor executor) {
        this.runtime = runtime;
        this.router = router;
        this.executor = executor;
    }

    private static Metadata forwardedHeaders() {
        Metadata headers = new Metadata();
        headers.put(FORWARDED_KEY, "1");
        return headers;
    }

    /** Returns the service with the interceptor that detects forwarded calls. */
    public ServerServiceDefinition definition() {
        return ServerInterceptors.intercept(this, READ_FORWARDED);
    }

    @Override
    public void execute(ExecuteRequest request, StreamObserver<ExecuteResponse> response) {
        boolean forwarded = Boolean.TRUE.equals(IS_FORWARDED.get());
        Command command = request.getCommand();
        AsyncResponses.ignoreCancellation(response);
        var _ = (forwarded ? runtime.submit(command) : router.execute(command))
                .whenCompleteAsync(
                        (executed, failure) -> {
                            if (failure == null) {
                                response.onNext(ExecuteResponse.newBuilder()
                                        .setResult(executed.result())
                                        .setVersion(executed.version())
                                        .build());
                                response.onCompleted();
                            } else {
                                response.onError(toStatus(Causes.unwrap(failure)));
                            }
                        },
                        executor);
    }

    private static StatusRuntimeException toStatus(Throwable failure) {
        if (failure instanceof CommandException refusal) {
            return CommandStatuses.forManager(refusal);
        }
        // Not a final response: the sender retries with the next leader.
        return Status.FAILED_PRECONDITION
                .withDescription(Causes.message(failure))
                .asRuntimeException();
    }
}
