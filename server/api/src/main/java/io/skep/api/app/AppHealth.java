package io.skep.api.app;

import io.skep.apitypes.app.AppSummary;
import io.skep.control.status.explain.ObservedApp;
import io.skep.control.status.state.AppStates;
import io.skep.store.ClusterState;
import io.skep.wire.AvailabilitySubject;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Says whether each app answers, from one snapshot of the cluster state. */
final class AppHealth {
    private final AppStates states;
    private final boolean hasQuorum;
    private final Instant now;
    private final Map<AvailabilitySubject, ObservedApp> signals;

    AppHealth(ClusterState state, AppStates states, boolean hasQuorum, Instant now) {
        this.states = states;
        this.hasQuorum = hasQuorum;
        this.now = now;
        this.signals = ObservedApp.all(state, now);
    }

    /** Returns null for an app that has only jobs. */
    AppSummary.@Nullable Health of(AvailabilitySubject app) {
        ObservedApp observed = signals.get(app);
        if (observed == null) {
            return null;
        }
        return hasQuorum ? AppSummary.Health.of(states.current(observed, now)) : AppSummary.Health.UNOBSERVED;
    }
}
