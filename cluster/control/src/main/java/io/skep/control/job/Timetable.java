package io.skep.control.job;

import java.time.Instant;
import java.time.ZoneId;

/** The instants at which a scheduled job runs. They are whole seconds. */
public sealed interface Timetable permits CronSchedule, IntervalSchedule {
    /**
     * Parses a cron expression or {@code @every DURATION}.
     *
     * @throws IllegalArgumentException with the reason
     */
    static Timetable parse(String expression, ZoneId zone) {
        return IntervalSchedule.matches(expression)
                ? IntervalSchedule.parse(expression)
                : CronSchedule.parse(expression, zone);
    }

    /** Returns the first scheduled instant after a time. */
    Instant next(Instant after);

    /** Returns the last scheduled instant that is not after a time. */
    Instant latest(Instant time);
}
