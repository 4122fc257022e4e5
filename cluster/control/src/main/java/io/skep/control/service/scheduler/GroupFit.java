package io.skep.control.service.scheduler;

import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.control.service.orchestrator.SlotKey;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Rates nodes by how many companions of a provider's task could run there with it. The group's present tasks do not
 * count against a node, because they are replaced together.
 */
final class GroupFit {
    private final ClusterState state;
    private final Task root;
    private final List<Task> companions;
    private final Set<SlotKey> slots = new HashSet<>();
    private final Map<String, Integer> counts = new HashMap<>();
    private @Nullable Integer best;

    GroupFit(ClusterState state, Task root, List<Task> companions) {
        this.state = state;
        this.root = root;
        this.companions = companions;
        slots.add(slot(root));
        companions.forEach(task -> slots.add(slot(task)));
    }

    private static SlotKey slot(Task task) {
        return new SlotKey(task.getServiceId(), task.getSlot(), "");
    }

    /** Returns the number of companions that fit a node, or -1 if the provider does not. */
    int count(String nodeId) {
        return counts.computeIfAbsent(nodeId, _ -> {
            Node node = state.nodes().get(nodeId);
            if (node == null || !Nodes.isAvailable(node) || !volumesAllow(root, nodeId)) {
                return -1;
            }
            NodeFit fit = new NodeFit(state, node, task -> slots.contains(slot(task)));
            if (fit.add(root) != null) {
                return -1;
            }
            int count = 0;
            for (Task task : companions) {
                count += volumesAllow(task, nodeId) && fit.add(task) == null ? 1 : 0;
            }
            return count;
        });
    }

    /** Returns the highest count of any node. The search ends at the first node that fits all companions. */
    int best() {
        if (best == null) {
            int highest = -1;
            Iterator<Node> nodes = state.nodes().values().iterator();
            while (highest < companions.size() && nodes.hasNext()) {
                highest = Math.max(highest, count(nodes.next().getId()));
            }
            best = highest;
        }
        return best;
    }

    private boolean volumesAllow(Task task, String nodeId) {
        for (VolumeRecord volume : VolumePlacement.of(state, task).volumes()) {
            if (volume.getKind() == VolumeRecord.Kind.PINNED && !allows(volume, nodeId)) {
                return false;
            }
        }
        return true;
    }

    /** A volume counts as moved once its tasks cannot start on the source any more. */
    private boolean allows(VolumeRecord volume, String nodeId) {
        if (VolumeRecords.isMoving(volume)
                && (volume.hasHold() || volume.getMove().getDraining())) {
            return volume.getMove().getTargetId().equals(nodeId);
        }
        return volume.getNodeId().isEmpty()
                ? volume.getStaleCopiesList().stream()
                        .noneMatch(copy -> copy.getNodeId().equals(nodeId))
                : volume.getNodeId().equals(nodeId);
    }
}
