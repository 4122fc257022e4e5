package io.skep.http;

import java.io.IOException;

/** Signals that the daemon responded with an error status. The message is shown to the user. */
public final class ApiStatusException extends IOException {
    private static final long serialVersionUID = 1;

    private final int status;

    public ApiStatusException(int status, String message) {
        super(message);
        this.status = status;
    }

    public int status() {
        return status;
    }
}
