package io.skep.control.service.job;

import io.skep.wire.TimeRange;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * The times of a schedule that have fired or were skipped.
 *
 * <p>They are ranges of consecutive times rather than one last time, because a leader's clock can be years off: one
 * last time from a clock that was ahead would stop the job for years, and resetting it for a clock that is behind would
 * fire times again. At most {@value #RANGES_MAX} ranges are kept; beyond that the two closest are joined. Ranges in the
 * future are dropped once the present one has lasted a day, as they then came from a wrong clock.
 */
public final class HandledTimes {
    private static final int RANGES_MAX = 8;
    private static final long CLOCK_TRUSTED_SECONDS = Duration.ofDays(1).toSeconds();

    private final Timetable cron;
    private final List<TimeRange> ranges;

    public HandledTimes(Timetable cron, List<TimeRange> ranges) {
        this.cron = cron;
        this.ranges = ranges;
    }

    public boolean contains(Instant time) {
        long second = time.getEpochSecond();
        return ranges.stream().anyMatch(range -> range.getFirst() <= second && second <= range.getLast());
    }

    /** Returns whether the schedule existed before a time; if not, that time was not missed. */
    public boolean startBefore(Instant time) {
        return !ranges.isEmpty() && ranges.getFirst().getLast() < time.getEpochSecond();
    }

    /** Returns the first scheduled time after {@code after} that is not handled. */
    public Instant next(Instant after) {
        Instant next = cron.next(after);
        for (TimeRange range : ranges) {
            if (range.getFirst() <= next.getEpochSecond() && next.getEpochSecond() <= range.getLast()) {
                next = cron.next(Instant.ofEpochSecond(range.getLast()));
            }
        }
        return next;
    }

    /** Returns the ranges with one more time, which they do not contain yet. */
    public List<TimeRange> with(Instant time) {
        long second = time.getEpochSecond();
        List<TimeRange> result = new ArrayList<>(
                ranges.stream().filter(range -> range.getLast() < second).toList());
        boolean consecutive = !result.isEmpty()
                && cron.next(Instant.ofEpochSecond(result.getLast().getLast())).equals(time);
        long first = consecutive ? result.removeLast().getFirst() : second;
        result.add(TimeRange.newBuilder().setFirst(first).setLast(second).build());
        if (second - first < CLOCK_TRUSTED_SECONDS) {
            ranges.stream().filter(range -> range.getFirst() > second).forEach(result::add);
        }
        if (result.size() > RANGES_MAX) {
            joinClosest(result);
        }
        return result;
    }

    private static void joinClosest(List<TimeRange> ranges) {
        int closest = 1;
        for (int i = 2; i < ranges.size(); i++) {
            if (gapBefore(ranges, i) < gapBefore(ranges, closest)) {
                closest = i;
            }
        }
        long last = ranges.remove(closest).getLast();
        ranges.set(
                closest - 1, ranges.get(closest - 1).toBuilder().setLast(last).build());
    }

    private static long gapBefore(List<TimeRange> ranges, int index) {
        return ranges.get(index).getFirst() - ranges.get(index - 1).getLast();
    }
}
