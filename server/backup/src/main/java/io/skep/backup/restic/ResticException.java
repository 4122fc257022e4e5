package io.skep.backup.restic;

import java.io.IOException;

/** A failed restic command. The message is restic's, without credentials. */
public final class ResticException extends IOException {
    private static final long serialVersionUID = 1;

    ResticException(String message) {
        super(message);
    }

    private boolean mentions(String text) {
        return String.valueOf(getMessage()).contains(text);
    }

    /** Whether restic found no repository, which includes a server that it could not reach. */
    public boolean isRepositoryMissing() {
        return mentions("unable to open config file");
    }

    public boolean isWrongPassword() {
        return mentions("wrong password");
    }

    boolean isLocked() {
        return mentions("repository is already locked");
    }
}
