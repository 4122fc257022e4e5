package io.skep.raft;

/** Thrown when a Raft request fails. */
public final class RaftException extends RuntimeException {
    /** The kind of failure, which determines whether the request may have taken effect. */
    public enum Kind {
        /** The request had no effect: this manager is not the leader, or no leader was reachable. */
        NOT_LEADER,
        /** Leadership was lost before the outcome was known. */
        UNKNOWN,
        /** The request had no effect: it is not possible in the current state. */
        REFUSED
    }

    private final Kind kind;

    RaftException(Kind kind, String message) {
        super(message, null, false, false);
        this.kind = kind;
    }

    public Kind kind() {
        return kind;
    }
}
