package io.skep.apitypes.usage;

import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.OmitEmpty;
import io.skep.apitypes.status.AppState;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An app's history by its state. Time in which nothing checked it counts as neither up nor down.
 *
 * @param percent the time answering, as a share of the time answering or failing, rounded down to two decimals; absent
 *     if both are zero, or if the app has run only unchecked
 * @param incidents the number of incidents. Each lasts until a stable recovery
 * @param totals of the whole history
 * @param days the totals of each 24 hours from the report's start
 * @param periods the times in which it was not answering, newest first; only if the query names the app
 */
public record StateHistory(
        @Nullable Double percent,
        int incidents,
        Seconds totals,
        List<Seconds> days,
        @OmitEmpty List<Stretch> periods) {

    /**
     * The time in each state.
     *
     * @param answeringSeconds answering
     * @param failingSeconds in incidents
     * @param uncheckedSeconds running, but not checked
     * @param plannedSeconds starting or stopped
     * @param unobservedSeconds not observed by a manager with a quorum
     */
    public record Seconds(
            long answeringSeconds,
            long failingSeconds,
            long uncheckedSeconds,
            long plannedSeconds,
            long unobservedSeconds) {}

    /**
     * A period in one state. A failing one is an incident, and includes any gap in the observations.
     *
     * @param start its start
     * @param end its end, or that of the report
     * @param state absent if the app was not observed or did not exist, and for short periods that were combined
     * @param code the code of the cause, if there is one
     * @param cause the cause, for people
     */
    public record Stretch(
            Instant start,
            Instant end,
            @Nullable AppState state,
            @Nullable FindingCode code,
            String cause) {}
}
