package io.skep.apitypes.volume;

import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A failover or failback that has begun, or the plan for one. Follow it in the replication of its volumes.
 *
 * @param moves one for each part of the app's data that changes its node
 * @param services the services that the app needs
 */
public record StackTakeover(List<Move> moves, List<String> services) {
    /**
     * Data that changes its node as a whole.
     *
     * @param volumes the names of its records
     * @param from the node that has it
     * @param to the node that takes over
     * @param copiedAt in a failover, the writes after this time are lost
     */
    public record Move(
            List<String> volumes,
            String from,
            String to,
            @Nullable Instant copiedAt) {}

    /**
     * The conditions of a failover.
     *
     * @param copiedAt the request fails if a copy is older than this
     * @param nodeIsOff the caller states that the lost node is switched off; needed if the cluster cannot stop its
     *     tasks
     */
    public record Request(@Nullable Instant copiedAt, boolean nodeIsOff) {}
}
