package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;

/**
 * The result of restoring a cluster.
 *
 * @param nodeId this node's new ID; absent in a dry run
 * @param rehearsal whether the cluster is a rehearsal
 * @param deploymentsPaused whether automatic deployments are paused
 * @param changes the effects of the restore, as lines of text
 * @param warnings lines of text
 */
public record RestoredState(
        @OmitEmpty String nodeId,
        boolean rehearsal,
        boolean deploymentsPaused,
        List<String> changes,
        List<String> warnings) {
    /** No node meets it at first. It holds back the services whose storage or address is the real cluster's too. */
    public static final String REHEARSAL_CONSTRAINT = "node.labels.rehearsal.external==allowed";

    /**
     * The options of a restore.
     *
     * @param dryRun whether to only list the changes
     * @param rehearsal whether to <a href="../operations/backup.md#rehearse-a-restore">rehearse</a> the restore
     * @param pauseDeployments whether to <a href="../operations/backup.md#what-resumes">pause automatic deployments</a>
     * @param advertiseAddr as for {@code skep swarm init}
     * @param listenAddr as for {@code skep swarm init}
     * @param dataPathAddr as for {@code skep swarm init}
     * @param waitSeconds how long surviving workers have to reconnect: 600 by default, and at most 7 days
     */
    public record Query(
            boolean dryRun,
            boolean rehearsal,
            boolean pauseDeployments,
            String advertiseAddr,
            String listenAddr,
            String dataPathAddr,
            String waitSeconds) {}
}
