package io.skep.control.service.job;

import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.Month;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.time.zone.ZoneOffsetTransition;
import java.time.zone.ZoneRules;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The instants of a cron expression in a time zone.
 *
 * <p>As in Vixie cron, a day must match both day fields if one of them starts with a star, and either of them
 * otherwise. A local time that daylight saving repeats occurs the first time, and the times that it skips occur once,
 * at the change. A schedule for all hours of the day instead follows elapsed time, so that it keeps its interval.
 */
public final class CronSchedule implements Timetable {
    private static final int LENGTH_MAX = 512;
    private static final long ALL_HOURS = (1L << 24) - 1;
    private static final Map<String, String> SHORTHANDS = Map.of(
            "@hourly", "0 * * * *",
            "@daily", "0 0 * * *",
            "@midnight", "0 0 * * *",
            "@weekly", "0 0 * * 0",
            "@monthly", "0 0 1 * *",
            "@yearly", "0 0 1 1 *",
            "@annually", "0 0 1 1 *");

    private final long seconds;
    private final long minutes;
    private final long hours;
    private final long daysOfMonth;
    private final long months;
    private final long daysOfWeek;
    private final boolean eitherDay;
    private final ZoneRules rules;

    private CronSchedule(String[] fields, ZoneId zone) {
        seconds = CronField.SECOND.parse(fields[0]);
        minutes = CronField.MINUTE.parse(fields[1]);
        hours = CronField.HOUR.parse(fields[2]);
        String dayOfMonth = fields[3].equals("?") ? "*" : fields[3];
        String dayOfWeek = fields[5].equals("?") ? "*" : fields[5];
        daysOfMonth = CronField.DAY_OF_MONTH.parse(dayOfMonth);
        months = CronField.MONTH.parse(fields[4]);
        daysOfWeek = CronField.DAY_OF_WEEK.parse(dayOfWeek);
        eitherDay = !dayOfMonth.startsWith("*") && !dayOfWeek.startsWith("*");
        rules = zone.getRules();
    }

    /**
     * Parses five fields, six with leading seconds, or a shorthand such as {@code @daily}.
     *
     * @throws IllegalArgumentException with the reason, also if the expression matches no day
     */
    public static CronSchedule parse(String expression, ZoneId zone) {
        if (expression.length() > LENGTH_MAX) {
            throw new IllegalArgumentException("it is longer than " + LENGTH_MAX + " characters");
        }
        String text = expression.strip().toLowerCase(Locale.ROOT);
        if (text.startsWith("@") && !SHORTHANDS.containsKey(text)) {
            throw new IllegalArgumentException(
                    "expected @hourly, @daily, @weekly, @monthly or @yearly, or @every DURATION");
        }
        text = SHORTHANDS.getOrDefault(text, text);
        int count = text.split("\\s+", -1).length;
        if (count != 5 && count != 6) {
            throw new IllegalArgumentException("expected five fields (minute, hour, day of month, month, day of week),"
                    + " such as \"0 3 * * *\"");
        }
        CronSchedule schedule = new CronSchedule(((count == 5 ? "0 " : "") + text).split("\\s+", -1), zone);
        if (!schedule.matchesSomeDay()) {
            throw new IllegalArgumentException("none of its months has such a day");
        }
        return schedule;
    }

    /** Guarantees that the searches below terminate: each date falls on each day of the week in some year. */
    private boolean matchesSomeDay() {
        int firstDay = Long.numberOfTrailingZeros(daysOfMonth);
        return eitherDay
                || Arrays.stream(Month.values())
                        .anyMatch(month -> has(months, month.getValue()) && firstDay <= month.maxLength());
    }

    @Override
    public Instant next(Instant after) {
        Instant start = after.truncatedTo(ChronoUnit.SECONDS).plusSeconds(1);
        while (true) {
            ZoneOffset offset = rules.getOffset(start);
            LocalDateTime from = LocalDateTime.ofInstant(start, offset);
            ZoneOffsetTransition last = hours == ALL_HOURS ? null : rules.previousTransition(start.plusSeconds(1));
            if (last != null && last.getInstant().equals(start) && skipsScheduledTime(last)) {
                return start;
            }
            if (last != null && last.isOverlap() && from.isBefore(last.getDateTimeBefore())) {
                from = last.getDateTimeBefore();
            }
            Instant found = firstMatch(from).toInstant(offset);
            ZoneOffsetTransition coming = rules.nextTransition(start);
            if (coming == null || found.isBefore(coming.getInstant())) {
                return found;
            }
            start = coming.getInstant();
        }
    }

    /** Uses a binary search instead of iterating over the missed times. */
    @Override
    public Instant latest(Instant time) {
        long high = time.getEpochSecond();
        long low = high - 1;
        while (next(Instant.ofEpochSecond(low)).isAfter(time)) {
            low -= high - low;
        }
        while (high - low > 1) {
            long middle = low + (high - low) / 2;
            if (next(Instant.ofEpochSecond(middle)).isAfter(time)) {
                high = middle;
            } else {
                low = middle;
            }
        }
        return Instant.ofEpochSecond(high);
    }

    private boolean skipsScheduledTime(ZoneOffsetTransition change) {
        return change.isGap() && firstMatch(change.getDateTimeBefore()).isBefore(change.getDateTimeAfter());
    }

    private LocalDateTime firstMatch(LocalDateTime from) {
        LocalDate date = from.toLocalDate();
        LocalTime earliest = from.toLocalTime();
        while (true) {
            boolean inMonth = has(months, date.getMonthValue());
            LocalTime time = inMonth && matchesDay(date) ? firstTime(earliest) : null;
            if (time != null) {
                return date.atTime(time);
            }
            date = inMonth ? date.plusDays(1) : date.withDayOfMonth(1).plusMonths(1);
            earliest = LocalTime.MIDNIGHT;
        }
    }

    private boolean matchesDay(LocalDate date) {
        boolean ofMonth = has(daysOfMonth, date.getDayOfMonth());
        boolean ofWeek = has(daysOfWeek, date.getDayOfWeek().getValue() % 7);
        return eitherDay ? ofMonth || ofWeek : ofMonth && ofWeek;
    }

    private @Nullable LocalTime firstTime(LocalTime from) {
        for (int hour = first(hours, from.getHour()); hour < 24; hour = first(hours, hour + 1)) {
            boolean sameHour = hour == from.getHour();
            int minute = first(minutes, sameHour ? from.getMinute() : 0);
            for (; minute < 60; minute = first(minutes, minute + 1)) {
                int second = first(seconds, sameHour && minute == from.getMinute() ? from.toSecondOfDay() % 60 : 0);
                if (second < 60) {
                    return LocalTime.of(hour, minute, second);
                }
            }
        }
        return null;
    }

    /** Returns the first value of a set that is at least {@code from}, or 64. */
    private static int first(long values, int from) {
        return Long.numberOfTrailingZeros(values & -1L << from);
    }

    private static boolean has(long values, int value) {
        return (values & 1L << value) != 0;
    }
}
