package io.skep.apitypes.registry;

import java.time.Instant;
import java.util.List;

/**
 * The cluster registry.
 *
 * @param enabled whether it is running
 * @param port its port on each node's loopback; 0 if it was never enabled
 * @param keepDays days until a tag expires; 0 for never
 * @param pullThrough the upstream registries that it caches
 * @param managers the number of managers that store images
 * @param images one per tag
 */
public record RegistryOverview(
        boolean enabled, int port, int keepDays, List<String> pullThrough, int managers, List<Image> images) {
    /**
     * A tagged image.
     *
     * @param name its repository and tag
     * @param digest the digest of its manifest
     * @param size in bytes
     * @param pushed when it was pushed
     * @param copies the number of managers that have it
     */
    public record Image(String name, String digest, long size, Instant pushed, long copies) {}
}
