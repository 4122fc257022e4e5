package io.skep.apitypes.volume;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The data that the mounts of stacks have used.
 *
 * @param mounts one entry per mount, source and node
 * @param converted the directories that volumes have replaced
 */
public record UsedData(List<Mount> mounts, @OmitEmpty List<Converted> converted) {
    /**
     * A directory whose binds become mounts of a volume.
     *
     * @param stack the stack's name
     * @param hostPath the directory, which is no longer live
     * @param projectDirectory if it was a relative bind, the project's directory
     * @param volume the volume's name
     * @param labels the labels of its mounts
     */
    public record Converted(
            String stack,
            String hostPath,
            @OmitEmpty String projectDirectory,
            String volume,
            Map<String, String> labels) {}

    /**
     * A filter for the mounts.
     *
     * @param stack only those of this stack
     */
    public record Query(String stack) {}

    /**
     * The data of a mount on one node.
     *
     * @param stack the stack's name
     * @param service the service's name
     * @param target the path in the container
     * @param slot only if each slot has its own volume
     * @param type the type of the source
     * @param source the volume's name, or the host path
     * @param subpath the mounted directory of the volume
     * @param projectPath for the volume of a relative bind, the path in the project
     * @param projectDirectory for a relative bind that is used in place, the project's directory
     * @param node the name of the node that has the data
     * @param nodeId that node's ID
     * @param status whether it is the mount's latest data
     * @param since since when it has that status
     * @param inUse whether a service mounts it
     * @param pinned whether it is pinned
     * @param perNode whether each node has its own
     * @param shared whether it is on a file server
     * @param missing whether its node no longer has it
     */
    public record Mount(
            String stack,
            String service,
            String target,
            @OmitEmpty long slot,
            Type type,
            String source,
            @OmitEmpty String subpath,
            @OmitEmpty String projectPath,
            @OmitEmpty String projectDirectory,
            String node,
            String nodeId,
            Status status,
            @Nullable Instant since,
            boolean inUse,
            boolean pinned,
            boolean perNode,
            boolean shared,
            boolean missing) {}

    /** The type of a mount's source. */
    public enum Type {
        /** A named volume. */
        VOLUME,
        /** A host path. */
        BIND,
        /** A value of a newer release. */
        UNKNOWN
    }

    /** Whether data is the latest of its mount. */
    public enum Status {
        /** The mount's latest task has used it. */
        CURRENT,
        /** Another source has replaced it. */
        REPLACED,
        /** It was left behind in a failover. */
        ABANDONED,
        /** It was released on request. */
        RELEASED,
        /** A value of a newer release. */
        UNKNOWN
    }
}
