package io.skep.apitypes;

/** The stable code of an error. A later release may give a more specific code to an error that has a general one. */
public enum ErrorCode {
    /** The request is invalid, or a precondition failed. */
    INVALID_REQUEST,
    /** The credentials are missing or wrong. */
    UNAUTHENTICATED,
    /** The caller's role does not allow the request. */
    ACCESS_DENIED,
    /** The object does not exist, or the caller may not see it. */
    NOT_FOUND,
    /** The object exists already, or another operation is using it. */
    CONFLICT,
    /** The request exceeds a size limit. */
    TOO_LARGE,
    /** A rate limit was reached. */
    TOO_MANY_REQUESTS,
    /** The daemon failed; its log has the details. */
    INTERNAL,
    /** Skep does not implement the request. */
    NOT_IMPLEMENTED,
    /** Another server failed, such as a registry or a notification service. */
    UPSTREAM_FAILED,
    /** The node cannot serve the request now, for example because it is not a manager. */
    UNAVAILABLE,
    /** The daemon has no such endpoint. */
    UNKNOWN_ROUTE,
    /** The cluster has no leader, because a majority of its managers is unreachable. */
    NO_LEADER,
    /** The object has changed since the given version. Read it again, and repeat the update. */
    VERSION_CONFLICT,
    /** The join timed out, and continues in the background. */
    JOIN_PENDING,
    /** Another operation is at work on the same data. Repeat the request when that has ended. */
    BUSY,
    /**
     * The request has the header {@code Skep-Refuse-Widening}, and would open something that is restricted. The message
     * has a line for each address. To make the change, repeat the request without the header.
     */
    WIDENS_ACCESS,
    /** A code of a newer release. */
    UNKNOWN;

    /** Returns the general code of an HTTP status. */
    public static ErrorCode ofStatus(int status) {
        return switch (status) {
            case 401 -> UNAUTHENTICATED;
            case 403 -> ACCESS_DENIED;
            case 404 -> NOT_FOUND;
            case 409 -> CONFLICT;
            case 413 -> TOO_LARGE;
            case 429 -> TOO_MANY_REQUESTS;
            case 501 -> NOT_IMPLEMENTED;
            case 502, 504 -> UPSTREAM_FAILED;
            case 503 -> UNAVAILABLE;
            default -> status < 500 ? INVALID_REQUEST : INTERNAL;
        };
    }
}
