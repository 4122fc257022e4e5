package io.skep.control.model;

import io.skep.apitypes.ErrorCode;
import org.jspecify.annotations.Nullable;

/** Rejects a command with a gRPC status code for the caller and a message for the user. */
public final class CommandException extends RuntimeException {
    /** The reason for a rejection, named after the gRPC status codes. */
    public enum Code {
        UNKNOWN,
        INVALID_ARGUMENT,
        NOT_FOUND,
        ALREADY_EXISTS,
        PERMISSION_DENIED,
        FAILED_PRECONDITION,
        ABORTED,
        UNIMPLEMENTED,
        RESOURCE_EXHAUSTED,
        UNAVAILABLE
    }

    private final Code code;
    private final @Nullable ErrorCode errorCode;

    public CommandException(Code code, String message) {
        this(code, null, message);
    }

    public CommandException(Code code, @Nullable ErrorCode errorCode, String message) {
        super(message);
        this.errorCode = errorCode;
        this.code = code;
    }

    public Code code() {
        return code;
    }

    /** Returns the code for API clients, or null if the status says as much. */
    public @Nullable ErrorCode errorCode() {
        return errorCode;
    }

    /** Returns the user-facing message, never null. */
    public String text() {
        String message = getMessage();
        return message == null ? "" : message;
    }
}
