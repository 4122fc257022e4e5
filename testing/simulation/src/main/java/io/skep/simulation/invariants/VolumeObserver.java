package io.skep.simulation.invariants;

import io.skep.wire.Task;

/** Follows what the nodes' containers and operations do to volumes. */
public interface VolumeObserver {
    void onContainerStart(Task task);

    void onContainerExit(String taskId);

    /** A node has replaced its data of a volume, because a command asked for that. */
    void onRestore(String nodeId, String name);

    /** A node has returned a volume to its data from before a failed update. */
    void onUndo(String nodeId, String name);

    /** Returns whether a container on a node writes to a volume. */
    boolean isWritten(String nodeId, String name);

    /** Returns whether a container on a node has a volume mounted. */
    boolean isMounted(String nodeId, String name);
}
