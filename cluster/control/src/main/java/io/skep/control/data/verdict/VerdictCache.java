package io.skep.control.data.verdict;

import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.finding.Finding;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.store.ClusterState;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;

/** Shares the {@link Verdicts} of one state between requests. Any change of the state discards them. Thread-safe. */
public final class VerdictCache {
    private static final Duration AGE_MAX = Duration.ofSeconds(30);

    /** A verdict states the age of a periodic copy in seconds. */
    private static final Duration PERIODIC_AGE_MAX = Duration.ofSeconds(1);

    private final Map<Finding.Subject, AppVerdict> judged = new HashMap<>();
    private WeakReference<ClusterState> judgedState = new WeakReference<>(ClusterState.empty());
    private Instant judgedAt = Instant.EPOCH;

    /** Judges the apps of which {@code visible}, the caller's view of the state, has all services. */
    public synchronized Verdicts of(ClusterState state, ClusterState visible, Instant now) {
        Duration ageMax =
                state.volumes().values().stream().anyMatch(PeriodicCopies::hasCopy) ? PERIODIC_AGE_MAX : AGE_MAX;
        if (!judgedState.refersTo(state)
                || Duration.between(judgedAt, now).abs().compareTo(ageMax) >= 0) {
            judged.clear();
            judgedState = new WeakReference<>(state);
            judgedAt = now;
        }
        return new Verdicts(state, visible, now, judged);
    }
}
