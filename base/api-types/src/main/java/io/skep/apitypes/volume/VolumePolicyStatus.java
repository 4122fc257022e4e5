package io.skep.apitypes.volume;

import java.util.List;

/**
 * The cluster's default for local named volumes.
 *
 * @param policy the default
 * @param volumes the pinned and shared volumes
 * @param warnings about ambiguous volumes, and nodes that could not be asked
 */
public record VolumePolicyStatus(Policy policy, List<Volume> volumes, List<String> warnings) {
    /** A default for local named volumes. */
    public enum Policy {
        /** Only volumes whose label asks for it are pinned. */
        DOCKER,
        /** Volumes with one writer are pinned. */
        PINNED,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * A volume and its owner.
     *
     * @param name the volume's name
     * @param node its owner; empty for none
     * @param ambiguous whether one of several copies has to be adopted
     */
    public record Volume(String name, String node, boolean ambiguous) {}

    /**
     * The policy to set.
     *
     * @param policy {@code pinned} or {@code docker}; required
     */
    public record Change(String policy) {}
}
