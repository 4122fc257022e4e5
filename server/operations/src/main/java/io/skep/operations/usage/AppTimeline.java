package io.skep.operations.usage;

import static io.skep.operations.usage.AvailabilitySpans.clip;
import static io.skep.operations.usage.AvailabilitySpans.during;
import static io.skep.operations.usage.AvailabilitySpans.hasOutage;
import static io.skep.operations.usage.AvailabilitySpans.length;
import static io.skep.operations.usage.AvailabilitySpans.sum;

import io.skep.control.status.explain.AppSignal;
import io.skep.wire.AvailabilitySpan;
import io.skep.wire.AvailabilitySpan.State;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The states of one app, as spans. A new span only fills gaps unless it is a correction, and old ones expire by the
 * amount of recorded time, so a wrong clock overwrites and expires nothing. Not thread-safe.
 */
public final class AppTimeline {
    public static final long KEPT_SECONDS = (long) UsageHistory.DAYS * UsageFile.DAY_SECONDS;

    /** Makes incidents the last spans to lose their exact times. */
    private static final int OUTAGE_WEIGHT = 100;

    private final NavigableMap<Long, AvailabilitySpan> byStart = new TreeMap<>();

    List<AvailabilitySpan> spans() {
        return List.copyOf(byStart.values());
    }

    int size() {
        return byStart.size();
    }

    /** Returns for how long the app has been removed. */
    long removedSeconds() {
        return byStart.descendingMap().values().stream()
                .takeWhile(span -> span.getState() == State.REMOVED)
                .mapToLong(AvailabilitySpans::length)
                .sum();
    }

    /** Adds the parts of a span for which nothing is recorded. */
    public void fill(AvailabilitySpan span) {
        long from = span.getStartEpochSecond();
        while (from < span.getEndEpochSecond()) {
            Map.Entry<Long, AvailabilitySpan> before = byStart.floorEntry(from);
            if (before != null && before.getValue().getEndEpochSecond() > from) {
                from = before.getValue().getEndEpochSecond();
            } else {
                AvailabilitySpan part =
                        clip(span, from, Objects.requireNonNullElse(byStart.higherKey(from), Long.MAX_VALUE));
                byStart.put(from, part);
                joinAt(part.getEndEpochSecond());
                joinAt(from);
                from = part.getEndEpochSecond();
            }
        }
    }

    /** Records a span in place of what is recorded for its time, which hindsight has corrected. */
    public void correct(AvailabilitySpan span) {
        long start = span.getStartEpochSecond();
        long end = span.getEndEpochSecond();
        if (start >= end) {
            return;
        }
        for (AvailabilitySpan old :
                List.copyOf(byStart.subMap(Objects.requireNonNullElse(byStart.floorKey(start), start), end)
                        .values())) {
            byStart.remove(old.getStartEpochSecond());
            Stream.of(clip(old, old.getStartEpochSecond(), start), clip(old, end, Long.MAX_VALUE))
                    .filter(rest -> length(rest) > 0)
                    .forEach(rest -> byStart.put(rest.getStartEpochSecond(), rest));
        }
        fill(span);
    }

    /** An incident stays one span while its symptoms change, and keeps its first cause unless a better one is found. */
    private void joinAt(long time) {
        Map.Entry<Long, AvailabilitySpan> before = byStart.lowerEntry(time);
        AvailabilitySpan second = byStart.get(time);
        if (before == null || second == null) {
            return;
        }
        AvailabilitySpan first = before.getValue();
        if (first.getEndEpochSecond() == time
                && first.getState() == second.getState()
                && first.getState() != State.MIXED
                && (first.getState() != State.PLANNED || first.getCode().equals(second.getCode()))) {
            boolean better = !first.getCode().equals(second.getCode())
                    && AppSignal.causeRank(AvailabilitySpans.code(second))
                            > AppSignal.causeRank(AvailabilitySpans.code(first));
            replace(first, second, better ? second : first);
        }
    }

    private void replace(AvailabilitySpan first, AvailabilitySpan second, AvailabilitySpan content) {
        byStart.remove(second.getStartEpochSecond());
        byStart.put(
                first.getStartEpochSecond(), during(content, first.getStartEpochSecond(), second.getEndEpochSecond()));
    }

    /** Returns the spans within a range, from the first recorded one on, with a span for each gap. */
    List<AvailabilitySpan> between(long start, long end) {
        List<AvailabilitySpan> found = new ArrayList<>();
        for (AvailabilitySpan span : byStart.subMap(Objects.requireNonNullElse(byStart.floorKey(start), start), end)
                .values()) {
            AvailabilitySpan gap = during(
                    AvailabilitySpan.newBuilder()
                            .setState(span.getState() == State.REMOVED ? State.REMOVED : State.UNOBSERVED)
                            .build(),
                    span.getEndEpochSecond(),
                    Objects.requireNonNullElse(byStart.higherKey(span.getStartEpochSecond()), end));
            Stream.of(span, gap)
                    .map(each -> clip(each, start, end))
                    .filter(each -> length(each) > 0)
                    .forEach(found::add);
        }
        return found;
    }

    /** Drops the expired spans, and combines the shortest neighbours while there are too many. */
    void trim(int spansMax) {
        long recorded = 0;
        for (AvailabilitySpan span : spans().reversed()) {
            if (recorded >= KEPT_SECONDS + UsageFile.DAY_SECONDS) {
                byStart.remove(span.getStartEpochSecond());
            }
            recorded += length(span) - span.getUnobservedSeconds();
        }
        while (byStart.size() > spansMax) {
            // The newest span may still grow.
            List<AvailabilitySpan> spans = spans();
            int best = 0;
            for (int i = 1; i < spans.size() - 2; i++) {
                best = cost(spans.get(i), spans.get(i + 1)) < cost(spans.get(best), spans.get(best + 1)) ? i : best;
            }
            AvailabilitySpan first = spans.get(best);
            AvailabilitySpan second = spans.get(best + 1);
            replace(first, second, sum(between(first.getStartEpochSecond(), second.getEndEpochSecond())));
        }
    }

    private static long cost(AvailabilitySpan first, AvailabilitySpan second) {
        return (second.getEndEpochSecond() - first.getStartEpochSecond())
                * (hasOutage(first) || hasOutage(second) ? OUTAGE_WEIGHT : 1);
    }
}
