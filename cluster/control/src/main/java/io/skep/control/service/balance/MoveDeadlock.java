package io.skep.control.service.balance;

import io.skep.control.service.balance.RebalancePlan.PlannedMove;
import io.skep.control.service.scheduler.PlacementModel;
import io.skep.store.ClusterState;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Detects moves that wait for each other: a move needs resources on its target before it frees any on its source. */
final class MoveDeadlock {
    private MoveDeadlock() {}

    /** Returns whether moves are left over if, as in {@link Rebalancer}, the first possible one always runs next. */
    static boolean isIn(ClusterState state, List<PlannedMove> moves) {
        if (moves.isEmpty()) {
            return false;
        }
        PlacementModel model = new PlacementModel(state);
        model.reserveForPendingTasks();
        Map<String, PlacementModel.Spread> spreads = new HashMap<>();
        List<PlannedMove> waiting = new ArrayList<>(moves);
        int next = 0;
        while (next < waiting.size()) {
            PlannedMove move = waiting.get(next);
            PlacementModel.Spread spread =
                    spreads.computeIfAbsent(move.task().getServiceId(), _ -> model.new Spread(move.task(), _ -> true));
            if (spread.accepts(move.targetId())) {
                spread.remove(move.task());
                var _ = spread.add(move.task(), move.targetId());
                waiting.remove(next);
                next = 0;
            } else {
                next++;
            }
        }
        return !waiting.isEmpty();
    }
}
