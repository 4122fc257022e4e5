package io.skep.control.service.job;

import io.skep.common.text.DurationText;
import java.time.Instant;
import java.util.Locale;

/**
 * The instants of {@code @every DURATION}: its multiples since the epoch, so that no update or new leader moves them.
 */
record IntervalSchedule(long seconds) implements Timetable {
    private static final String PREFIX = "@every";

    static boolean matches(String expression) {
        return expression.strip().toLowerCase(Locale.ROOT).startsWith(PREFIX);
    }

    static IntervalSchedule parse(String expression) {
        long seconds = DurationText.parse(
                        expression.strip().substring(PREFIX.length()).strip())
                .toSeconds();
        if (seconds == 0) {
            throw new IllegalArgumentException("expected an interval of at least 1s");
        }
        return new IntervalSchedule(seconds);
    }

    @Override
    public Instant next(Instant after) {
        return latest(after).plusSeconds(seconds);
    }

    @Override
    public Instant latest(Instant time) {
        return Instant.ofEpochSecond(Math.floorDiv(time.getEpochSecond(), seconds) * seconds);
    }
}
