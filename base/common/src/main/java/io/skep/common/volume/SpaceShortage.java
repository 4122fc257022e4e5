package io.skep.common.volume;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The error of a copy that does not fit on its disk. Releases before 0.5.0 exchange only its text, which therefore must
 * not change.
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

    /** Reads the error of an older node or the kernel: at least how many bytes were missing, or 0 if none. */
    public static long missingBytes(String error) {
        Matcher sizes = TEXT.matcher(error);
        if (!sizes.find()) {
            return error.contains("No space left on device") ? 1 : 0;
        }
        return missingBytes(number(sizes.group(1)), number(sizes.group(2)), number(sizes.group(3)));
    }

    static long missingBytes(long neededMib, long reserveMib, long freeMib) {
        // The needed size was rounded up and the free one down, by up to 1 MiB each.
        return Math.max(1, (neededMib + reserveMib - freeMib - 2) << 20);
    }

    private static long number(String digits) {
        return Long.parseLong("0" + digits.replace(",", ""));
    }
}
