package io.skep.apitypes;

import org.jspecify.annotations.Nullable;

/** Recognizes the errors of Docker Engine, which have no code, by their text. */
public final class DockerErrors {
    private DockerErrors() {}

    /** Returns the specific code of a message, or null if it has none. */
    public static @Nullable ErrorCode codeOf(String message) {
        if (message.equals("page not found")) {
            return ErrorCode.UNKNOWN_ROUTE;
        } else if (message.contains("update out of sequence")) {
            return ErrorCode.VERSION_CONFLICT;
        } else if (message.contains("The swarm does not have a leader.")) {
            return ErrorCode.NO_LEADER;
        } else if (message.contains("will continue in the background")) {
            return ErrorCode.JOIN_PENDING;
        }
        return null;
    }
}
