package io.skep.operations.usage;

import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.status.AppState;
import io.skep.apitypes.status.CurrentState;
import io.skep.common.container.StableRun;
import io.skep.control.status.state.AppStateMachine;
import io.skep.wire.AvailabilityLog;
import io.skep.wire.AvailabilitySpan;
import io.skep.wire.AvailabilitySpan.State;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Stores the states of an app as spans. */
public final class StateSpans {
    public static final AvailabilitySpan REMOVED =
            AvailabilitySpan.newBuilder().setState(State.REMOVED).build();

    private StateSpans() {}

    /** Returns a span without times. */
    static AvailabilitySpan of(AppStateMachine machine) {
        return of(machine.state(), machine.reason().code(), machine.reason().cause());
    }

    /**
     * The code tells a start from a stop. A remark on an app that runs is not stored, because it may end before the
     * span.
     */
    private static AvailabilitySpan of(AppState state, @Nullable FindingCode code, String cause) {
        AvailabilitySpan.Builder span = AvailabilitySpan.newBuilder();
        return switch (state) {
            case ANSWERING -> span.setState(State.UP).build();
            case UNCHECKED, UNKNOWN -> span.setState(State.UNCHECKED).build();
            case STARTING, STOPPED, FAILING ->
                span.setState(state == AppState.FAILING ? State.DOWN : State.PLANNED)
                        .setCode(code == null ? "" : JsonEnums.name(code))
                        .setCause(cause)
                        .build();
        };
    }

    public static AvailabilitySpan of(CurrentState current) {
        return of(current.state(), current.code(), current.cause());
    }

    /** Returns an app's stored states, oldest first, including the time that is stored as plain observations. */
    public static List<AvailabilitySpan> read(AvailabilityLog.App app) {
        AppTimeline timeline = new AppTimeline();
        app.getStatesList().forEach(timeline::fill);
        migrate(app.getSpansList()).forEach(timeline::fill);
        return timeline.spans();
    }

    /** Outages without a stable run or a planned stop between them are one incident. */
    private static List<AvailabilitySpan> migrate(List<AvailabilitySpan> observations) {
        AppTimeline timeline = new AppTimeline();
        AvailabilitySpan outage = null;
        for (AvailabilitySpan span : observations) {
            timeline.fill(migrate(span));
            if (span.getState() == State.DOWN) {
                if (outage != null
                        && span.getStartEpochSecond() - outage.getEndEpochSecond() < StableRun.MIN.toSeconds()) {
                    timeline.correct(
                            AvailabilitySpans.during(outage, outage.getEndEpochSecond(), span.getStartEpochSecond()));
                }
                outage = span;
            } else if (span.getState() != State.UP
                    && span.getState() != State.DEGRADED
                    && AvailabilitySpans.code(span) != FindingCode.TASK_STARTING) {
                outage = null;
            }
        }
        return timeline.spans();
    }

    /** Nobody knows whether an app that was up had been checked. */
    private static AvailabilitySpan migrate(AvailabilitySpan span) {
        return switch (span.getState()) {
            case UP, DEGRADED ->
                span.toBuilder()
                        .setState(State.UNCHECKED)
                        .clearCode()
                        .clearCause()
                        .build();
            case MIXED ->
                span.toBuilder()
                        .setUncheckedSeconds(span.getUpSeconds())
                        .clearUpSeconds()
                        .build();
            default -> span;
        };
    }
}
