package io.skep.apitypes.volume;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The options of a protection. An absent one keeps its value, and an empty one returns to its default.
 *
 * @param method {@code auto}, {@code sync} or {@code periodic}
 * @param every the time between periodic copies, such as {@code 15m}
 * @param standby the name or ID of the node for the copies
 * @param standbyDir the directory on that node for periodic copies
 * @param acceptLoss a periodic copy of at most this age takes over unattended; {@code never} is the default
 * @param pause when a node that is cut off pauses the writers of periodically copied data: {@code always}, or by
 *     default {@code unattended}, for only with an accepted loss
 * @param project only for a project: without it, a protection that is on keeps its approval
 * @param all whether all apps are being protected, so that the status names one that comes later
 */
public record ProtectionRequest(
        @Nullable String method,
        @Nullable String every,
        @Nullable String standby,
        @Nullable String standbyDir,
        @Nullable String acceptLoss,
        @Nullable String pause,
        @Nullable Project project,
        @OmitEmpty boolean all) {

    /**
     * The project to protect, and what it may get from its standby.
     *
     * @param node the name or ID of its node
     * @param approved the {@code grants} of the plan; the request fails if the project needs another one by now
     * @param untilMoved whether a new protection ends with the project's next move
     */
    public record Project(String node, List<String> approved, boolean untilMoved) {}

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
