package io.skep.common.text;

import java.time.Duration;

/** Formats ages and elapsed times in words, as {@code docker ps} does, but without its "About a". */
public final class HumanDuration {
    private HumanDuration() {}

    /** Returns the duration rounded down to one unit, such as {@code 3 hours}. */
    public static String format(Duration duration) {
        long seconds = Math.max(0, duration.toSeconds());
        if (seconds < 120) {
            return seconds == 1 ? "1 second" : seconds + " seconds";
        }
        if (seconds < 2 * 3600) {
            return seconds / 60 + " minutes";
        }
        return seconds < 48 * 3600 ? seconds / 3600 + " hours" : seconds / (24 * 3600) + " days";
    }
}
