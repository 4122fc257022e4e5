package io.skep.apitypes.stack;

import java.util.List;

/**
 * The {@code VOLUME} instructions of an image.
 *
 * @param volumes their paths
 */
public record DeclaredVolumes(List<String> volumes) {
    /**
     * Where to look for the image.
     *
     * @param offline whether to read only the manager's own copy
     */
    public record Query(boolean offline) {}
}
