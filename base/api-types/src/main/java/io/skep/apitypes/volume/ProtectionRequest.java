package io.skep.apitypes.volume;

import org.jspecify.annotations.Nullable;

/**
 * The options of a protection. An absent one keeps its value, and an empty one returns to its default.
 *
 * @param method {@code auto}, {@code sync} or {@code periodic}
 * @param every the time between periodic copies, such as {@code 15m}
 * @param standby the name or ID of the node for the copies
 * @param standbyDir the directory on that node for periodic copies
 * @param acceptLoss a periodic copy of at most this age takes over unattended; {@code never} is the default
 * @param pause when a node that is cut off pauses the writers of periodically copied data: {@code always}, the default,
 *     or {@code unattended}, for only with an accepted loss; needs feature level 8
 */
public record ProtectionRequest(
        @Nullable String method,
        @Nullable String every,
        @Nullable String standby,
        @Nullable String standbyDir,
        @Nullable String acceptLoss,
        @Nullable String pause) {
    /**
     * The mode of a request.
     *
     * @param dryRun whether to respond with the plan, and change nothing
     */
    public record Query(boolean dryRun) {}

    /**
     * A directory to replace with a volume.
     *
     * @param hostPath its absolute path
     */
    public record Conversion(String hostPath) {}
}
