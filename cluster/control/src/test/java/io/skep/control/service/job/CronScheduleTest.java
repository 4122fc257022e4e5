package io.skep.control.service.job;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.property.Property;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.zone.ZoneOffsetTransition;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CronScheduleTest {
    /**
     * Zones whose offset changes at midnight, by half an hour, by two hours, by a whole day (Apia in 2011), and in
     * Ramadan.
     */
    private static final List<String> ZONES = List.of(
            "Europe/Berlin",
            "America/New_York",
            "America/Havana",
            "America/Sao_Paulo",
            "Australia/Lord_Howe",
            "Antarctica/Troll",
            "Pacific/Apia",
            "Africa/Casablanca");

    private static final List<String> PIECES = List.of(
            "*",
            "*",
            "*",
            "0",
            "1",
            "7",
            "12",
            "29",
            "31",
            "60",
            "99999999999",
            ",",
            "-",
            "/",
            "mon",
            "FEB",
            "@",
            "é",
            "\t");

    /** The text of a field, and the values that it was generated from. */
    private record Field(String text, Set<Integer> values) {
        static Field random(Random random, int min, int max) {
            List<String> items = new ArrayList<>();
            Set<Integer> values = new TreeSet<>();
            boolean star = random.nextInt(3) == 0;
            for (int left = star ? 1 : 1 + random.nextInt(3); left > 0; left--) {
                int first = star ? min : random.nextInt(min, max + 1);
                int last = star ? max : random.nextBoolean() ? first : random.nextInt(first, max + 1);
                int step = first == last || random.nextBoolean() ? 1 : 2 + random.nextInt(4);
                String range = star ? "*" : first == last ? "" + first : first + "-" + last;
                items.add(range + (step == 1 ? "" : "/" + step));
                for (int value = first; value <= last; value += step) {
                    values.add(value);
                }
            }
            return new Field(String.join(",", items), values);
        }

        boolean has(int value) {
            return values.contains(value);
        }
    }

    private static List<Instant> between(CronSchedule schedule, Instant after, Instant end) {
        List<Instant> times = new ArrayList<>();
        for (Instant time = schedule.next(after); time.isBefore(end); time = schedule.next(time)) {
            times.add(time);
        }
        return times;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            0 3 * * *           | UTC           | 2026-01-01T03:00:00Z | 2026-01-02T03:00:00Z
            */20 * * * * *      | UTC           | 2026-01-01T00:00:41Z | 2026-01-01T00:01:00Z
            @WEEKLY             | UTC           | 2026-01-01T00:00:00Z | 2026-01-04T00:00:00Z
            0 0 * * 7           | UTC           | 2026-01-01T00:00:00Z | 2026-01-04T00:00:00Z
            0 0 * Mar SAT-SUN   | UTC           | 2026-01-01T00:00:00Z | 2026-03-01T00:00:00Z
            5/20 0 * * *        | UTC           | 2026-01-01T00:05:00Z | 2026-01-01T00:25:00Z
            0 0 13 * fri        | UTC           | 2026-01-01T00:00:00Z | 2026-01-02T00:00:00Z
            0 0 29 2 *          | UTC           | 2096-03-01T00:00:00Z | 2104-02-29T00:00:00Z
            30 2 * * *          | Europe/Berlin | 2026-03-28T12:00:00Z | 2026-03-29T01:00:00Z
            30 2 * * *          | Europe/Berlin | 2026-10-24T12:00:00Z | 2026-10-25T00:30:00Z
            30 2 * * *          | Europe/Berlin | 2026-10-25T00:30:00Z | 2026-10-26T01:30:00Z
            30 * * * *          | Europe/Berlin | 2026-10-25T00:30:00Z | 2026-10-25T01:30:00Z
            """)
    void findsTheNextTime(String expression, String zone, Instant after, Instant next) {
        CronSchedule schedule = CronSchedule.parse(expression, ZoneId.of(zone));
        assertThat(schedule.next(after)).isEqualTo(next);
        assertThat(schedule.latest(next.plusMillis(999))).isEqualTo(next);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            0 3 * *        | expected five fields
            60 3 * * *     | invalid minute "60": expected 0 to 59
            0 3 0 * *      | invalid day of month "0": expected 1 to 31
            0 3 * * monday | invalid day of week "monday": expected 0 to 7, or sun to sat
            0 22-2 * * *   | the hour range "22-2" ends before it starts
            */0 * * * *    | invalid minute step "0": expected 1 to 60
            */90 * * * *   | invalid minute step "90"
            1,,2 * * * *   | invalid minute ""
            0 0 30 2 *     | none of its months has such a day
            @reboot        | expected @hourly
            """)
    void namesWhatIsInvalid(String expression, String error) {
        assertThatThrownBy(() -> CronSchedule.parse(expression, ZoneOffset.UTC)).hasMessageContaining(error);
    }

    @Property(tries = 2000)
    @Tag("parser")
    void anyTextIsRejectedOrHasANextTime(long seed) {
        Random random = new Random(seed);
        StringBuilder text = new StringBuilder();
        for (int fields = 5 + random.nextInt(2); fields > 0; fields--) {
            for (int pieces = random.nextInt(5) == 0 ? 3 : 1; pieces > 0; pieces--) {
                text.append(PIECES.get(random.nextInt(random.nextInt(4) == 0 ? PIECES.size() : 8)));
            }
            text.append(' ');
        }
        CronSchedule schedule;
        try {
            schedule = CronSchedule.parse(text.toString(), ZoneOffset.UTC);
        } catch (IllegalArgumentException e) {
            assertThat(e)
                    .isExactlyInstanceOf(IllegalArgumentException.class)
                    .hasMessageMatching(".*(expected|range|day).*");
            return;
        }
        Instant now = Instant.ofEpochSecond(random.nextLong(1L << 32));
        assertThat(schedule.next(now)).isAfter(now);
        assertThat(schedule.next(schedule.latest(now))).isEqualTo(schedule.next(now));
    }

    @Property(tries = 100)
    @Tag("parser")
    void firesExactlyInTheMinutesThatMatch(long seed) {
        Random random = new Random(seed);
        Field minute = Field.random(random, 0, 59);
        Field hour = Field.random(random, 0, 23);
        Field day = Field.random(random, 1, 29);
        Field month = Field.random(random, 1, 12);
        Field weekday = Field.random(random, 0, 6);
        String expression = String.join(" ", minute.text, hour.text, day.text, month.text, weekday.text);
        LocalDateTime start = LocalDateTime.of(2000 + random.nextInt(99), 1 + random.nextInt(12), 10, 0, 0);
        LocalDateTime end = start.plusDays(10);

        List<Instant> expected = new ArrayList<>();
        for (LocalDateTime time = start; time.isBefore(end); time = time.plusMinutes(1)) {
            boolean byDate = day.has(time.getDayOfMonth());
            boolean byWeekday = weekday.has(time.getDayOfWeek().getValue() % 7);
            boolean both = day.text.startsWith("*") || weekday.text.startsWith("*");
            if (minute.has(time.getMinute())
                    && hour.has(time.getHour())
                    && month.has(time.getMonthValue())
                    && (both ? byDate && byWeekday : byDate || byWeekday)) {
                expected.add(time.toInstant(ZoneOffset.UTC));
            }
        }

        assertThat(between(
                        CronSchedule.parse(expression, ZoneOffset.UTC),
                        start.toInstant(ZoneOffset.UTC).minusSeconds(1),
                        end.toInstant(ZoneOffset.UTC)))
                .as(expression)
                .isEqualTo(expected);
    }

    @Property(tries = 200)
    void eachLocalTimeFiresOnceAcrossDaylightSaving(long seed) {
        Random random = new Random(seed);
        ZoneId zone = ZoneId.of(ZONES.get(random.nextInt(ZONES.size())));
        Instant change = zone.getRules()
                .nextTransition(Instant.parse("2011-01-01T00:00:00Z").plus(Duration.ofDays(random.nextInt(2000))))
                .getInstant();
        Instant start = change.minus(Duration.ofDays(1));
        Instant end = change.plus(Duration.ofDays(1));
        Field minute = Field.random(random, 0, 59);
        Field hour = random.nextBoolean() ? Field.random(random, 0, 23) : new Field("0-3,23", Set.of(0, 1, 2, 3, 23));
        CronSchedule schedule = CronSchedule.parse(minute.text + " " + hour.text + " * * *", zone);

        Set<Instant> expected = new TreeSet<>();
        LocalDateTime last = LocalDateTime.ofInstant(end, zone);
        for (LocalDateTime time = LocalDateTime.ofInstant(start, zone);
                time.isBefore(last);
                time = time.plusMinutes(1)) {
            if (!minute.has(time.getMinute()) || !hour.has(time.getHour())) {
                continue;
            }
            ZoneOffsetTransition odd = zone.getRules().getTransition(time);
            if (hour.values.size() == 24) {
                zone.getRules().getValidOffsets(time).stream()
                        .map(time::toInstant)
                        .forEach(expected::add);
            } else {
                expected.add(
                        odd != null && odd.isGap()
                                ? odd.getInstant()
                                : ZonedDateTime.of(time, zone).toInstant());
            }
        }

        List<Instant> fired = between(schedule, start.minusSeconds(1), end);
        assertThat(fired).isEqualTo(List.copyOf(expected));
        Instant probe = change.plusSeconds(random.nextInt(-7200, 7200));
        assertThat(schedule.next(probe)).isEqualTo(schedule.next(schedule.latest(probe)));
        assertThat(schedule.latest(probe)).isBeforeOrEqualTo(probe);
    }
}
