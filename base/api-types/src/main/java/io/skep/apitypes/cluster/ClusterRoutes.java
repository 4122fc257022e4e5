package io.skep.apitypes.cluster;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** Features and settings. */
public final class ClusterRoutes {
    /** Returns the feature level that all managers support. */
    public static final ApiRoute<None, None, ClusterFeatures> FEATURES =
            ApiRoute.of("GET", "/skep/features").returns(ClusterFeatures.class);

    /**
     * Waits until a setting is in effect on every Skep node, for up to 30 seconds. Call it after a request that changes
     * {@code access}, {@code address}, {@code keys}, {@code proxy} or {@code registry}.
     *
     * <p>It does not wait for a node that is down or has failed to apply the setting. Docker Engines are not listed,
     * and for {@code address} only managers are. For {@code proxy}, it also waits until certificates from the private
     * CA or a secret are issued and served.
     *
     * <p>The commands that change these settings call it, and print each reason as a warning on standard error. Their
     * exit code is still 0, because the change is stored and the nodes apply it when they can.
     */
    public static final ApiRoute<None, None, PendingChange> PENDING =
            ApiRoute.of("GET", "/skep/pending/{setting}").returns(PendingChange.class);

    /**
     * Returns the settings that the next {@code skep cluster apply} restores. Other users than administrators see only
     * their followed stacks.
     */
    public static final ApiRoute<None, None, DeclaredSettings> DECLARED =
            ApiRoute.of("GET", "/skep/declared-settings").returns(DeclaredSettings.class);

    private ClusterRoutes() {}
}
