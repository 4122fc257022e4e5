package io.skep.common.text;

import java.time.Duration;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses durations such as {@code 90s}, {@code 1h30m} and {@code 7d} in Skep's own options and labels. */
public final class DurationText {
    private static final Pattern PARTS =
            Pattern.compile("(?:([0-9]{1,4})d)?(?:([0-9]{1,5})h)?(?:([0-9]{1,7})m)?(?:([0-9]{1,9})s)?");
    private static final long[] SECONDS = {86_400, 3600, 60, 1};

    private DurationText() {}

    /**
     * Parses a duration.
     *
     * @throws IllegalArgumentException with the expected format
     */
    public static Duration parse(String text) {
        Matcher parts = PARTS.matcher(text.equals("0") ? "0s" : text.toLowerCase(Locale.ROOT));
        if (text.isEmpty() || !parts.matches()) {
            throw new IllegalArgumentException("expected a duration such as 90s, 10m, 1h30m or 7d");
        }
        long seconds = 0;
        for (int i = 0; i < SECONDS.length; i++) {
            String number = parts.group(i + 1);
            seconds += number == null ? 0 : Long.parseLong(number) * SECONDS[i];
        }
        return Duration.ofSeconds(seconds);
    }
}
