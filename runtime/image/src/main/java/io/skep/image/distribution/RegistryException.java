package io.skep.image.distribution;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** An error response from a registry, or a failure to reach it. */
public final class RegistryException extends IOException {
    /** The category of the error. */
    public enum Kind {
        NOT_FOUND,
        DENIED,
        /** A transient failure. */
        UNAVAILABLE,
        INVALID
    }

    private final Kind kind;
    private final int status;
    private final @Nullable Duration pause;
    private final boolean fromTokenServer;
    private Duration requestedPause = Duration.ZERO;

    RegistryException(Kind kind, String message) {
        this(kind, message, 0, kind == Kind.UNAVAILABLE ? Duration.ZERO : null, false);
    }

    RegistryException(Kind kind, String message, Throwable cause) {
        this(kind, message);
        initCause(cause);
    }

    /**
     * Creates an exception for an error response.
     *
     * @param status the HTTP status
     * @param pause the minimum delay before a retry; null if the request must not be retried
     */
    RegistryException(Kind kind, String message, int status, @Nullable Duration pause, boolean fromTokenServer) {
        super(message);
        this.kind = kind;
        this.status = status;
        this.pause = pause;
        this.fromTokenServer = fromTokenServer;
    }

    public Kind kind() {
        return kind;
    }

    /** Records a Retry-After that is too long to wait for within a request. */
    RegistryException deferredBy(Duration retryAfter) {
        requestedPause = retryAfter;
        return this;
    }

    /** Returns the response's Retry-After, or zero. */
    public Duration requestedPause() {
        return pause != null ? pause : requestedPause;
    }

    RegistryException withMessage(String message) {
        return new RegistryException(kind, message, status, pause, fromTokenServer);
    }

    /** Returns the HTTP status, or 0 if there was no response. A 401 for {@code insufficient_scope} counts as 403. */
    public int status() {
        return status;
    }

    /** Whether the token server gave this response, so that it says nothing about the repository's content. */
    public boolean isFromTokenServer() {
        return fromTokenServer;
    }

    /** Returns the least delay before a retry, or nothing if the request must not be retried. */
    Optional<Duration> retryAfter() {
        return Optional.ofNullable(pause);
    }
}
