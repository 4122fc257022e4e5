package io.skep.image.distribution;

import java.io.IOException;
import java.time.Duration;

/** An error response from a registry, or a failure to reach it. */
public final class RegistryException extends IOException {
    /** The category of the error. */
    public enum Kind {
        NOT_FOUND,
        DENIED,
        /** It may go well another time. */
        UNAVAILABLE,
        INVALID
    }

    private final Kind kind;
    private final int status;
    private final Duration pause;

    RegistryException(Kind kind, String message) {
        this(kind, message, 0, Duration.ZERO);
    }

    RegistryException(Kind kind, String message, Throwable cause) {
        this(kind, message);
        initCause(cause);
    }

    /**
     * Makes one for an answer.
     *
     * @param status of HTTP
     * @param pause that the server wants before it is asked again
     */
    RegistryException(Kind kind, String message, int status, Duration pause) {
        super(message);
        this.kind = kind;
        this.status = status;
        this.pause = pause;
    }

    public Kind kind() {
        return kind;
    }

    /** Returns the status of the answer, 0 when there was none. */
    int status() {
        return status;
    }

    Duration retryAfter() {
        return pause;
    }
}
