package io.skep.apitypes.volume;

import java.util.List;

/**
 * The volumes of all nodes.
 *
 * @param volumes sorted by name
 * @param warnings about nodes that could not be asked
 */
public record ClusterVolumeList(List<VolumeDetails> volumes, List<String> warnings) {
    /**
     * The options of a listing.
     *
     * @param all whether to include anonymous volumes
     * @param size whether to measure the size of each copy
     */
    public record Query(boolean all, boolean size) {}
}
