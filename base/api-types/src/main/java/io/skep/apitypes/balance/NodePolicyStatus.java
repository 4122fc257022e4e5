package io.skep.apitypes.balance;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The policy for automatic rebalancing and for down workers.
 *
 * @param autoRebalance whether to rebalance after a node joins, returns or is activated
 * @param rebalanceDelay the time between that event and the rebalance, in nanoseconds
 * @param removeDownAfter the time until a down worker is removed, in nanoseconds; 0 for never
 * @param keptNodes the down workers that stay because they have pinned data
 */
public record NodePolicyStatus(
        boolean autoRebalance, long rebalanceDelay, long removeDownAfter, List<String> keptNodes) {
    /**
     * A change of the policy. An absent field keeps its value.
     *
     * @param autoRebalance whether to rebalance after a node joins, returns or is activated
     * @param rebalanceDelay the time between that event and the rebalance, in nanoseconds
     * @param removeDownAfter the time until a down worker is removed, in nanoseconds; 0 for never
     */
    public record Change(
            @Nullable Boolean autoRebalance,
            @Nullable Long rebalanceDelay,
            @Nullable Long removeDownAfter) {
        public boolean isEmpty() {
            return autoRebalance == null && rebalanceDelay == null && removeDownAfter == null;
        }
    }
}
