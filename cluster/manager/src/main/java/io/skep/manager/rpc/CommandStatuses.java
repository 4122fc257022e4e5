package io.skep.manager.rpc;

import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.json.JsonEnums;
import io.skep.control.model.CommandException;
import org.jspecify.annotations.Nullable;

/**
 * Converts command rejections to and from gRPC statuses.
 *
 * <p>Between managers, a trailer marks a rejection as final. Any other RPC failure, such as a lost connection or lost
 * leadership, is retried by the caller.
 */
public final class CommandStatuses {
    private static final Metadata.Key<String> REFUSED =
            Metadata.Key.of("skep-refused", Metadata.ASCII_STRING_MARSHALLER);

    /** Empty for a rejection without a specific code. */
    private static final Metadata.Key<String> ERROR_CODE =
            Metadata.Key.of("skep-error-code", Metadata.ASCII_STRING_MARSHALLER);

    private CommandStatuses() {}

    /** Returns the status that nodes see. */
    static StatusRuntimeException forNode(CommandException refusal) {
        return status(refusal).asRuntimeException();
    }

    /** Returns a status that another manager treats as final and does not retry. */
    public static StatusRuntimeException forManager(CommandException refusal) {
        Metadata trailers = new Metadata();
        trailers.put(REFUSED, "1");
        trailers.put(ERROR_CODE, refusal.errorCode() == null ? "" : JsonEnums.name(refusal.errorCode()));
        return status(refusal).asRuntimeException(trailers);
    }

    /** Returns the rejection in another manager's response, or null if the failure is retryable. */
    public static @Nullable CommandException rejectionIn(StatusRuntimeException failure) {
        Metadata trailers = failure.getTrailers();
        if (trailers == null || !trailers.containsKey(REFUSED)) {
            return null;
        }
        Status status = failure.getStatus();
        String text = status.getDescription() == null ? "" : status.getDescription();
        String sent = trailers.get(ERROR_CODE);
        ErrorCode errorCode = sent == null || sent.isEmpty() ? null : JsonEnums.find(ErrorCode.class, sent);
        for (CommandException.Code code : CommandException.Code.values()) {
            if (code.name().equals(status.getCode().name())) {
                return new CommandException(code, errorCode, text);
            }
        }
        return new CommandException(CommandException.Code.UNKNOWN, errorCode, text);
    }

    private static Status status(CommandException refusal) {
        return Status.fromCode(Status.Code.valueOf(refusal.code().name())).withDescription(refusal.text());
    }
}
