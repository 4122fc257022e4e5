package io.skep.apitypes.volume;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** Volume moves. See <a href="../guides/protect.md#move-a-volume">Move a volume</a>. */
public final class VolumeMoveRoutes {
    /** Starts a move, unless one to that node is under way. */
    public static final ApiRoute<None, MoveDetails.Request, MoveDetails> START = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/move")
            .takes(MoveDetails.Request.class)
            .returns(MoveDetails.class);

    /** Returns the current or last move. */
    public static final ApiRoute<MoveDetails.Query, None, MoveDetails> INSPECT = ApiRoute.of(
                    "GET", "/skep/volumes/{name}/move")
            .withQuery(MoveDetails.Query.class)
            .returns(MoveDetails.class);

    /** Cancels the move. */
    public static final ApiRoute<None, None, MoveDetails> CANCEL =
            ApiRoute.of("DELETE", "/skep/volumes/{name}/move").returns(MoveDetails.class);

    private VolumeMoveRoutes() {}
}
