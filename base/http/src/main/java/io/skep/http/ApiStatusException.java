package io.skep.http;

import io.skep.apitypes.ErrorCode;
import java.io.IOException;

/** Signals that the daemon responded with an error status. The message is shown to the user. */
public final class ApiStatusException extends IOException {
    private static final long serialVersionUID = 1;

    private final int status;
    private final ErrorCode code;

    public ApiStatusException(int status, String message) {
        this(status, ErrorCode.ofStatus(status), message);
    }

    public ApiStatusException(int status, ErrorCode code, String message) {
        super(message);
        this.code = code;
        this.status = status;
    }

    public ErrorCode code() {
        return code;
    }

    public int status() {
        return status;
    }
}
