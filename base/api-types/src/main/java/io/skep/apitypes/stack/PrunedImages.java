package io.skep.apitypes.stack;

import java.util.List;

/**
 * The images that one node has removed.
 *
 * @param node the node's name
 * @param untagged the removed names
 * @param deleted the IDs of the removed images and layers
 * @param reclaimedBytes the freed space
 * @param error why the node has failed; otherwise empty
 */
public record PrunedImages(
        String node, List<String> untagged, List<String> deleted, long reclaimedBytes, String error) {
    /**
     * Which images to remove.
     *
     * @param all also those with a tag
     * @param filters {@code label}, {@code label!} and {@code until}, as for {@code POST /images/prune}
     * @param node only on this node
     */
    public record Query(boolean all, String filters, String node) {}
}
