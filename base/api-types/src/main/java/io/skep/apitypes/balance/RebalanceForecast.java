package io.skep.apitypes.balance;

import java.util.List;

/**
 * The plan of a rebalance.
 *
 * @param moves the moves, in order
 * @param truncated whether more moves follow
 * @param unsettled whether tasks are still starting
 * @param skipped the services whose tasks stay
 * @param nodes the available nodes
 */
public record RebalanceForecast(
        List<Move> moves, boolean truncated, boolean unsettled, List<Skipped> skipped, List<Node> nodes) {
    /**
     * A planned move of a task.
     *
     * @param taskId the task's ID
     * @param task the task's name
     * @param service its service's name
     * @param from its node
     * @param to the node of its replacement
     */
    public record Move(String taskId, String task, String service, String from, String to) {}

    /**
     * A service whose tasks stay.
     *
     * @param service the service's name
     * @param reason why they stay
     * @param reasonCode the same for programs
     */
    public record Skipped(String service, String reason, SkipCode reasonCode) {}

    /** Why the tasks of a service stay. */
    public enum SkipCode {
        /** A label excludes the service. */
        OPTED_OUT,
        /** It is being updated. */
        UPDATING,
        /** Another operation is at work on its stack or its data. */
        BUSY,
        /** Its update is paused. */
        UPDATE_PAUSED,
        /** Its restart condition is {@code none}. */
        NOT_RESTARTED,
        /** It shares a network namespace with another service. */
        SHARED_NAMESPACE,
        /** It has a fixed address. */
        FIXED_ADDRESS,
        /** It mounts a pinned volume. */
        PINNED_VOLUME,
        /** Two tasks would write to one volume during the move. */
        SINGLE_WRITER,
        /** Data in a volume or a bind mount would stay behind. */
        LOCAL_DATA,
        /** Clients reach it at its node's address. */
        NODE_ADDRESS,
        /** It runs near another service. */
        NEAR_SERVICE,
        /** It uses a device of its node. */
        DEVICE,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * The number of tasks on a node.
     *
     * @param name the node's name
     * @param before before the moves
     * @param after after the moves
     */
    public record Node(String name, int before, int after) {}
}
