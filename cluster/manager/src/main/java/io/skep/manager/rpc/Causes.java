package io.skep.manager.rpc;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.control.model.CommandException;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/** Extracts the cause of a failed future, and its message for operators. */
public final class Causes {
    private Causes() {}

    /** Returns the exception that failed a future, without the wrapper that dependent futures add. */
    public static Throwable unwrap(Throwable failure) {
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : null;
        return cause == null ? failure : cause;
    }

    /** Returns the message of a failure, without Java class names. */
    public static String message(Throwable failure) {
        Throwable cause = failure.getCause();
        if (cause != null && (failure instanceof CompletionException || failure instanceof ExecutionException)) {
            return message(cause);
        }
        return switch (failure) {
            case CommandException rejection -> rejection.text();
            case StatusRuntimeException rpc -> message(rpc.getStatus());
            case TimeoutException _ -> "timed out";
            default -> Objects.requireNonNullElse(failure.getMessage(), "internal error");
        };
    }

    private static String message(Status status) {
        String description = Objects.requireNonNullElse(
                status.getDescription(), status.getCode().name());
        Throwable cause = status.getCause();
        return cause == null || cause.getMessage() == null ? description : description + ": " + cause.getMessage();
    }
}
