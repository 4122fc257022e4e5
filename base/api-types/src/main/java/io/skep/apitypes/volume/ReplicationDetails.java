package io.skep.apitypes.volume;

import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The replication of a volume.
 *
 * @param wanted whether the label or the last request asks for replication
 * @param state the state of the replicas
 * @param message the same in words
 * @param error why the last conversion failed
 * @param obstacle why the volume would not fail over
 * @param obstacleCode the same for programs
 * @param primary the primary's node; empty if there is none
 * @param standby the standby's node; empty if there is none
 * @param standbyId that node's ID
 * @param size the least size of the replicas in bytes, if there are any
 * @param port their TCP port
 * @param encrypted whether their traffic uses IPsec
 * @param inSyncUntil when an outdated standby last had every write, or the time of a periodic copy
 * @param method how the standby gets the data
 * @param periodic present with periodic copies, and while files of a failover are kept
 */
public record ReplicationDetails(
        boolean wanted,
        State state,
        String message,
        @OmitEmpty String error,
        @OmitEmpty String obstacle,
        @Nullable ObstacleCode obstacleCode,
        String primary,
        String standby,
        String standbyId,
        @Nullable Long size,
        @Nullable Integer port,
        @Nullable Boolean encrypted,
        @Nullable Instant inSyncUntil,
        Method method,
        @Nullable PeriodicDetails periodic) {
    /** How a standby gets the data. */
    public enum Method {
        /** It does not. */
        NONE,
        /** With each write. */
        SYNC,
        /** In passes. */
        PERIODIC,
        /** A value of a newer release. */
        UNKNOWN
    }

    /** Why a volume would not fail over. */
    public enum ObstacleCode {
        /** It has no standby. */
        NO_STANDBY,
        /** Its tasks also mount data that is not replicated. */
        UNREPLICATED_DATA,
        /** Its tasks also mount data with a periodic copy, which fails over only by a command. */
        NEEDS_COMMAND,
        /** The standby's node cannot take over its tasks. */
        STANDBY_UNFIT,
        /** It, or another volume of its tasks, has no standby that is in sync. */
        NOT_IN_SYNC,
        /** The standby's node is needed for the quorum. */
        STANDBY_NEEDED_FOR_QUORUM,
        /** The primary's node is needed for the quorum. */
        PRIMARY_NEEDED_FOR_QUORUM,
        /** A safe update is in progress. */
        SAFE_UPDATE,
        /** The text comes from another release, or is about to be replaced. */
        UNKNOWN
    }

    /** The state of a volume's replicas. */
    public enum State {
        /** The volume is not replicated. */
        OFF,
        /** The owner copies its directory into a new replica. */
        CONVERTING,
        /** The primary may have acknowledged writes that no standby has. */
        ALONE,
        /** The standby is catching up. */
        SYNCING,
        /** The standby has every acknowledged write, or with periodic copies, those until {@code InSyncUntil}. */
        @JsonName("in-sync")
        IN_SYNC,
        /** The standby is taking over. */
        PROMOTING,
        /** The replicas are compared, because the cluster state was restored. */
        RECOVERING,
        /** The primary copies the data back into a directory. */
        REVERTING,
        /** A value of a newer release. */
        UNKNOWN
    }
}
