package io.skep.backup.restic;

import java.io.IOException;

/** A failed restic command. The message is restic's, without credentials. */
public final class ResticException extends IOException {
    private static final long serialVersionUID = 1;

    private final Kind kind;

    /** The failures that Skep reacts to. restic has exit codes for them from version 0.17 on. */
    enum Kind {
        REPOSITORY_MISSING,
        LOCKED,
        WRONG_PASSWORD,
        OTHER;

        static Kind ofExitCode(int code) {
            return switch (code) {
                case 10 -> REPOSITORY_MISSING;
                case 11 -> LOCKED;
                case 12 -> WRONG_PASSWORD;
                default -> OTHER;
            };
        }

        static Kind ofLine(String line) {
            if (line.contains("unable to open config file")) {
                return REPOSITORY_MISSING;
            } else if (line.contains("repository is already locked")) {
                return LOCKED;
            }
            return line.contains("wrong password or no key found") ? WRONG_PASSWORD : OTHER;
        }
    }

    ResticException(String message) {
        this(Kind.OTHER, message);
    }

    ResticException(Kind kind, String message) {
        super(message);
        this.kind = kind;
    }

    /** Whether restic found no repository, which includes a server that it could not reach. */
    public boolean isRepositoryMissing() {
        return kind == Kind.REPOSITORY_MISSING;
    }

    public boolean isWrongPassword() {
        return kind == Kind.WRONG_PASSWORD;
    }

    boolean isLocked() {
        return kind == Kind.LOCKED;
    }
}
