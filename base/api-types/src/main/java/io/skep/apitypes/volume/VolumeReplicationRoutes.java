package io.skep.apitypes.volume;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Replicated volumes. Each request responds at once. The {@code Kind} of a <a
 * href="../guides/volumes.md#replicate-a-volume">replicated volume</a> stays {@code pinned}, and its {@code Copies}
 * include the standby's.
 */
public final class VolumeReplicationRoutes {
    /** Starts to replicate a pinned volume. */
    public static final ApiRoute<None, None, ReplicationDetails> ENABLE =
            ApiRoute.of("POST", "/skep/volumes/{name}/replication").returns(ReplicationDetails.class);

    /** Starts to convert a replicated volume back. */
    public static final ApiRoute<None, None, ReplicationDetails> DISABLE =
            ApiRoute.of("DELETE", "/skep/volumes/{name}/replication").returns(ReplicationDetails.class);

    /** Returns the state of a volume's replication. */
    public static final ApiRoute<None, None, ReplicationDetails> INSPECT =
            ApiRoute.of("GET", "/skep/volumes/{name}/replication").returns(ReplicationDetails.class);

    private VolumeReplicationRoutes() {}
}
