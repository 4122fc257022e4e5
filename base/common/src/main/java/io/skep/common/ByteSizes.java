package io.skep.common;

import java.math.BigDecimal;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses sizes in Docker's notation: a number with an optional fraction and a binary unit (powers of 1024). */
public final class ByteSizes {
    private static final Pattern SIZE = Pattern.compile("([0-9]{1,15}(?:\\.[0-9]{1,15})?) ?([kmgtp]?)i?b?");
    private static final String UNITS = "kmgtp";

    private ByteSizes() {}

    /**
     * Returns how many bytes a text means.
     *
     * @throws IllegalArgumentException when it is no size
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
