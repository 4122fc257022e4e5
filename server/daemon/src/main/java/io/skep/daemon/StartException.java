package io.skep.daemon;

/** A startup failure that the user can fix, with a one-line message. */
final class StartException extends Exception {
    StartException(String message) {
        super(message);
    }

    StartException(String message, Throwable cause) {
        super(message, cause);
    }
}
