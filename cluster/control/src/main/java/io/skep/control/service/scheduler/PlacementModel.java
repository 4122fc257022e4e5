package io.skep.control.service.scheduler;

import io.skep.control.model.Constraint;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.GenericResource;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BinaryOperator;
import java.util.function.Predicate;

/** A copy of the nodes' loads on which a rebalance tries its moves, with the scheduler's filters and ranking. */
public final class PlacementModel {
    private final ClusterState state;
    private final Map<String, NodeLoad> loads = new HashMap<>();
    private final Map<NodeRequirement, List<NodeLoad>> pools = new HashMap<>();
    private int changes;

    public PlacementModel(ClusterState state) {
        this.state = state;
        for (Node node : state.nodes().values()) {
            NodeLoad load = new NodeLoad(node.getId(), 0, 0);
            load.setNode(node, 0);
            state.tasksOfNode(node.getId()).stream()
                    .filter(Scheduler::usesNodeResources)
                    .forEach(load::add);
            loads.put(node.getId(), load);
        }
    }

    /** Sets aside the resources of tasks that wait for a particular node, as {@link NodeFit} does. */
    public void reserveForPendingTasks() {
        loads.forEach((nodeId, load) -> state.tasksOfNode(nodeId).stream()
                .filter(task -> task.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE)
                // Not as desired tasks, which would count in the node's total.
                .forEach(task -> load.add(
                        task.toBuilder().setDesiredState(TaskState.SHUTDOWN).build())));
    }

    /** Returns the number of desired tasks on a node. */
    public int total(String nodeId) {
        return load(nodeId).activeTasks();
    }

    private NodeLoad load(String nodeId) {
        return Objects.requireNonNull(loads.get(nodeId));
    }

    /** The tasks of one service in the model. Create one per service, before any of its tasks moves. */
    public final class Spread {
        private final NodeFilters filters;
        private final Predicate<String> allowed;
        private final List<String> levels;
        private final Map<String, Integer> onNode = new HashMap<>();
        /** By the label values that lead to a branch of the spread preferences. */
        private final Map<List<String>, Integer> inBranch = new HashMap<>();

        private final Map<String, List<String>> paths = new HashMap<>();
        private List<String> targets = List.of();
        private int targetsAsOf = -1;

        /**
         * @param sample a task with the requirements of the service's next tasks
         * @param allowed whether the node with an ID may take them, if it passes the filters
         */
        public Spread(Task sample, Predicate<String> allowed) {
            this.allowed = allowed;
            filters = NodeFilters.of(sample);
            levels = filters.requirement().levels();
            for (Task task : state.tasksOfService(sample.getServiceId())) {
                if (Scheduler.usesNodeResources(task)
                        && TaskStates.isDesired(task)
                        && loads.containsKey(task.getNodeId())) {
                    count(task.getNodeId(), 1);
                }
            }
        }

        private void count(String nodeId, int change) {
            onNode.merge(nodeId, change, Integer::sum);
            for (int level = 1; level <= levels.size(); level++) {
                inBranch.merge(path(nodeId).subList(0, level), change, Integer::sum);
            }
        }

        private List<String> path(String nodeId) {
            return levels.isEmpty()
                    ? List.of()
                    : paths.computeIfAbsent(
                            nodeId,
                            id -> levels.stream()
                                    .map(level -> Objects.requireNonNullElse(
                                            Constraint.label(level, Objects.requireNonNull(load(id).node())), ""))
                                    .toList());
        }

        /** Returns the service's tasks in each of a node's branches, then on the node, then all tasks on the node. */
        private int[] rank(String nodeId) {
            int[] rank = new int[levels.size() + 2];
            for (int level = 0; level < levels.size(); level++) {
                rank[level] = inBranch.getOrDefault(path(nodeId).subList(0, level + 1), 0);
            }
            rank[levels.size()] = onNode.getOrDefault(nodeId, 0);
            rank[levels.size() + 1] = total(nodeId);
            return rank;
        }

        /**
         * Returns what moving a task does to each entry of the rank: a positive value evens it out, and a negative one
         * makes it less even. Earlier entries take precedence.
         */
        public int[] gain(String sourceId, String targetId) {
            int[] gain = rank(sourceId);
            int[] target = rank(targetId);
            boolean sameBranch = true;
            for (int i = 0; i < gain.length; i++) {
                sameBranch &= i < levels.size()
                        && path(sourceId).get(i).equals(path(targetId).get(i));
                gain[i] = sameBranch ? 0 : gain[i] - target[i] - 1;
            }
            return gain;
        }

        /** Returns whether a node can take another task. One that is ranked last takes none. */
        public boolean accepts(String nodeId) {
            NodeLoad load = load(nodeId);
            return !load.isRankedLast()
                    && allowed.test(nodeId)
                    && filters.rejection(load, onNode.getOrDefault(nodeId, 0)) == null;
        }

        /** Returns the node of each branch that the scheduler would choose for another task, the best one first. */
        public List<String> targets() {
            if (targetsAsOf != changes) {
                targetsAsOf = changes;
                Comparator<NodeLoad> bestFirst = Comparator.comparing(NodeLoad::isRankedLast)
                        .thenComparingInt(load -> onNode.getOrDefault(load.nodeId(), 0))
                        .thenComparingLong(NodeLoad::order)
                        .thenComparing(NodeLoad::nodeId);
                Map<List<String>, NodeLoad> best = new HashMap<>();
                for (NodeLoad load : pool()) {
                    if (allowed.test(load.nodeId()) && filters.admits(load, onNode.getOrDefault(load.nodeId(), 0))) {
                        best.merge(path(load.nodeId()), load, BinaryOperator.minBy(bestFirst));
                    }
                }
                targets = best.values().stream()
                        .map(NodeLoad::nodeId)
                        .sorted(Comparator.comparing(this::rank, Arrays::compare)
                                .thenComparing(Comparator.naturalOrder()))
                        .toList();
            }
            return targets;
        }

        private List<NodeLoad> pool() {
            return pools.computeIfAbsent(
                    filters.requirement(),
                    requirement ->
                            loads.values().stream().filter(requirement::isMetBy).toList());
        }

        /** Takes a task off its node. */
        public void remove(Task task) {
            changes++;
            load(task.getNodeId()).remove(task);
            count(task.getNodeId(), -1);
        }

        /** Adds a task to a node, and returns it with that node's ID and generic resources. */
        public Task add(Task task, String nodeId) {
            changes++;
            List<GenericResource> claimed = load(nodeId).claim(filters.reserved());
            Task placed = task.toBuilder()
                    .setNodeId(nodeId)
                    .clearAssignedGenericResources()
                    .addAllAssignedGenericResources(claimed == null ? List.of() : claimed)
                    .build();
            load(nodeId).add(placed);
            count(nodeId, 1);
            return placed;
        }
    }
}
