package io.skep.control.service.scheduler;

import io.skep.control.model.Constraint;
import io.skep.wire.Node;
import io.skep.wire.Placement;
import io.skep.wire.PlacementPreference;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The reference scheduler's tree of eligible nodes, branched by the labels of the spread preferences.
 *
 * <p>At each level a task goes to the branch that has the fewest tasks of the service and still has an eligible node,
 * and there to the best node. Tasks on full nodes still count toward their branch. Nodes without the label form their
 * own branch.
 */
final class ReferencePlacementTree {
    private static final class Branch {
        final Map<String, Branch> branches = new TreeMap<>();
        final PriorityQueue<ReferenceNodeLoad> nodes;
        int tasks;

        Branch(Comparator<ReferenceNodeLoad> bestFirst) {
            this.nodes = new PriorityQueue<>(bestFirst);
        }
    }

    private final List<String> levels;
    private final String serviceId;
    private final Comparator<ReferenceNodeLoad> bestFirst;
    private final Branch root;

    ReferencePlacementTree(Placement placement, String serviceId, Comparator<ReferenceNodeLoad> bestFirst) {
        List<String> descriptors = new ArrayList<>();
        for (PlacementPreference preference : placement.getPreferencesList()) {
            String descriptor = preference.getSpread().getSpreadDescriptor();
            if (Constraint.label(descriptor, Node.getDefaultInstance()) != null) {
                descriptors.add(descriptor);
            }
        }
        this.levels = descriptors;
        this.serviceId = serviceId;
        this.bestFirst = bestFirst;
        this.root = new Branch(bestFirst);
    }

    /** Adds a node's tasks to the counts of its branches, and makes it a candidate if {@code offered} is set. */
    void add(ReferenceNodeLoad load, Node node, boolean offered) {
        int tasks = load.active(serviceId);
        Branch branch = root;
        branch.tasks += tasks;
        for (String level : levels) {
            String value = Constraint.label(level, node);
            branch = branch.branches.computeIfAbsent(value == null ? "" : value, label -> new Branch(bestFirst));
            branch.tasks += tasks;
        }
        if (offered) {
            branch.nodes.add(load);
        }
    }

    /**
     * Removes and returns the best node for the next task, or null if none is left. {@link #offerAgain} puts it back.
     */
    @Nullable
    ReferenceNodeLoad take() {
        return take(root);
    }

    private static @Nullable ReferenceNodeLoad take(Branch branch) {
        if (branch.branches.isEmpty()) {
            ReferenceNodeLoad best = branch.nodes.poll();
            branch.tasks += best == null ? 0 : 1;
            return best;
        }
        while (!branch.branches.isEmpty()) {
            Map.Entry<String, Branch> emptiest = null;
            for (Map.Entry<String, Branch> entry : branch.branches.entrySet()) {
                if (emptiest == null || entry.getValue().tasks < emptiest.getValue().tasks) {
                    emptiest = entry;
                }
            }
            if (emptiest == null) {
                return null;
            }
            ReferenceNodeLoad found = take(emptiest.getValue());
            if (found != null) {
                branch.tasks++;
                return found;
            }
            branch.branches.remove(emptiest.getKey());
        }
        return null;
    }

    /** Puts a picked node back. */
    void offerAgain(ReferenceNodeLoad load, Node node) {
        Branch branch = root;
        for (String level : levels) {
            String value = Constraint.label(level, node);
            branch = branch.branches.computeIfAbsent(value == null ? "" : value, label -> new Branch(bestFirst));
        }
        branch.nodes.add(load);
    }
}
