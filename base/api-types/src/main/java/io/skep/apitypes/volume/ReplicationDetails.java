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
 * @param primary the primary's node; empty if there is none
 * @param standby the standby's node; empty if there is none
 * @param standbyId that node's ID
 * @param size the least size of the replicas in bytes, if there are any
 * @param port their TCP port
 * @param encrypted whether their traffic uses IPsec
 * @param inSyncUntil when an outdated standby last had every write
 */
public record ReplicationDetails(
        boolean wanted,
        State state,
        String message,
        @OmitEmpty String error,
        @OmitEmpty String obstacle,
        String primary,
        String standby,
        String standbyId,
        @Nullable Long size,
        @Nullable Integer port,
        @Nullable Boolean encrypted,
        @Nullable Instant inSyncUntil) {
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
        /** The standby has every acknowledged write. */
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
