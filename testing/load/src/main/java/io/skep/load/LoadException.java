package io.skep.load;

/** A failure to generate or measure the load, with a one-line message for the user. */
final class LoadException extends Exception {
    LoadException(String message) {
        super(message);
    }

    LoadException(String message, Throwable cause) {
        super(message, cause);
    }
}
