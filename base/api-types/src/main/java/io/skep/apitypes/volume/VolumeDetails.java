package io.skep.apitypes.volume;

import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A volume with its copies.
 *
 * @param name the volume's name
 * @param kind how the cluster manages it
 * @param services the services that mount it
 * @param mounts its mounts, or the former mounts of an unused volume
 * @param projectPath for the volume of a relative bind, the path in the project
 * @param stack the stack that has created it, or {@code project:NAME} for a protected project: empty for none, and
 *     absent if its node cannot be asked
 * @param node its owner's name: empty for none, and absent for a {@code local} volume
 * @param nodeId its owner's ID: empty for none, and absent for a {@code local} volume
 * @param generation the generation of its data; absent for a {@code local} volume
 * @param ambiguous whether one of several copies has to be adopted; absent for a {@code local} volume
 * @param createdAt when the cluster recorded it; absent for a {@code local} volume
 * @param hostPath the source of a backed-up bind
 * @param driver its volume driver; absent if its node cannot tell
 * @param mountpoint the directory of its data on the owner, or on the only node that has it; absent if that cannot tell
 * @param options the options of its driver
 * @param labels its labels; absent for a {@code local} volume
 * @param operations the operations on it that run or wait
 * @param hold present while an operation keeps its tasks stopped
 * @param move its current or last move
 * @param replication its replication, if that was requested
 * @param lastBackup its last successful backup
 * @param copies its copies on the nodes; none for a {@code shared} volume
 */
public record VolumeDetails(
        String name,
        Kind kind,
        List<String> services,
        List<Mount> mounts,
        @OmitEmpty String projectPath,
        @Nullable String stack,
        @Nullable String node,
        @Nullable String nodeId,
        @Nullable Long generation,
        @Nullable Boolean ambiguous,
        @Nullable Instant createdAt,
        @OmitEmpty String hostPath,
        @OmitEmpty String driver,
        @OmitEmpty String mountpoint,
        @OmitEmpty Map<String, String> options,
        @Nullable Map<String, String> labels,
        @OmitEmpty List<DataOperation> operations,
        @Nullable Hold hold,
        @Nullable MoveDetails move,
        @Nullable ReplicationDetails replication,
        @Nullable LastBackup lastBackup,
        List<Copy> copies) {
    /** Returns the owner's ID, or an empty string if the volume has no owner or is local. */
    public String ownerId() {
        return nodeId == null ? "" : nodeId;
    }

    /** Returns the owner's name, or an empty string if the volume has no owner or is local. */
    public String ownerName() {
        return node == null ? "" : node;
    }

    /**
     * The options of an inspection.
     *
     * @param size whether to measure the size of each copy
     */
    public record Query(boolean size) {}

    /** How the cluster manages a volume. */
    public enum Kind {
        /** Its tasks run on its owner. */
        PINNED,
        /** It is on a cluster file system. */
        SHARED,
        /** It is an ordinary volume of a node. */
        LOCAL,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * A mount of a volume.
     *
     * @param service the service's name
     * @param target the path in the container
     * @param inUse false for a former mount
     */
    public record Mount(String service, String target, boolean inUse) {}

    /**
     * An operation that keeps a volume's tasks stopped.
     *
     * @param reason the operation, in words
     * @param reasonCode the same for programs
     * @param since when it began
     */
    public record Hold(String reason, HoldCode reasonCode, Instant since) {}

    /** The operation that holds a volume. */
    public enum HoldCode {
        /** A move to another node. */
        MOVE,
        /** A backup. */
        BACKUP,
        /** A restore from a backup. */
        RESTORE,
        /** A rename, from or to this name. */
        RENAME,
        /** The last step of an import. */
        IMPORT,
        /** A conversion to or from a replicated volume. */
        CONVERSION,
        /** The check of a replicated volume. */
        REPAIR,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * A backup of a volume.
     *
     * @param time when it was made
     * @param snapshot the ID of its snapshot
     */
    public record LastBackup(Instant time, String snapshot) {}

    /**
     * A volume on one node.
     *
     * @param node the node's name
     * @param nodeId the node's ID
     * @param status the role of this copy
     * @param expiresAt when this old data is deleted automatically
     * @param size in bytes, if measured
     * @param diskSize about how many bytes a synchronous replica takes on its node's disk
     */
    public record Copy(
            String node,
            String nodeId,
            CopyStatus status,
            @Nullable Instant expiresAt,
            @Nullable Long size,
            @Nullable Long diskSize) {}

    /** The role of a volume's copy. */
    public enum CopyStatus {
        /** Tasks use this copy. */
        CURRENT,
        /** A standby's copy that has every acknowledged write. */
        @JsonName("in sync")
        IN_SYNC,
        /** A standby's periodic copy whose last pass has completed. */
        COPIED,
        /** A standby's copy that is catching up. */
        SYNCING,
        /** A standby's copy that may lack acknowledged writes. */
        OUTDATED,
        /** The volume is being moved. */
        MOVING,
        /** Its tasks are stopped, as for a backup or a restore. */
        HELD,
        /** The owner is down or was removed. */
        UNAVAILABLE,
        /** The owner no longer has the volume. */
        MISSING,
        /** The cluster state was restored, and a node may have a newer copy. */
        UNCONFIRMED,
        /** One of several copies, of which one has to be adopted. */
        AMBIGUOUS,
        /** An earlier copy, which no task uses. */
        STALE,
        /** An ordinary local volume. */
        UNPINNED,
        /** A value of a newer release. */
        UNKNOWN
    }
}
