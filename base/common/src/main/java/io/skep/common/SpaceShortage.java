package io.skep.common;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The error of a copy that does not fit on its disk. The leader reads it to make room, also from nodes of earlier
 * releases, so its text must not change.
 */
public final class SpaceShortage {
    private static final Pattern TEXT = Pattern.compile("not enough free space: ([0-9,]{1,12}) MiB are needed and"
            + " ([0-9,]{1,12}) MiB must stay free, but ([0-9,]{1,12}) MiB are available");

    private SpaceShortage() {}

    public static String message(long neededBytes, long reserveBytes, long freeBytes) {
        return String.format(
                Locale.ROOT,
                "not enough free space: %,d MiB are needed and %,d MiB must stay free, but %,d MiB are available",
                Math.ceilDiv(neededBytes, 1 << 20),
                reserveBytes >> 20,
                freeBytes >> 20);
    }

    /** Returns at least how many bytes were missing, or 0 if an error is not about space. */
    public static long missingBytes(String error) {
        Matcher sizes = TEXT.matcher(error);
        if (!sizes.find()) {
            return error.contains("No space left on device") ? 1 : 0;
        }
        // The needed size was rounded up and the free one down, by up to 1 MiB each.
        return Math.max(1, bytes(sizes.group(1)) + bytes(sizes.group(2)) - bytes(sizes.group(3)) - (2 << 20));
    }

    private static long bytes(String mebibytes) {
        return Long.parseLong("0" + mebibytes.replace(",", "")) << 20;
    }
}
