package io.skep.apitypes.backup;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** Backups of the cluster state. See <a href="../operations/backup.md#backups-of-the-cluster-state">Backup</a>. */
public final class StateBackupRoutes {
    /** Returns a backup of the cluster state, as an age file. */
    public static final ApiRoute<None, StateBackupRequest, None> CREATE = ApiRoute.of("POST", "/skep/backup/state")
            .takes(StateBackupRequest.class)
            .returnsBytes("application/octet-stream");

    /** Lists this manager's local backups. */
    public static final ApiRoute<None, None, StateBackupFiles> FILES =
            ApiRoute.of("GET", "/skep/backup/files").returns(StateBackupFiles.class);

    /**
     * Restores a cluster, with this node as its only manager. The body is the decrypted content of a backup. Except for
     * a dry run, the node must not be in a swarm.
     */
    public static final ApiRoute<RestoredState.Query, None, RestoredState> RESTORE = ApiRoute.of(
                    "POST", "/skep/restore")
            .withQuery(RestoredState.Query.class)
            .takesBytes("application/octet-stream")
            .returns(RestoredState.class);

    private StateBackupRoutes() {}
}
