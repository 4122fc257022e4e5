package io.skep.apitypes.stack;

import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Why the copy from before a deployment is gone. */
public enum CopyEndCode {
    /** Skep deleted it early, for lack of space or because of a limit. */
    EVICTED("gave way"),
    /** Its time ran out. */
    EXPIRED("has expired"),
    /** A user deleted it. */
    DELETED("was deleted"),
    /** A rollback restored it. */
    RESTORED("was used"),
    /** A value of a newer release. */
    UNKNOWN("");

    /** Part of the stored format. */
    private final String prefix;

    CopyEndCode(String prefix) {
        this.prefix = prefix;
    }

    /** Returns the stored form, which completes "the copy". */
    public String stored(String details) {
        return (prefix + " " + details).strip();
    }

    /** Reads the stored form; null if it is empty. */
    public static @Nullable CopyEndCode ofStored(String stored) {
        return stored.isEmpty()
                ? null
                : Stream.of(values())
                        .filter(code -> stored.startsWith(code.prefix))
                        .findFirst()
                        .orElseThrow();
    }
}
