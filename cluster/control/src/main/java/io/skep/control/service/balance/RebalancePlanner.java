package io.skep.control.service.balance;

import io.skep.apitypes.balance.RebalanceForecast.SkipCode;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.volume.DataArchitecture;
import io.skep.control.data.volume.MountStorage;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.balance.RebalancePlan.PlannedMove;
import io.skep.control.service.balance.RebalancePlan.Skip;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.control.service.scheduler.PlacementModel;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Plans the moves that even out the tasks of replicated services.
 *
 * <p>The goals are the scheduler's, in its order: each service is even across the branches of its spread preferences,
 * then across nodes, and then all tasks together are even across nodes. A move is tried only if it improves one goal
 * and worsens no earlier one, so planning ends, and an even cluster has no moves. The plan is the net result of these
 * trial moves: no task moves twice, and no node both gains and loses tasks of one service. With up to
 * {@value #EXACT_NODES_MAX} available nodes, it then searches for an equally even result that needs fewer moves.
 *
 * <p>The net moves may deadlock, as when two full nodes swap tasks. The plan is then the first trial moves, and the
 * next plan continues from there.
 *
 * <p>A plan has at most {@value #MOVES_MAX} moves. It costs O(tasks + services × nodes), and each trial move O(nodes)
 * for each service on its source.
 */
public final class RebalancePlanner {
    static final int MOVES_MAX = 500;
    private static final int EXACT_NODES_MAX = 32;

    /** The movable tasks of one service. */
    private static final class Movable {
        final PlacementModel.Spread spread;
        /** The tasks before any trial move, in slot order. */
        final List<Task> tasks;
        /** After the trial moves, by node ID. */
        final Map<String, Deque<Task>> byNode = new TreeMap<>();
        /** Arrivals minus departures, by node ID. */
        final Map<String, Integer> net = new TreeMap<>();

        Movable(PlacementModel model, List<Task> tasks, Predicate<String> allowed) {
            this.spread = model.new Spread(tasks.getFirst(), allowed);
            this.tasks = tasks;
            tasks.forEach(task -> byNode.computeIfAbsent(task.getNodeId(), _ -> new ArrayDeque<>())
                    .add(task));
        }

        /** Returns by how many moves the plan would grow: one that redirects or undoes an earlier move is free. */
        int cost(String sourceId, String targetId) {
            return (net.getOrDefault(sourceId, 0) > 0 ? 0 : 1) - (net.getOrDefault(targetId, 0) < 0 ? 1 : 0);
        }
    }

    /** A candidate move. */
    private static final class Trial {
        static final Comparator<Trial> BEST_LAST = Comparator.<Trial, int[]>comparing(
                        trial -> trial.gain, Arrays::compare)
                .thenComparingInt(trial -> -trial.service.cost(trial.sourceId, trial.targetId));

        final Movable service;
        final String sourceId;
        final String targetId;
        final int[] gain;

        Trial(Movable service, String sourceId, String targetId) {
            this.service = service;
            this.sourceId = sourceId;
            this.targetId = targetId;
            this.gain = service.spread.gain(sourceId, targetId);
        }

        /** Returns the first goal that the move affects if it improves that one, and -1 otherwise. */
        int improvedGoal() {
            for (int goal = 0; goal < gain.length; goal++) {
                if (gain[goal] != 0) {
                    return gain[goal] > 0 ? goal : -1;
                }
            }
            return -1;
        }

        /** Returns whether the move leaves its service as even as it is. */
        boolean keepsSpread() {
            return service.spread.accepts(targetId)
                    && Arrays.stream(gain, 0, gain.length - 1).allMatch(each -> each == 0);
        }

        boolean improvesSpread() {
            return improvedGoal() >= 0 && improvedGoal() < gain.length - 1;
        }
    }

    private record Edge(int weight, @Nullable Trial move) {}

    private final ClusterState state;
    private final PlacementModel model;
    private final Activities activities;
    /** The IDs of the available nodes. */
    private final List<String> nodes;

    private final List<Movable> services = new ArrayList<>();
    private final Map<String, Set<Movable>> servicesByNode = new TreeMap<>();
    private final Map<String, Skip> skipped = new TreeMap<>();
    /** The trial moves before the first one that builds on another. They can run in this order. */
    private final List<PlannedMove> firstTrials = new ArrayList<>();

    private boolean firstTrialsEnded;
    private boolean unsettled;
    private int moves;

    private RebalancePlanner(ClusterState state) {
        this.state = state;
        this.model = new PlacementModel(state);
        this.activities = new Activities(state);
        model.reserveForPendingTasks();
        this.nodes = state.nodes().values().stream()
                .filter(Nodes::isAvailable)
                .map(Node::getId)
                .sorted()
                .toList();
    }

    /**
     * Plans a rebalance.
     *
     * @param excluded the IDs of services whose tasks stay
     */
    public static RebalancePlan plan(ClusterState state, Set<String> excluded) {
        RebalancePlanner planner = new RebalancePlanner(state);
        Map<String, Integer> totals = new TreeMap<>();
        state.nodes().values().forEach(node -> totals.put(node.getId(), planner.model.total(node.getId())));
        state.services().values().stream()
                .filter(service -> service.getSpec().hasReplicated() && !excluded.contains(service.getId()))
                .sorted(Comparator.comparing(DisplayFormat::serviceName))
                .forEach(planner::add);
        boolean moved = true;
        while (moved) {
            // A move can free the resources that another one needs.
            moved = planner.spreadServices();
            moved |= planner.evenTotals();
            moved = moved || planner.shorten();
        }
        List<PlannedMove> net = planner.netMoves();
        boolean deadlocks = MoveDeadlock.isIn(state, net);
        return new RebalancePlan(
                deadlocks ? planner.firstTrials : net,
                planner.skipped,
                totals,
                deadlocks || planner.moves >= MOVES_MAX,
                planner.unsettled);
    }

    private void add(Service service) {
        Map<Long, List<Task>> slots = state.tasksOfService(service.getId()).stream()
                .filter(task -> TaskStates.isDesired(task) && !TaskStates.isTerminal(task))
                .collect(Collectors.groupingBy(Task::getSlot, TreeMap::new, Collectors.toList()));
        List<Task> movable = new ArrayList<>();
        for (List<Task> slot : slots.values()) {
            Task task = slot.getFirst();
            Skip obstacle = MoveRules.obstacle(state, service, task);
            obstacle = obstacle != null ? obstacle : MoveRules.busy(state, activities, task);
            if (obstacle != null) {
                skipped.putIfAbsent(DisplayFormat.serviceName(service), obstacle);
                unsettled |= MoveRules.isUpdating(service) || obstacle.code() == SkipCode.BUSY;
            } else if (slot.size() == 1 && MoveRules.isSettled(state, service, task)) {
                // A task can survive a placement change, but its replacement would have the new placement.
                movable.add(
                        task.toBuilder().setSpec(service.getSpec().getTask()).build());
            } else {
                unsettled |= slot.size() > 1 || !TaskStates.isServing(task);
            }
        }
        if (!movable.isEmpty()) {
            Movable added = new Movable(model, movable, targetsOf(movable));
            services.add(added);
            added.byNode.keySet().forEach(nodeId -> servicesOn(nodeId).add(added));
        }
    }

    /** Returns the nodes that the placement rules allow. Evenness is no reason to take data to a new architecture. */
    private Predicate<String> targetsOf(List<Task> tasks) {
        Task sample = tasks.getFirst();
        if (sample.getSpec().getContainer().getMountsCount() == 0) {
            return _ -> true;
        }
        Set<String> present = tasks.stream().map(Task::getNodeId).collect(Collectors.toSet());
        boolean hasData = MountStorage.takesDataAlong(state, sample);
        return state.nodes().values().stream()
                .filter(node -> NodeFit.ruleRejection(state, sample, node) == null)
                .map(Node::getId)
                .filter(id ->
                        !hasData || present.stream().anyMatch(source -> !DataArchitecture.differs(state, source, id)))
                .collect(Collectors.toSet())::contains;
    }

    private Set<Movable> servicesOn(String nodeId) {
        return servicesByNode.computeIfAbsent(nodeId, _ -> new LinkedHashSet<>());
    }

    private boolean spreadServices() {
        boolean moved = false;
        for (Movable service : services) {
            while (moves < MOVES_MAX) {
                Trial best = service.byNode.keySet().stream()
                        .flatMap(sourceId -> trials(service, sourceId))
                        .filter(Trial::improvesSpread)
                        .max(Trial.BEST_LAST)
                        .orElse(null);
                if (best == null) {
                    break;
                }
                apply(best);
                moved = true;
            }
        }
        return moved;
    }

    /** Moves tasks off the fullest possible node first, because any other source might have to be refilled later. */
    private boolean evenTotals() {
        Comparator<String> fullestFirst = Comparator.<String>comparingInt(nodeId -> -model.total(nodeId))
                .thenComparing(Comparator.naturalOrder());
        TreeSet<String> sources = new TreeSet<>(fullestFirst);
        sources.addAll(servicesByNode.keySet());
        boolean moved = false;
        while (!sources.isEmpty() && moves < MOVES_MAX) {
            String sourceId = sources.removeFirst();
            Trial best = moveToEmptiest(sourceId);
            if (best != null) {
                sources.remove(best.targetId);
                apply(best);
                sources.addAll(List.of(sourceId, best.targetId));
                moved = true;
            }
        }
        return moved;
    }

    private @Nullable Trial moveToEmptiest(String sourceId) {
        int fewest = nodes.stream().mapToInt(model::total).min().orElse(0);
        Trial best = null;
        for (Movable service : servicesOn(sourceId)) {
            for (Trial trial : trials(service, sourceId).toList()) {
                if (trial.improvedGoal() >= 0
                        && (best == null || model.total(trial.targetId) < model.total(best.targetId))) {
                    best = trial;
                }
            }
            if (best != null && model.total(best.targetId) == fewest) {
                break;
            }
        }
        return best;
    }

    /**
     * Applies one chain of moves that makes the plan shorter and no goal worse: a negative cycle, as in a minimum-cost
     * flow. An edge is a move that keeps its service even, or leads from a node to one with one task more, as these two
     * may swap their totals.
     */
    private boolean shorten() {
        if (moves == 0 || moves >= MOVES_MAX || nodes.size() > EXACT_NODES_MAX) {
            return false;
        }
        int[][] weights = new int[nodes.size()][nodes.size()];
        for (int from = 0; from < nodes.size(); from++) {
            for (int to = 0; to < nodes.size(); to++) {
                Edge edge = edge(nodes.get(from), nodes.get(to));
                weights[from][to] = edge == null ? NegativeCycles.NO_EDGE : edge.weight();
            }
        }
        List<Integer> cycle = NegativeCycles.find(weights);
        List<Trial> chain = new ArrayList<>();
        for (int i = 0; i < cycle.size(); i++) {
            Edge edge = edge(nodes.get(cycle.get(i)), nodes.get(cycle.get((i + 1) % cycle.size())));
            Stream.ofNullable(Objects.requireNonNull(edge).move()).forEach(chain::add);
        }
        return applyIfShorter(chain);
    }

    private @Nullable Edge edge(String fromId, String toId) {
        Edge best = model.total(toId) == model.total(fromId) + 1 ? new Edge(0, null) : null;
        for (Movable service : fromId.equals(toId) ? Set.<Movable>of() : servicesOn(fromId)) {
            int cost = service.cost(fromId, toId);
            if (best == null || cost < best.weight()) {
                Trial move = new Trial(service, fromId, toId);
                best = move.keepsSpread() ? new Edge(cost, move) : best;
            }
        }
        return best;
    }

    /** The moves were evaluated separately and may conflict. */
    private boolean applyIfShorter(List<Trial> chain) {
        firstTrialsEnded = true;
        int before = moves;
        int applied = 0;
        for (Trial move : chain) {
            if (!new Trial(move.service, move.sourceId, move.targetId).keepsSpread()) {
                break;
            }
            apply(move);
            applied++;
        }
        if (applied == chain.size() && moves < before) {
            return true;
        }
        chain.subList(0, applied)
                .reversed()
                .forEach(move -> apply(new Trial(move.service, move.targetId, move.sourceId)));
        return false;
    }

    private static Stream<Trial> trials(Movable service, String sourceId) {
        return service.spread.targets().stream()
                .filter(targetId -> !targetId.equals(sourceId) && service.spread.accepts(targetId))
                .map(targetId -> new Trial(service, sourceId, targetId));
    }

    private void apply(Trial trial) {
        Movable service = trial.service;
        int cost = service.cost(trial.sourceId, trial.targetId);
        moves += cost;
        Deque<Task> onSource = Objects.requireNonNull(service.byNode.get(trial.sourceId));
        Task task = onSource.removeLast();
        firstTrialsEnded |= cost < 1;
        if (!firstTrialsEnded) {
            firstTrials.add(new PlannedMove(task, trial.targetId));
        }
        if (onSource.isEmpty()) {
            service.byNode.remove(trial.sourceId);
            servicesOn(trial.sourceId).remove(service);
        }
        service.spread.remove(task);
        service.byNode
                .computeIfAbsent(trial.targetId, _ -> new ArrayDeque<>())
                .add(service.spread.add(task, trial.targetId));
        servicesOn(trial.targetId).add(service);
        service.net.merge(trial.sourceId, -1, Integer::sum);
        service.net.merge(trial.targetId, 1, Integer::sum);
    }

    private List<PlannedMove> netMoves() {
        List<PlannedMove> planned = new ArrayList<>();
        for (Movable service : services) {
            Deque<String> arrivals = new ArrayDeque<>();
            service.net.forEach((nodeId, net) -> arrivals.addAll(Collections.nCopies(Math.max(0, net), nodeId)));
            Map<String, Integer> net = new HashMap<>(service.net);
            for (Task task : service.tasks.reversed()) {
                if (net.merge(task.getNodeId(), 1, Integer::sum) <= 0) {
                    planned.add(new PlannedMove(task, arrivals.removeFirst()));
                }
            }
        }
        return planned;
    }
}
