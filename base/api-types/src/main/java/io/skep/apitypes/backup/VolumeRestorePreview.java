package io.skep.apitypes.backup;

import java.util.List;

/**
 * The effects of restoring a volume on a node.
 *
 * @param hasCopy whether the node has the volume
 * @param warnings those of a restore on that node
 */
public record VolumeRestorePreview(boolean hasCopy, List<String> warnings) {
    /**
     * The target of a restore.
     *
     * @param node a node's name or ID; by default, the volume's owner
     */
    public record Query(String node) {}
}
