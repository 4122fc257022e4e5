package io.skep.apitypes;

import org.jspecify.annotations.Nullable;

/** A rejected request, with the HTTP status and the message that the docker CLI prints. */
public final class ApiException extends RuntimeException {
    private final int status;
    private final @Nullable ErrorCode errorCode;

    /**
     * Creates the error.
     *
     * @param status HTTP status, 400 to 599
     * @param message names the object, the cause and the fix
     */
    public ApiException(int status, String message) {
        this(status, null, message);
    }

    public ApiException(int status, @Nullable ErrorCode errorCode, String message) {
        super(message);
        this.errorCode = errorCode;
        if (status < 400 || status > 599) {
            throw new IllegalArgumentException("not an error status: " + status);
        }
        this.status = status;
    }

    /** Returns the code for API clients, or null if the status says as much. */
    public @Nullable ErrorCode errorCode() {
        return errorCode;
    }

    public int status() {
        return status;
    }
}
