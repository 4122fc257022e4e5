package io.skep.apitypes.backup;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** What a manager asks of a worker that keeps a copy of the cluster state. */
public final class SharedStateCalls {
    public static final String PATH = "/skep/shared-state/refresh";

    /** Returns when the worker has stored the current state, or has deleted a copy that it may no longer have. */
    public static final ApiRoute<None, None, None> REFRESH = ApiRoute.of("POST", PATH);

    private SharedStateCalls() {}
}
