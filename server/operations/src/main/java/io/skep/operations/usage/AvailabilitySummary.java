package io.skep.operations.usage;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.AppState;
import io.skep.apitypes.usage.AppAvailability;
import io.skep.apitypes.usage.StateHistory;
import io.skep.common.text.HumanDuration;
import io.skep.wire.AvailabilitySpan;
import io.skep.wire.AvailabilitySpan.State;
import io.skep.wire.AvailabilitySubject;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Turns an app's timeline into its entry in the report. */
public final class AvailabilitySummary {
    private AvailabilitySummary() {}

    public static AppAvailability of(
            AvailabilitySubject app, AppSummary.Health health, AppTimeline timeline, long end, boolean withPeriods) {
        long start = end - AppTimeline.KEPT_SECONDS;
        List<AvailabilitySpan> spans = timeline.between(start, end);
        List<AvailabilitySpan> joined = joinIncidents(spans);
        AvailabilitySpan sum = AvailabilitySpans.sum(spans);
        long judged = sum.getUpSeconds() + sum.getDownSeconds();
        boolean onlyUnchecked = sum.getUpSeconds() == 0 && sum.getUncheckedSeconds() > 0;
        List<StateHistory.Seconds> days = new ArrayList<>();
        for (long day = start; day < end; day += UsageFile.DAY_SECONDS) {
            days.add(seconds(AvailabilitySpans.sum(timeline.between(day, day + UsageFile.DAY_SECONDS))));
        }
        List<AvailabilitySpan> periods = joined.reversed().stream()
                .filter(span -> withPeriods && span.getState() != State.UP)
                .toList();
        StateHistory history = new StateHistory(
                judged == 0 || onlyUnchecked ? null : Math.floorDiv(sum.getUpSeconds() * 10_000, judged) / 100.0,
                AvailabilitySpans.sum(joined).getOutages(),
                seconds(sum),
                days,
                periods.stream().map(AvailabilitySummary::period).toList());
        return new AppAvailability(
                app.getKind(),
                app.getName(),
                health.state(),
                health.code(),
                health.cause(),
                Instant.ofEpochSecond(spans.isEmpty() ? end : spans.getFirst().getStartEpochSecond()),
                history.percent(),
                history.incidents(),
                totals(history.totals()),
                days.stream().map(AvailabilitySummary::totals).toList(),
                periods.stream()
                        .filter(span -> span.getState() != State.UNCHECKED)
                        .map(AvailabilitySummary::interruption)
                        .toList(),
                health.current(),
                history);
    }

    /** A gap in the observations does not end an incident. */
    private static List<AvailabilitySpan> joinIncidents(List<AvailabilitySpan> spans) {
        List<AvailabilitySpan> joined = new ArrayList<>();
        for (AvailabilitySpan span : spans) {
            if (span.getState() == State.DOWN
                    && joined.size() >= 2
                    && joined.getLast().getState() == State.UNOBSERVED
                    && joined.get(joined.size() - 2).getState() == State.DOWN) {
                joined.removeLast();
                AvailabilitySpan first = joined.removeLast();
                joined.add(AvailabilitySpans.during(first, first.getStartEpochSecond(), span.getEndEpochSecond()));
            } else {
                joined.add(span);
            }
        }
        return joined;
    }

    private static StateHistory.Seconds seconds(AvailabilitySpan sum) {
        return new StateHistory.Seconds(
                sum.getUpSeconds(),
                sum.getDownSeconds(),
                sum.getUncheckedSeconds(),
                sum.getPlannedSeconds(),
                sum.getUnobservedSeconds());
    }

    private static StateHistory.Stretch period(AvailabilitySpan span) {
        FindingCode code = AvailabilitySpans.code(span);
        AppState state = switch (span.getState()) {
            case UP, DEGRADED -> AppState.ANSWERING;
            case UNCHECKED -> AppState.UNCHECKED;
            case DOWN -> AppState.FAILING;
            case PLANNED -> code == FindingCode.TASK_STARTING ? AppState.STARTING : AppState.STOPPED;
            case UNOBSERVED, REMOVED, MIXED, UNRECOGNIZED -> null;
        };
        return new StateHistory.Stretch(
                Instant.ofEpochSecond(span.getStartEpochSecond()),
                Instant.ofEpochSecond(span.getEndEpochSecond()),
                state,
                code,
                cause(span));
    }

    private static AppAvailability.Totals totals(StateHistory.Seconds time) {
        return new AppAvailability.Totals(
                time.answeringSeconds(), time.failingSeconds(), time.plannedSeconds(), time.unobservedSeconds());
    }

    private static AppAvailability.Interval interruption(AvailabilitySpan span) {
        StateHistory.Stretch period = period(span);
        AppAvailability.State state = span.getState() == State.UNRECOGNIZED
                ? AppAvailability.State.UNKNOWN
                : AppAvailability.State.valueOf(span.getState().name());
        return new AppAvailability.Interval(period.start(), period.end(), state, period.code(), period.cause());
    }

    private static String cause(AvailabilitySpan span) {
        return switch (span.getState()) {
            case UNOBSERVED -> span.getCause().isEmpty() ? "the managers were off, or had no quorum" : span.getCause();
            case REMOVED -> "it was removed";
            case MIXED ->
                span.getOutages() == 0
                        ? "no incident"
                        : "failing for " + HumanDuration.format(Duration.ofSeconds(span.getDownSeconds()))
                                + " in total; first: " + span.getCause();
            default -> span.getCause();
        };
    }
}
