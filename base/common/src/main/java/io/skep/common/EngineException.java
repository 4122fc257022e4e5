package io.skep.common;

/** An engine operation that failed or was rejected. The message is shown to the user. */
public final class EngineException extends RuntimeException {
    /** The error category, which determines the HTTP status. */
    public enum Kind {
        INVALID,
        NOT_FOUND,
        CONFLICT,
        NOT_MODIFIED,
        FORBIDDEN,
        UNAUTHORIZED,
        TOO_MANY_REQUESTS,
        NOT_IMPLEMENTED,
        UNAVAILABLE,
        INTERNAL
    }

    private final Kind kind;

    public EngineException(Kind kind, String message) {
        super(message);
        this.kind = kind;
    }

    public EngineException(Kind kind, String message, Throwable cause) {
        super(message, cause);
        this.kind = kind;
    }

    public Kind kind() {
        return kind;
    }

    /** Returns the message; never null. */
    public String text() {
        return String.valueOf(getMessage());
    }

    public static EngineException notFound(String message) {
        return new EngineException(Kind.NOT_FOUND, message);
    }

    public static EngineException conflict(String message) {
        return new EngineException(Kind.CONFLICT, message);
    }

    public static EngineException invalid(String message) {
        return new EngineException(Kind.INVALID, message);
    }

    public static EngineException notModified(String message) {
        return new EngineException(Kind.NOT_MODIFIED, message);
    }

    public static EngineException internal(String message, Throwable cause) {
        return new EngineException(Kind.INTERNAL, message, cause);
    }
}
