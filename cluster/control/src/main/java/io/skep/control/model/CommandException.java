package io.skep.control.model;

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

    public CommandException(Code code, String message) {
        super(message);
        this.code = code;
    }

    public Code code() {
        return code;
    }

    /** Returns the user-facing message, never null. */
    public String text() {
        String message = getMessage();
        return message == null ? "" : message;
    }
}
