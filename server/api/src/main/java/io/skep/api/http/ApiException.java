package io.skep.api.http;

/** A rejected request, with the HTTP status and the message that the docker CLI prints. */
public final class ApiException extends RuntimeException {
    private final int status;

    /**
     * Creates the error.
     *
     * @param status HTTP status, 400 to 599
     * @param message names the object, the cause and the fix
     */
    public ApiException(int status, String message) {
        super(message);
        if (status < 400 || status > 599) {
            throw new IllegalArgumentException("not an error status: " + status);
        }
        this.status = status;
    }

    public int status() {
        return status;
    }
}
