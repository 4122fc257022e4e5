package io.skep.apitypes.volume;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The periodic copies of a volume.
 *
 * @param intervalSeconds the time between copies
 * @param acceptedLossSeconds the age up to which a copy takes over unattended
 * @param directory where the standby keeps the copy; empty for its data root
 * @param passes the number of the last pass that has begun
 * @param completePass the number of the pass that the standby has
 * @param failedAt when a pass or a takeover has last failed
 * @param takingOver whether a failover or the last step of a move is under way
 * @param home after a failover, the node that the data came from; otherwise empty
 * @param kept the files that failovers have left behind or set aside, and those from before it was emptied
 * @param copyChanges what something else had changed in the copy that last took over
 */
public record PeriodicDetails(
        long intervalSeconds,
        @Nullable Long acceptedLossSeconds,
        String directory,
        long passes,
        long completePass,
        @Nullable Instant failedAt,
        boolean takingOver,
        String home,
        List<Kept> kept,
        @OmitEmpty String copyChanges) {
    /**
     * Old data on a node.
     *
     * @param node the node that has them
     * @param location a host path or a volume; empty until that node has returned
     * @param newerFiles how many of them changed after the copy that took over
     * @param newerNames the first of those
     */
    public record Kept(String node, String location, long newerFiles, List<String> newerNames) {}

    /**
     * The options of a pass.
     *
     * @param acceptEmpty whether it may empty the copy of missing or emptied data, and keep no old data
     */
    public record PassRequest(boolean acceptEmpty) {}
}
