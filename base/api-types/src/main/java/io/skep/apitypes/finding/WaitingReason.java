package io.skep.apitypes.finding;

/** Why a task cannot start yet. A code keeps its name and meaning in later releases, which may add others. */
public enum WaitingReason {
    /** An address, a port or a network cannot be allocated. */
    NETWORK_ALLOCATION(false),
    /** The previous task still has the fixed address. */
    FIXED_ADDRESS(true),
    /** No node meets the task's requirements. */
    NO_SUITABLE_NODE(false),
    /** A service that it depends on has not met its condition. */
    DEPENDENCY(true),
    /** A service that it depends on has completed, but that service's own dependencies are not met. */
    INHERITED_DEPENDENCY(true),
    /** A safe update is copying or restoring the stack's data. */
    SAFE_UPDATE(true),
    /** No suitable node can isolate the task during a safe update. */
    ISOLATION(true),
    /** The previous task must stop, so that this one can run near the same services. */
    PREVIOUS_TASK(true),
    /** The service whose network namespace it joins is not available. */
    NETWORK_PROVIDER(true),
    /** No node is free that can also run the services that join its network namespace. */
    COMPANION_NODE(true),
    /** No node can run it together with the services that join its network namespace. */
    COMPANION_CONFLICT(false),
    /** No node that can run it has the source of a bind mount. */
    BIND_SOURCE(false),
    /** The node with its unpinned data cannot run it. */
    DATA_NODE(false),
    /** A host path lacks the disk or the files that it had. */
    HOST_PATH_DATA(false),
    /** The node of its pinned or replicated volume cannot run it. */
    VOLUME_NODE(false),
    /** Its volumes are pinned to different nodes. */
    VOLUMES_APART(false),
    /** An operation such as a move or a restore holds its volume. */
    VOLUME_HELD(false),
    /** Its volume was renamed. */
    VOLUME_RENAMED(false),
    /** Its volume has several copies, and none is chosen. */
    VOLUME_AMBIGUOUS(false),
    /** The node has a stale copy of its volume. */
    VOLUME_STALE_COPY(false),
    /** A copy of its volume may be newer than the restored cluster state knows. */
    VOLUME_RECOVERY(false),
    /** Its replicated volume is failing over. */
    VOLUME_FAILOVER(false),
    /** Its volume is labelled shared, but exists as a local volume. */
    VOLUME_NOT_SHARED(false),
    /** Its pinned volume is missing on the node. */
    VOLUME_MISSING(false),
    /** Its volume would be new, but a Docker Engine on the node has data under that name. */
    VOLUME_IN_DOCKER(false),
    /** The node has another generation of its volume. */
    VOLUME_GENERATION(false),
    /** Its volume is still replicated on the node. */
    VOLUME_STILL_REPLICATED(false),
    /** The node has not mounted its replicated volume yet. */
    REPLICA_MOUNT(true),
    /** No suitable node has the file system of its shared volume. */
    SHARED_FILE_SYSTEM(false),
    /** The node has not acquired its shared volume yet. */
    SHARED_VOLUME_LEASE(true),
    /** Another task or container writes to data that allows one writer. */
    OTHER_WRITER(false),
    /** The task that it replaces writes to data that allows one writer, and is therefore stopped first. */
    PREDECESSOR_WRITES(false),
    /** The previous writer of its volume has not stopped yet. */
    PREVIOUS_WRITER(true),
    /** The file system or the plugin behind a mount is unavailable. */
    MOUNT_UNAVAILABLE(true),
    /** The node failed to download the stack's files. */
    SHIPPED_FILES(true),
    /** A certificate that it requests is not available. */
    CERTIFICATE(true),
    /** It has started, but its health check has never passed. */
    HEALTH_CHECK(true),
    /** It has started, but lacks the program of its health check. */
    HEALTH_CHECK_MISSING(false),
    /** The text comes from a Docker Engine or another release. */
    UNKNOWN(false);

    private final boolean temporary;

    WaitingReason(boolean temporary) {
        this.temporary = temporary;
    }

    /** Returns whether such a wait may well end soon, so that an interactive client should be patient. */
    public boolean isTemporary() {
        return temporary;
    }
}
