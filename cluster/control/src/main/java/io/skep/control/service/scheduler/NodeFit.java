package io.skep.control.service.scheduler;

import io.skep.control.data.move.MoveTargetCheck;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.GenericResource;
import io.skep.wire.Node;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Applies the scheduler's filters and each {@link PlacementRule} to one node, without scheduling anything. */
public final class NodeFit {
    /** The check for moves, drains and standbys. */
    public static final MoveTargetCheck RULES = new MoveTargetCheck() {
        @Override
        public @Nullable String rejection(ClusterState state, List<Task> tasks, Node node) {
            return NodeFit.rejection(state, tasks, node);
        }

        @Override
        public List<String> drawbacks(ClusterState state, List<Task> tasks, Node node) {
            return PlacementRule.IN_ORDER.stream()
                    .flatMap(rule -> rule.moveDrawbacks(state, tasks, node))
                    .distinct()
                    .toList();
        }
    };

    private final ClusterState state;
    private final Node node;
    private final NodeLoad load;
    private final List<Task> placed;

    /** @param leaving the node's tasks whose resources count as free */
    NodeFit(ClusterState state, Node node, Predicate<Task> leaving) {
        this.state = state;
        this.node = node;
        this.load = new NodeLoad(node.getId(), 0, 0);
        this.placed = new ArrayList<>(state.tasksOfNode(node.getId()));
        load.setNode(node, 0);
        placed.removeIf(leaving.or(TaskStates::isTerminal));
        placed.forEach(load::add);
    }

    /** Returns why a node could not run all of these tasks in addition to its own, or null if it could. */
    public static @Nullable String rejection(ClusterState state, List<Task> tasks, Node node) {
        NodeFit fit = new NodeFit(state, node, _ -> false);
        for (Task task : tasks) {
            String reason = fit.add(task);
            if (reason != null) {
                return "it cannot run task " + DisplayFormat.name(task) + " (" + reason + ")";
            }
        }
        return null;
    }

    /** Returns why a {@link PlacementRule} keeps a task off a node, whatever its free resources, or null. */
    public static @Nullable String ruleRejection(ClusterState state, Task task, Node node) {
        for (PlacementRule rule : PlacementRule.IN_ORDER) {
            String rejection = rule.moveRejection(state, task, node);
            if (rejection != null) {
                return rejection;
            }
        }
        return null;
    }

    /** Counts a task as running on the node and returns null, or returns why it does not fit. */
    @Nullable
    String add(Task task) {
        long ofService = placed.stream()
                .filter(other -> other.getServiceId().equals(task.getServiceId()) && TaskStates.isDesired(other))
                .count();
        NodeFilter filter = NodeFilters.of(task).rejection(load, (int) ofService);
        if (filter != null) {
            return filter.explain(1);
        }
        String rejection = ruleRejection(state, task, node);
        if (rejection != null) {
            return rejection;
        }
        List<GenericResource> claimed = load.claim(task.getSpec().getResources().getReservations());
        load.add(task.toBuilder()
                .clearAssignedGenericResources()
                .addAllAssignedGenericResources(claimed == null ? List.of() : claimed)
                .build());
        placed.add(task);
        return null;
    }
}
