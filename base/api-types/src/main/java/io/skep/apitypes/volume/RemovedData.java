package io.skep.apitypes.volume;

import java.util.List;

/**
 * The result of removing a volume or forgetting a host path.
 *
 * @param warnings about data that was not deleted
 */
public record RemovedData(List<String> warnings) {
    /**
     * The copies to delete.
     *
     * @param node the name or ID of the node whose copy to delete; by default, all copies
     * @param force whether to forget the copies on nodes that cannot be reached
     */
    public record VolumeQuery(String node, boolean force) {}

    /**
     * The host path to forget.
     *
     * @param path the absolute source of a bind mount; required
     * @param node the name or ID of the node on which to forget it; by default, all nodes
     */
    public record PathQuery(String path, String node) {}
}
