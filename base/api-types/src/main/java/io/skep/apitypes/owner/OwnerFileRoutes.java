package io.skep.apitypes.owner;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Owner's files. The managers keep the files with which a computer administers the cluster. Only a manager's Unix
 * socket serves them; elsewhere the status is 404.
 */
public final class OwnerFileRoutes {
    /** Returns the files, for {@code skep cluster connect}. */
    public static final ApiRoute<None, None, StoredOwnerFiles> READ =
            ApiRoute.of("GET", "/skep/owner-files").returns(StoredOwnerFiles.class);

    /** Replaces the files, for {@code skep cluster apply}. The body is opaque, and has up to 512 KiB. */
    public static final ApiRoute<None, None, None> STORE =
            ApiRoute.of("POST", "/skep/owner-files").takesBytes("application/octet-stream");

    private OwnerFileRoutes() {}
}
