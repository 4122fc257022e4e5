package io.skep.apitypes.backup;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** Takeover by a surviving node. See <a href="../guides/protect.md#two-machines">Two machines</a>. */
public final class TakeoverRoutes {
    /** Returns what this node has for a takeover, after asking the managers. It also works on a worker. */
    public static final ApiRoute<None, None, SurvivorStatus> STATUS =
            ApiRoute.of("GET", "/skep/takeover").returns(SurvivorStatus.class);

    /** Returns this worker's encrypted copy of the cluster state. The status is 404 if it has none. */
    public static final ApiRoute<None, None, StateSharing.Copy> STATE =
            ApiRoute.of("GET", "/skep/takeover/state").returns(StateSharing.Copy.class);

    /**
     * Makes this node the only manager, under its own ID. The body is the decrypted content of a backup of the state.
     * The caller answers for the other managers being off. The status is 409 while the cluster still has a quorum.
     */
    public static final ApiRoute<SurvivorStatus.Query, None, None> TAKE_OVER = ApiRoute.of("POST", "/skep/takeover")
            .withQuery(SurvivorStatus.Query.class)
            .takesBytes("application/octet-stream");

    /** Lists the nodes that keep a copy of the cluster state while they are workers. */
    public static final ApiRoute<None, None, StateSharing> SHARING =
            ApiRoute.of("GET", "/skep/shared-state").returns(StateSharing.class);

    /** Adds such nodes, or changes their key. It returns when they have the current state. */
    public static final ApiRoute<None, StateSharing.Request, None> SHARE =
            ApiRoute.of("PUT", "/skep/shared-state").takes(StateSharing.Request.class);

    /** Returns when each ready worker that keeps a copy has the current state. */
    public static final ApiRoute<None, None, None> SYNC = ApiRoute.of("POST", "/skep/shared-state/sync");

    /** Makes all workers delete their copies. One that is down does so when it returns. */
    public static final ApiRoute<None, None, None> STOP_SHARING = ApiRoute.of("DELETE", "/skep/shared-state");

    private TakeoverRoutes() {}
}
