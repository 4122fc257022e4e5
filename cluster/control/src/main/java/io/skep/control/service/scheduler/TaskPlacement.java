package io.skep.control.service.scheduler;

import io.skep.control.data.bind.BindPlacement;
import io.skep.control.data.volume.NodeSelection;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.model.NearGroups;
import io.skep.control.model.NetworkGroups;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.Task;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Applies each {@link PlacementRule} to one pending task. Valid until the state changes. */
record TaskPlacement(
        ClusterState state,
        NearGroups near,
        Task task,
        VolumePlacement volumes,
        NetworkPlacement network,
        BindPlacement binds) {
    static TaskPlacement of(ClusterState state, NearGroups near, NetworkGroups groups, VolumePlacement volumes) {
        Task task = volumes.task();
        return new TaskPlacement(
                state,
                near,
                task,
                volumes,
                new NetworkPlacement(state, groups, task, volumes),
                new BindPlacement(state, task, volumes));
    }

    /** Returns false if the filters alone decide where the tasks of a service version run. */
    static boolean isNeeded(ClusterState state, NearGroups near, Task sample) {
        for (PlacementRule rule : PlacementRule.IN_ORDER) {
            if (rule.mayApply(state, near, sample)) {
                return true;
            }
        }
        return false;
    }

    /** Returns the only node that the task can take, or the empty string if it has a choice. */
    String fixedNodeId() {
        if (!task.getNodeId().isEmpty()) {
            return task.getNodeId();
        }
        return network.nodeId().isEmpty() ? volumes.ownerId() : network.nodeId();
    }

    @Nullable
    VolumeObstacle obstacle() {
        for (PlacementRule rule : PlacementRule.IN_ORDER) {
            VolumeObstacle obstacle = rule.obstacle(this);
            if (obstacle != null) {
                return obstacle;
            }
        }
        return null;
    }

    /** Here the last rule explains: a node without the task's provider is of no use, whatever its volumes. */
    @Nullable
    VolumeObstacle exclusion(String nodeId) {
        for (int i = PlacementRule.IN_ORDER.size() - 1; i >= 0; i--) {
            VolumeObstacle exclusion = PlacementRule.IN_ORDER.get(i).exclusion(this, nodeId);
            if (exclusion != null) {
                return exclusion;
            }
        }
        return null;
    }

    /** Lets each rule narrow the nodes that pass the filters, which are listed only if a rule compares them. */
    NodeSelection select(Supplier<List<String>> suitable) {
        NodeSelection selection = NodeSelection.ANY;
        List<String> candidates = null;
        for (PlacementRule rule : PlacementRule.IN_ORDER) {
            PlacementRule.Selector selector = selection.obstacle() == null ? rule.selector(this) : null;
            if (selector != null) {
                candidates = candidates == null
                        ? candidates(suitable)
                        : candidates.stream().filter(selection.allows()).toList();
                selection = selector.select(candidates);
            }
        }
        return selection;
    }

    private List<String> candidates(Supplier<List<String>> suitable) {
        String fixed = fixedNodeId();
        return fixed.isEmpty()
                ? suitable.get().stream()
                        .filter(nodeId -> exclusion(nodeId) == null)
                        .toList()
                : List.of(fixed);
    }

    /** Claims the task's bind sources and volumes on a node, and returns the task to assign. */
    Task claim(Transaction transaction, String nodeId) {
        binds.claim(transaction, nodeId);
        return network.join(volumes.claim(transaction, task, nodeId), nodeId);
    }
}
