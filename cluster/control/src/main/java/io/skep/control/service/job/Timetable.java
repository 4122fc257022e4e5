package io.skep.control.service.job;

import java.time.Instant;
import java.time.ZoneId;
import java.util.stream.Stream;

/** The instants at which a scheduled job runs. They are whole seconds. */
public sealed interface Timetable permits CombinedSchedule, CronSchedule, IntervalSchedule {
    int PARTS_MAX = 16;

    /**
     * Parses a cron expression or {@code @every DURATION}, or several with semicolons between them.
     *
     * @throws IllegalArgumentException with the reason
     */
    static Timetable parse(String expression, ZoneId zone) {
        String[] parts = expression.split(";", PARTS_MAX + 1);
        if (parts.length > PARTS_MAX) {
            throw new IllegalArgumentException("it has more than " + PARTS_MAX + " expressions");
        }
        if (parts.length > 1) {
            return new CombinedSchedule(
                    Stream.of(parts).map(part -> parse(part, zone)).toList());
        }
        return IntervalSchedule.matches(expression)
                ? IntervalSchedule.parse(expression)
                : CronSchedule.parse(expression, zone);
    }

    /** Returns the first scheduled instant after a time. */
    Instant next(Instant after);

    /** Returns the last scheduled instant that is not after a time. */
    Instant latest(Instant time);
}
