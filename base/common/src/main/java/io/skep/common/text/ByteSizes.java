package io.skep.common.text;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses and formats sizes in Docker's notation: a number with an optional fraction and a binary unit (powers of 1024).
 */
public final class ByteSizes {
    private static final Pattern SIZE = Pattern.compile("([0-9]{1,15}(?:\\.[0-9]{1,15})?) ?([kmgtp]?)i?b?");
    private static final String UNITS = "kmgtp";

    private static final List<String> UNIT_NAMES = List.of("B", "KiB", "MiB", "GiB", "TiB");

    private ByteSizes() {}

    /** Formats a size such as {@code 1.5 GiB}. It rounds down, so that free space is never overstated. */
    public static String format(long bytes) {
        int unit = 0;
        BigDecimal value = BigDecimal.valueOf(Math.max(0, bytes));
        while (unit < UNIT_NAMES.size() - 1 && value.compareTo(BigDecimal.valueOf(1024)) >= 0) {
            value = value.divide(BigDecimal.valueOf(1024));
            unit++;
        }
        return value.setScale(1, RoundingMode.DOWN).stripTrailingZeros().toPlainString() + " " + UNIT_NAMES.get(unit);
    }

    /**
     * Parses a size into bytes.
     *
     * @throws IllegalArgumentException if the size is invalid
     */
    public static long parse(String text) {
        Matcher matcher = SIZE.matcher(text.toLowerCase(Locale.ROOT));
        if (!matcher.matches()) {
            throw new IllegalArgumentException(
                    "invalid size \"" + text + "\": expected a number with an optional unit k, m or g");
        }
        int power = matcher.group(2).isEmpty() ? 0 : UNITS.indexOf(matcher.group(2)) + 1;
        BigDecimal bytes = new BigDecimal(matcher.group(1)).multiply(BigDecimal.valueOf(1L << (10 * power)));
        if (bytes.compareTo(BigDecimal.valueOf(Long.MAX_VALUE)) > 0) {
            throw new IllegalArgumentException("invalid size \"" + text + "\": value out of range");
        }
        return bytes.longValue();
    }
}
