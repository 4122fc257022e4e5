package io.skep.simulation.cluster;

import io.skep.simulation.environment.InvariantViolation;
import io.skep.simulation.workload.Action;
import io.skep.simulation.workload.Plan;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Minimises a failing plan by delta debugging: removes ever smaller groups of actions as long as the same invariant
 * fails in the same way. The result is a local minimum.
 */
public final class PlanShrinker {
    private final Consumer<String> progress;
    private int runs;

    public PlanShrinker(Consumer<String> progress) {
        this.progress = progress;
    }

    /** Shrinks a plan while it causes the same violation, ignoring names, numbers and times in the message. */
    public Plan shrink(Plan plan, InvariantViolation violation) {
        String kind = kind(violation);
        List<Action> actions = plan.actions();
        int parts = 2;
        while (!actions.isEmpty()) {
            int size = Math.max(1, (actions.size() + parts - 1) / parts);
            List<Action> smaller = null;
            for (int from = 0; from < actions.size() && smaller == null; from += size) {
                List<Action> left = new ArrayList<>(actions.subList(0, from));
                left.addAll(actions.subList(Math.min(actions.size(), from + size), actions.size()));
                if (fails(plan.with(left), kind)) {
                    smaller = left;
                }
            }
            if (smaller != null) {
                actions = smaller;
                progress.accept(actions.size() + " actions after " + runs + " runs");
                parts = Math.max(2, parts - 1);
            } else if (size == 1) {
                break;
            } else {
                parts = Math.min(actions.size(), 2 * parts);
            }
        }
        return plan.with(actions);
    }

    private boolean fails(Plan plan, String kind) {
        runs++;
        InvariantViolation violation = SimulatedCluster.run(plan, null).violation();
        return violation != null && kind(violation).equals(kind);
    }

    private static String kind(InvariantViolation violation) {
        return violation.getMessage().replaceAll("[A-Za-z]*[0-9][A-Za-z0-9]*", "#");
    }
}
