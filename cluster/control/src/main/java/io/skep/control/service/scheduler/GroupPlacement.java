package io.skep.control.service.scheduler;

import io.skep.wire.Node;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * Picks a node for each task of one group in turn.
 *
 * <p>At each level of the spread preferences, a task goes to the branch that has the fewest tasks of the service and
 * still has an eligible node. Within that branch, nodes are ranked by repeated failures of the service, then by a
 * nearly full disk, then by tasks of the service, then by total tasks, then by ID. Tasks on full nodes still count
 * toward their branch.
 *
 * <p>Usually few nodes have tasks or failures of the service. These special nodes are suspended from the pool's
 * tournament trees and kept in separate queues. All other nodes tie on those criteria and rank higher, so a queue is
 * polled only when its tree has no eligible node. A node becomes special once it is picked, or when the tree yields it
 * with a nearly full disk. If many nodes are special, all nodes go into the queues. {@link #finish} restores the
 * tournament trees.
 */
final class GroupPlacement {
    /** All nodes go into the queues if more than one in this many is special. */
    private static final int SPECIAL_PART = 4;

    private record Candidate(NodeLoad load, int failures, int ofService, long order) {
        static final Comparator<Candidate> BEST_FIRST = Comparator.comparingInt(Candidate::failures)
                .thenComparing(candidate -> candidate.load().isRankedLast())
                .thenComparingInt(Candidate::ofService)
                .thenComparingLong(Candidate::order)
                .thenComparing(candidate -> candidate.load().nodeId());
    }

    /** The number of the service's tasks in a branch, and the order in which its children receive tasks. */
    private static final class BranchCount {
        static final Comparator<BranchCount> FEWEST_FIRST =
                Comparator.<BranchCount>comparingInt(count -> count.tasks).thenComparing(count -> count.branch.label);

        final NodePool.Branch branch;
        final PriorityQueue<BranchCount> used = new PriorityQueue<>(FEWEST_FIRST);
        /** The child branches in label order, from which those without tasks are picked. */
        final Iterator<NodePool.Branch> unused;

        int tasks;

        BranchCount(NodePool.Branch branch) {
            this.branch = branch;
            this.unused = branch.branches.values().iterator();
        }
    }

    private final NodePool pool;
    private final NodeFilters filters;
    private final SlotCounts ofService;
    private final Map<NodeLoad, Integer> failing = new HashMap<>();
    private final Map<NodePool.Branch, PriorityQueue<Candidate>> queues = new HashMap<>();
    private final Map<NodePool.Branch, BranchCount> counts = new HashMap<>();
    private final boolean allQueued;
    private final List<NodeLoad> suspended = new ArrayList<>();
    private final BranchCount root;

    /**
     * Starts placing a group.
     *
     * @param pool must be up to date
     * @param ofService the number of the service's tasks on each node, which the caller updates as it assigns tasks
     */
    GroupPlacement(
            NodePool pool,
            NodeLoads loads,
            NodeFilters filters,
            SlotCounts ofService,
            TaskFailureHistory failures,
            Task sample,
            Instant now) {
        this.pool = pool;
        this.filters = filters;
        this.ofService = ofService;
        failures.forEach(sample, now, (load, count) -> {
            if (count >= Scheduler.FAILURES_MAX) {
                failing.put(load, count);
            }
        });
        this.allQueued = (long) (ofService.size() + failing.size()) * SPECIAL_PART > pool.size();
        if (allQueued) {
            pool.forEach((slot, seat) -> offer(loads.at(slot)));
        } else {
            ofService.forEach((slot, count) -> moveToQueue(loads.at(slot)));
            for (NodeLoad load : failing.keySet()) {
                if (ofService.get(load.slot()) == 0) {
                    moveToQueue(load);
                }
            }
        }
        this.root = new BranchCount(pool.root());
        if (!pool.requirement.levels().isEmpty()) {
            ofService.forEach((slot, count) -> countTasks(loads.at(slot), count));
            for (BranchCount count : counts.values()) {
                BranchCount above = count.branch.parent == pool.root() ? root : counts.get(count.branch.parent);
                if (above != null) {
                    above.used.add(count);
                }
            }
        }
    }

    private void moveToQueue(@Nullable NodeLoad load) {
        if (load != null && pool.contains(load)) {
            suspend(load, pool.branchOf(load));
            offer(load);
        }
    }

    private void suspend(NodeLoad load, NodePool.Branch branch) {
        branch.nodes.suspend(pool.positionOf(load));
        suspended.add(load);
    }

    private void offer(@Nullable NodeLoad load) {
        if (load == null) {
            return;
        }
        int count = ofService.get(load.slot());
        if (filters.admits(load, count)) {
            queues.computeIfAbsent(pool.branchOf(load), branch -> new PriorityQueue<>(Candidate.BEST_FIRST))
                    .add(new Candidate(load, failing.getOrDefault(load, 0), count, load.order()));
        }
    }

    /** Adds a node's tasks to the count of each branch that contains it. The node need not be in the pool. */
    private void countTasks(@Nullable NodeLoad load, int tasks) {
        Node node = load == null ? null : load.node();
        if (node == null) {
            return;
        }
        NodePool.Branch branch = pool.root();
        for (int level = 0; level < pool.requirement.levels().size(); level++) {
            branch = pool.branchBelow(branch, level, node);
            if (branch == null) {
                return;
            }
            counts.computeIfAbsent(branch, BranchCount::new).tasks += tasks;
        }
    }

    /**
     * Removes and returns the best node for the next task, or null if none is left. {@link #offerAgain} puts it back.
     */
    @Nullable
    NodeLoad takeBestNode() {
        return takeBestNode(root);
    }

    private @Nullable NodeLoad takeBestNode(BranchCount count) {
        if (count.branch.branches.isEmpty()) {
            NodeLoad best = takeNode(count.branch);
            count.tasks += best == null ? 0 : 1;
            return best;
        }
        while (true) {
            BranchCount emptiest = emptiest(count);
            if (emptiest == null) {
                return null;
            }
            NodeLoad found = takeBestNode(emptiest);
            if (found != null) {
                count.used.add(emptiest);
                count.tasks++;
                return found;
            }
        }
    }

    /** Removes and returns the child branch with the fewest tasks. The caller puts it back only if it yields a node. */
    private @Nullable BranchCount emptiest(BranchCount count) {
        while (count.unused.hasNext()) {
            NodePool.Branch branch = count.unused.next();
            if (!counts.containsKey(branch)) {
                return new BranchCount(branch);
            }
        }
        return count.used.poll();
    }

    private @Nullable NodeLoad takeNode(NodePool.Branch branch) {
        if (!allQueued) {
            while (true) {
                int position = branch.nodes.best(
                        filters.reserved().getNanoCpus(), filters.reserved().getMemoryBytes());
                if (position < 0) {
                    break;
                }
                NodeLoad load = branch.nodes.at(position);
                suspend(load, branch);
                if (load.isRankedLast()) {
                    offer(load);
                } else if (filters.admits(load, 0)) {
                    return load;
                }
            }
        }
        PriorityQueue<Candidate> queue = queues.get(branch);
        Candidate best = queue == null ? null : queue.poll();
        return best == null ? null : best.load();
    }

    /** Puts a picked node back, if it has capacity for another task. */
    void offerAgain(NodeLoad load) {
        offer(load);
    }

    /** Restores the suspended nodes in the pool's tournament trees. */
    void finish() {
        for (NodeLoad load : suspended) {
            pool.branchOf(load).nodes.update(pool.positionOf(load));
        }
        if (!allQueued) {
            pool.markUpToDate();
        }
    }
}
