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
     */
    public record Skipped(String service, String reason) {}

    /**
     * The number of tasks on a node.
     *
     * @param name the node's name
     * @param before before the moves
     * @param after after the moves
     */
    public record Node(String name, int before, int after) {}
}
