package io.skep.control.scheduler;

import io.skep.control.model.DisplayFormat;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.GenericResource;
import io.skep.wire.Node;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Applies the scheduler's filters to one node, without scheduling anything. */
public final class NodeFit {
    private NodeFit() {}

    /** Returns why a node could not run all of these tasks in addition to its own, or null if it could. */
    public static @Nullable String rejection(ClusterState state, List<Task> tasks, Node node) {
        NodeLoad load = new NodeLoad(node.getId(), 0, 0);
        load.setNode(node, 0);
        List<Task> placed = new ArrayList<>(state.tasksOfNode(node.getId()));
        placed.removeIf(TaskStates::isTerminal);
        placed.forEach(load::add);
        for (Task task : tasks) {
            long ofService = placed.stream()
                    .filter(other -> other.getServiceId().equals(task.getServiceId()) && TaskStates.isDesired(other))
                    .count();
            NodeFilter filter = NodeFilters.of(task).rejection(load, (int) ofService);
            if (filter != null) {
                return "it cannot run task " + DisplayFormat.name(task) + " (" + filter.explain(1) + ")";
            }
            List<GenericResource> claimed =
                    load.claim(task.getSpec().getResources().getReservations());
            load.add(task.toBuilder()
                    .clearAssignedGenericResources()
                    .addAllAssignedGenericResources(claimed == null ? List.of() : claimed)
                    .build());
            placed.add(task);
        }
        return null;
    }
}
