package io.skep.manager.rpc;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.control.model.CommandException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Completes gRPC calls from futures, after the service method has returned. */
public final class AsyncResponses {
    private static final Logger LOG = LoggerFactory.getLogger(AsyncResponses.class);

    private AsyncResponses() {}

    /**
     * Sends the response when the future completes. Must be called before the service method returns.
     *
     * @param answer converts the result to the response; may throw a status exception
     */
    public static <T, A> void send(CompletableFuture<T> outcome, StreamObserver<A> response, Function<T, A> answer) {
        ignoreCancellation(response);
        var _ = outcome.whenComplete((value, failure) -> {
            if (failure != null) {
                response.onError(status(failure));
                return;
            }
            A made;
            try {
                made = answer.apply(value);
            } catch (RuntimeException e) {
                response.onError(status(e));
                return;
            }
            response.onNext(made);
            response.onCompleted();
        });
    }

    /** Permits responding to a cancelled call. Must be called before the service method returns. */
    public static void ignoreCancellation(StreamObserver<?> response) {
        ((ServerCallStreamObserver<?>) response).setOnCancelHandler(() -> {});
    }

    /** Converts a failure to the gRPC status for a node. */
    public static StatusRuntimeException status(Throwable failure) {
        return switch (Causes.unwrap(failure)) {
            case CommandException refusal -> CommandStatuses.forNode(refusal);
            case StatusRuntimeException status -> status;
            case Throwable other -> {
                LOG.error("rpc: internal error", other);
                yield Status.UNKNOWN
                        .withDescription("internal error in the manager: " + Causes.message(other))
                        .asRuntimeException();
            }
        };
    }
}
