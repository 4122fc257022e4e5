package io.skep.raft;

import java.io.IOException;

/** Thrown when the Raft files are unusable. The message names the file, the cause and the fix. */
public final class RaftStorageException extends IOException {
    /** The cause of the failure. */
    public enum Reason {
        /** A file is corrupt or missing. */
        DAMAGED,
        /** A file was encrypted with an unavailable key. */
        WRONG_KEY,
        /** Another process uses the directory. */
        IN_USE,
        /** A log is missing where one is expected, or exists where none is. */
        UNEXPECTED
    }

    private final Reason reason;

    RaftStorageException(Reason reason, String message) {
        super(message);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }
}
