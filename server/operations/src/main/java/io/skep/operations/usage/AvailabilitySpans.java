package io.skep.operations.usage;

import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.JsonEnums;
import io.skep.wire.AvailabilitySpan;
import io.skep.wire.AvailabilitySpan.State;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The arithmetic of spans. */
public final class AvailabilitySpans {
    private AvailabilitySpans() {}

    static long length(AvailabilitySpan span) {
        return span.getEndEpochSecond() - span.getStartEpochSecond();
    }

    public static AvailabilitySpan during(AvailabilitySpan span, long start, long end) {
        return span.toBuilder()
                .setStartEpochSecond(start)
                .setEndEpochSecond(end)
                .build();
    }

    /** Returns the part of a span within a range that overlaps it. The totals of a mixed one are prorated. */
    static AvailabilitySpan clip(AvailabilitySpan span, long start, long end) {
        AvailabilitySpan part =
                during(span, Math.max(start, span.getStartEpochSecond()), Math.min(end, span.getEndEpochSecond()));
        if (span.getState() != State.MIXED) {
            return part;
        }
        double share = (double) length(part) / length(span);
        return part.toBuilder()
                .setUpSeconds(Math.round(span.getUpSeconds() * share))
                .setDownSeconds(Math.round(span.getDownSeconds() * share))
                .setPlannedSeconds(Math.round(span.getPlannedSeconds() * share))
                .setUnobservedSeconds(Math.round(span.getUnobservedSeconds() * share))
                .setUncheckedSeconds(Math.round(span.getUncheckedSeconds() * share))
                .setOutages((int) Math.round(span.getOutages() * share))
                .build();
    }

    static @Nullable FindingCode code(AvailabilitySpan span) {
        return span.getCode().isEmpty() ? null : JsonEnums.find(FindingCode.class, span.getCode());
    }

    static boolean hasOutage(AvailabilitySpan span) {
        return span.getState() == State.DOWN || span.getOutages() > 0;
    }

    /** Returns a mixed span without times that has the totals of these, and the cause of their first outage. */
    static AvailabilitySpan sum(List<AvailabilitySpan> spans) {
        AvailabilitySpan.Builder sum = AvailabilitySpan.newBuilder().setState(State.MIXED);
        for (AvailabilitySpan span : spans) {
            if (sum.getOutages() == 0 && hasOutage(span)) {
                sum.setCode(span.getCode()).setCause(span.getCause());
            }
            switch (span.getState()) {
                case UP, DEGRADED -> sum.setUpSeconds(sum.getUpSeconds() + length(span));
                case DOWN ->
                    sum.setDownSeconds(sum.getDownSeconds() + length(span)).setOutages(sum.getOutages() + 1);
                case UNCHECKED -> sum.setUncheckedSeconds(sum.getUncheckedSeconds() + length(span));
                case PLANNED -> sum.setPlannedSeconds(sum.getPlannedSeconds() + length(span));
                case UNOBSERVED, UNRECOGNIZED -> sum.setUnobservedSeconds(sum.getUnobservedSeconds() + length(span));
                case MIXED ->
                    sum.setUpSeconds(sum.getUpSeconds() + span.getUpSeconds())
                            .setDownSeconds(sum.getDownSeconds() + span.getDownSeconds())
                            .setPlannedSeconds(sum.getPlannedSeconds() + span.getPlannedSeconds())
                            .setUnobservedSeconds(sum.getUnobservedSeconds() + span.getUnobservedSeconds())
                            .setUncheckedSeconds(sum.getUncheckedSeconds() + span.getUncheckedSeconds())
                            .setOutages(sum.getOutages() + span.getOutages());
                case REMOVED -> {}
            }
        }
        return sum.build();
    }
}
