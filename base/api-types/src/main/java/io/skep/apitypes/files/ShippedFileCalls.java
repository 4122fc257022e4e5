package io.skep.apitypes.files;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** A manager's requests to a node about shipped files. */
public final class ShippedFileCalls {
    /** Compares a tree's index with the node's volume. */
    public static final ApiRoute<None, None, VolumeComparison> COMPARE = ApiRoute.of(
                    "POST", "/skep/local-volumes/{name}/files/compare")
            .takesBytes("application/octet-stream")
            .returns(VolumeComparison.class);

    private ShippedFileCalls() {}
}
