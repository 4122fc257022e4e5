package io.skep.node;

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

    public SwarmException(Kind kind, String message) {
        super(message);
        this.kind = kind;
    }

    public Kind kind() {
        return kind;
    }
}
