package io.skep.control.deployment.image;

import io.skep.control.service.job.CronSchedule;
import java.time.Instant;
import java.time.ZoneId;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The times at which an automatic update may start, such as {@code Sat,Sun 02:00-05:00}. */
public record UpdateWindow(String text, CronSchedule opens, CronSchedule closes) {
    private static final String TIME = "([01]?[0-9]|2[0-3]):([0-5][0-9])";
    private static final Pattern SYNTAX = Pattern.compile("(?:([A-Za-z][A-Za-z, -]{0,40}) )?" + TIME + " ?- ?" + TIME);

    /** Returns null for {@code always}. The days are those on which the window opens. */
    static @Nullable UpdateWindow parse(String text, ZoneId zone) {
        if (text.equalsIgnoreCase("always")) {
            return null;
        }
        Matcher parts = SYNTAX.matcher(text.replaceFirst("24:00$", "00:00"));
        if (!parts.matches()) {
            throw new IllegalArgumentException(
                    "expected a time range such as \"02:00-05:00\" or \"Sat,Sun 02:00-05:00\", or always");
        }
        String days = parts.group(1) == null ? "*" : parts.group(1).replace(" ", "");
        return new UpdateWindow(
                text + " " + zone.getId(),
                CronSchedule.parse(parts.group(3) + " " + parts.group(2) + " * * " + days, zone),
                CronSchedule.parse(parts.group(5) + " " + parts.group(4) + " * * *", zone));
    }

    /** Returns the time itself if the window is open, and otherwise when it opens. */
    Instant firstOpen(Instant time) {
        Instant opened = opens.latest(time);
        // Both coincide in a window of a whole day, and in one that daylight saving skips.
        boolean wholeDay = closes.latest(opens.next(opened)).equals(opens.next(opened));
        return time.isBefore(closes.next(wholeDay ? opened : opened.minusSeconds(1))) ? time : opens.next(time);
    }
}
