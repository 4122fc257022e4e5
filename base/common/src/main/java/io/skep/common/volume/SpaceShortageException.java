package io.skep.common.volume;

import java.io.IOException;
import java.util.Locale;

/** Signals that a copy does not fit on its disk. */
public final class SpaceShortageException extends IOException {
    private final long missingBytes;

    public SpaceShortageException(long neededBytes, long reserveBytes, long freeBytes, String advice) {
        super(String.format(
                Locale.ROOT,
                "not enough free space: %,d MiB are needed and %,d MiB must stay free, but %,d MiB are available; %s",
                Math.ceilDiv(neededBytes, 1 << 20),
                reserveBytes >> 20,
                freeBytes >> 20,
                advice));
        this.missingBytes = Math.max(1, neededBytes + reserveBytes - freeBytes);
    }

    /** Returns at least how many bytes were missing, or 0 if a failure has another cause. */
    public static long missingBytes(Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof SpaceShortageException shortage) {
                return shortage.missingBytes;
            }
        }
        return 0;
    }
}
