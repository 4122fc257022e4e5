package io.skep.control.service.balance;

import io.skep.apitypes.balance.RebalanceForecast.SkipCode;
import io.skep.wire.Task;
import java.util.List;
import java.util.Map;

/**
 * The moves that even out the tasks.
 *
 * @param skipped why a service's tasks stay, by service name
 * @param totals the number of tasks on each node before the moves, by node ID
 * @param truncated whether more moves follow these
 * @param unsettled whether tasks were left out only because they are starting or being updated
 */
public record RebalancePlan(
        List<PlannedMove> moves,
        Map<String, Skip> skipped,
        Map<String, Integer> totals,
        boolean truncated,
        boolean unsettled) {
    /** The move of one task to another node. */
    public record PlannedMove(Task task, String targetId) {}

    /** Why a service's tasks stay. */
    public record Skip(SkipCode code, String text) {}
}
