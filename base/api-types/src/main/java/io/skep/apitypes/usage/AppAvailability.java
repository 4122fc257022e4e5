package io.skep.apitypes.usage;

import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.OmitEmpty;
import io.skep.apitypes.status.CurrentState;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Whether an app answers now, and how it has done.
 *
 * @param kind "stack", "service" (outside any stack), "project" or "device"
 * @param name its name; for a project, {@code NODE/NAME}; for a device, the host and path of its route
 * @param state {@code Current} in one word
 * @param code the code of the cause, if there is one
 * @param cause as in {@code Current}, or why that is absent
 * @param start when its history begins
 * @param percent as in {@code History}
 * @param outages the number of incidents
 * @param totals as in {@code History}, without the unchecked time
 * @param days the same for each 24 hours from the report's start
 * @param periods as in {@code History}, without the unchecked ones
 * @param current its state, with that of each service; absent if it is removed or not observed
 * @param history its states and incidents in the last 30 days
 */
public record AppAvailability(
        String kind,
        String name,
        State state,
        @Nullable FindingCode code,
        @OmitEmpty String cause,
        Instant start,
        @Nullable Double percent,
        int outages,
        Totals totals,
        List<Totals> days,
        @OmitEmpty List<Interval> periods,
        @Nullable CurrentState current,
        StateHistory history) {

    /** What an app's state means for its clients. */
    public enum State {
        /** It runs, and no fault is known. Only time in which it answers counts as time up. */
        UP,
        /** It runs, with a fault that leaves clients served. */
        DEGRADED,
        /** It has an incident. */
        DOWN,
        /** It is stopped or starting. */
        PLANNED,
        /** No manager with a quorum has observed it. */
        UNOBSERVED,
        /** It no longer exists, or is a device whose probe is off. */
        REMOVED,
        /** Several short periods, combined to save space. */
        MIXED,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * The time in each state.
     *
     * @param upSeconds answering
     * @param downSeconds in incidents
     * @param plannedSeconds stopped or starting
     * @param unobservedSeconds not observed
     */
    public record Totals(long upSeconds, long downSeconds, long plannedSeconds, long unobservedSeconds) {}

    /**
     * A period in one state.
     *
     * @param start its start
     * @param end its end, or that of the report
     * @param state the state
     * @param code the code of the cause, if there is one
     * @param cause the cause, for people
     */
    public record Interval(
            Instant start,
            Instant end,
            State state,
            @Nullable FindingCode code,
            String cause) {}
}
