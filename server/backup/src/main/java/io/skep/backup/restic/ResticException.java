package io.skep.backup.restic;

import java.io.IOException;
import java.util.regex.Pattern;

/** A failed restic command. The message is restic's, without credentials. */
public final class ResticException extends IOException {
    private static final long serialVersionUID = 1;

    private static final Pattern DAMAGE = Pattern.compile(
            "ciphertext verification failed|not found in (the )?repository|[Uu]nknown blob|invalid data returned|Load\\(<data/.*(no such file|does not exist|EOF)");

    private final Kind kind;

    /** The failures that Skep reacts to. restic has exit codes for them from version 0.17 on. */
    enum Kind {
        REPOSITORY_MISSING,
        LOCKED,
        WRONG_PASSWORD,
        DAMAGED,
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
            } else if (DAMAGE.matcher(line).find()) {
                return DAMAGED;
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

    /** Returns the damage that another node has found. */
    public static ResticException ofDamage(String message) {
        return new ResticException(Kind.DAMAGED, message);
    }

    /** Whether restic found no repository, which includes a server that it could not reach. */
    public boolean isRepositoryMissing() {
        return kind == Kind.REPOSITORY_MISSING;
    }

    public boolean isWrongPassword() {
        return kind == Kind.WRONG_PASSWORD;
    }

    /** Whether the repository has lost data that the command needs. Another snapshot may still be whole. */
    public boolean isDamage() {
        return kind == Kind.DAMAGED;
    }

    boolean isLocked() {
        return kind == Kind.LOCKED;
    }
}
