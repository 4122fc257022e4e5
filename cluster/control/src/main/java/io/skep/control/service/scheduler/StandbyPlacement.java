package io.skep.control.service.scheduler;

import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.volume.NodeSelection;
import io.skep.control.model.Nodes;
import io.skep.control.model.StandbyDuties;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Sends the replacement of a lost task to a node that has confirmed that it can start it. */
final class StandbyPlacement {
    /** The rule reads all tasks of a service for each one. A larger service does not depend on one node. */
    private static final int TASKS_MAX = 200;

    private StandbyPlacement() {}

    /** A node keeps its duties while it is down. */
    static boolean mayApply(ClusterState state, Task task) {
        if ((state.volumes().size() == 0 && ProtectedMounts.choices(state).isEmpty())
                || state.tasksOfService(task.getServiceId()).size() > TASKS_MAX) {
            return false;
        }
        return state.tasksOfService(task.getServiceId()).stream().anyMatch(other -> {
            Node node = TaskStates.isDesired(other) ? null : state.nodes().get(other.getNodeId());
            return node != null && Nodes.isDown(node) && StandbyDuties.duty(node, task.getServiceId()) != null;
        });
    }

    /** A service that still has a task elsewhere is spread as usual. */
    static PlacementRule.@Nullable Selector selector(ClusterState state, Task task) {
        Service service = state.services().get(task.getServiceId());
        if (service == null
                || !mayApply(state, task)
                || state.tasksOfService(service.getId()).stream().anyMatch(TaskStates::isServing)) {
            return null;
        }
        return candidateIds -> {
            List<String> confirmed = candidateIds.stream()
                    .filter(id -> StandbyDuties.isConfirmed(state.nodes().get(id), service))
                    .toList();
            return NodeSelection.of(confirmed.isEmpty() ? candidateIds : confirmed);
        };
    }
}
