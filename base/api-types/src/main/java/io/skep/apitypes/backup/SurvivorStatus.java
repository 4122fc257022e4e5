package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a node has for a takeover.
 *
 * @param clusterId the ID of its cluster
 * @param manager whether it runs a manager, and so has the cluster state
 * @param quorum whether that manager is part of a quorum, and has not been replaced
 * @param otherManager the address of a manager that responds, and so rules out a takeover by this node; or empty
 * @param copies the periodic copies that it keeps as a standby
 * @param replacement what the backup repository records about a machine that has replaced it; or empty
 */
public record SurvivorStatus(
        String clusterId,
        boolean manager,
        boolean quorum,
        String otherManager,
        List<KeptCopy> copies,
        @OmitEmpty String replacement) {
    /**
     * The copy of one volume or host path.
     *
     * @param id the same for all data that is copied together
     * @param source the volume's name, or the host path
     * @param directory where the node keeps it
     * @param copiedAt it has at least the writes from before this time
     */
    public record KeptCopy(
            String id,
            String source,
            String directory,
            @Nullable Instant copiedAt) {}

    /**
     * The options of a takeover.
     *
     * @param advertiseAddr as for {@code skep swarm init}; the node's present address by default
     */
    public record Query(String advertiseAddr) {}
}
