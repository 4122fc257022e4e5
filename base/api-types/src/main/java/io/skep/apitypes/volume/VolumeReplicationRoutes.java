package io.skep.apitypes.volume;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Replicated volumes. Each request responds at once. The {@code Kind} of a <a
 * href="../guides/protect.md#replicate-a-volume">replicated volume</a> stays {@code pinned}, and its {@code Copies}
 * include the standby's.
 */
public final class VolumeReplicationRoutes {
    /** Starts to replicate a pinned volume. */
    public static final ApiRoute<None, None, ReplicationDetails> ENABLE =
            ApiRoute.of("POST", "/skep/volumes/{name}/replication").returns(ReplicationDetails.class);

    /** Starts to convert a replicated volume back, or ends its periodic copies. */
    public static final ApiRoute<None, None, ReplicationDetails> DISABLE =
            ApiRoute.of("DELETE", "/skep/volumes/{name}/replication").returns(ReplicationDetails.class);

    /** Returns the state of a volume's replication. */
    public static final ApiRoute<None, None, ReplicationDetails> INSPECT =
            ApiRoute.of("GET", "/skep/volumes/{name}/replication").returns(ReplicationDetails.class);

    /** Starts periodic copies of a pinned volume or a host path, or changes their options. */
    public static final ApiRoute<None, ProtectionRequest, ReplicationDetails> ENABLE_PERIODIC = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/replication/periodic")
            .takes(ProtectionRequest.class)
            .returns(ReplicationDetails.class);

    /** Asks for a periodic copy now. */
    public static final ApiRoute<None, PeriodicDetails.PassRequest, ReplicationDetails> COPY_NOW = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/replication/passes")
            .takes(PeriodicDetails.PassRequest.class)
            .returns(ReplicationDetails.class);

    /** Stops naming the files that a failover has kept. They stay on their nodes. */
    public static final ApiRoute<None, None, ReplicationDetails> FORGET_KEPT =
            ApiRoute.of("DELETE", "/skep/volumes/{name}/replication/kept").returns(ReplicationDetails.class);

    /** Starts to compare the copies of a synchronously replicated volume, and to correct its file system. */
    public static final ApiRoute<None, RepairDetails.Request, RepairDetails> REPAIR = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/repair")
            .takes(RepairDetails.Request.class)
            .returns(RepairDetails.class);

    /** Returns the condition of such a volume, and the state of its last repair. */
    public static final ApiRoute<None, None, RepairDetails> INSPECT_REPAIR =
            ApiRoute.of("GET", "/skep/volumes/{name}/repair").returns(RepairDetails.class);

    private VolumeReplicationRoutes() {}
}
