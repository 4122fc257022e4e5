package io.skep.apitypes.balance;

import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The current or last rebalance.
 *
 * @param state whether it is running
 * @param startedAt when it started
 * @param automatic whether the node policy has started it
 * @param moved the number of finished moves
 * @param current the move in progress
 * @param failures the services whose tasks failed to move
 */
public record RebalanceDetails(
        State state,
        @Nullable Instant startedAt,
        boolean automatic,
        long moved,
        @Nullable Move current,
        List<Failure> failures) {
    /** The state of a rebalance. */
    public enum State {
        /** There has been no rebalance. */
        NONE,
        /** Tasks are moving. */
        RUNNING,
        /** It has ended. */
        COMPLETED,
        /** It was cancelled. */
        CANCELLED,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * The move of a task.
     *
     * @param taskId the task's ID
     * @param task the task's name
     * @param from its node
     * @param to the node of its replacement
     */
    public record Move(String taskId, String task, String from, String to) {}

    /**
     * A failed move.
     *
     * @param service the service's name
     * @param error why it failed
     */
    public record Failure(String service, String error) {}
}
