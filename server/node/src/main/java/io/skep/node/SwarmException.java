package io.skep.node;

import io.skep.apitypes.ErrorCode;
import org.jspecify.annotations.Nullable;

/** A failed request to initialize, join, leave or unlock a swarm. The message is meant for the user. */
public final class SwarmException extends RuntimeException {
    /** The class of the failure, from which the API derives its status code. */
    public enum Kind {
        INVALID,
        UNAUTHORIZED,
        FORBIDDEN,
        NOT_FOUND,
        CONFLICT,
        NOT_IMPLEMENTED,
        UNAVAILABLE,
        INTERNAL
    }

    private final Kind kind;
    private final @Nullable ErrorCode errorCode;

    public SwarmException(Kind kind, String message) {
        this(kind, null, message);
    }

    public SwarmException(Kind kind, @Nullable ErrorCode errorCode, String message) {
        super(message);
        this.errorCode = errorCode;
        this.kind = kind;
    }

    /** Returns the code for API clients, or null if the status says as much. */
    public @Nullable ErrorCode errorCode() {
        return errorCode;
    }

    public Kind kind() {
        return kind;
    }
}
