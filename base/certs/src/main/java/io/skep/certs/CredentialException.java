package io.skep.certs;

/**
 * Signals an unusable certificate, key, token or credential file. The message names the object, the reason and, if
 * possible, the fix. It never contains secrets.
 */
public final class CredentialException extends Exception {
    public CredentialException(String message) {
        super(message);
    }

    public CredentialException(String message, Throwable cause) {
        super(message, cause);
    }
}
