package io.skep.control.service.scheduler;

import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.control.data.bind.BindSources;
import io.skep.control.data.volume.NodeSelection;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.model.Loop;
import io.skep.control.model.NearGroups;
import io.skep.control.model.NetworkGroups;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.GenericResource;
import io.skep.wire.Node;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.Version;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Assigns pending tasks to nodes.
 *
 * <p>The pending tasks of one service version form a group and are placed together. A group is tried as soon as it
 * gains a task. Tasks that cannot be placed report the reason in their status and are retried
 * {@value #RETRY_DELAY_MILLIS} ms after a node changes or a task acquires or releases resources, so that a burst of
 * changes costs one attempt. Preassigned tasks (global services, network attachments) are only checked against their
 * node.
 *
 * <p><b>The result</b> is the same as evaluating every node for every group and picking the best eligible one; tests
 * compare this class with that reference algorithm. <b>The implementation</b> avoids the full scan:
 *
 * <ul>
 *   <li>{@link NodeLoads} incrementally tracks the resources used on each node and which nodes changed recently. Task
 *       counts are kept per service, only for nodes that have its tasks.
 *   <li>Many groups share one {@link NodeRequirement}. The nodes that meet it form a {@link NodePool}, built on first
 *       use and later updated from the changed nodes. Its {@link NodeTournament}s order nodes by task count, so picking
 *       the best node and counting its new task take logarithmic time. Equality constraints find a pool's nodes through
 *       the {@link NodeIndex}.
 *   <li>{@link GroupPlacement} handles the per-service criteria: the usually few nodes that have tasks or failures of
 *       the service are temporarily removed from the tournament trees.
 *   <li>Rejection reasons are computed only when no node is eligible. {@link NodeRejections} caches them per node, so a
 *       retry evaluates only changed nodes, and groups with equal filters share the cache. While no node is eligible
 *       and the reasons are unchanged, a retry has no per-task cost.
 * </ul>
 *
 * <p>Placing a task costs O(log nodes), and a group costs O(tasks of its service). An uncached requirement costs
 * O(nodes), as does the first unschedulable task. Tasks that a {@link PlacementRule} may affect are placed one by one,
 * which costs up to O(nodes) each.
 *
 * <p><b>Bounds.</b> All pools except the newest together hold at most {@value #POOLED_PER_NODE_MAX} entries per node.
 * Reasons are cached for {@value #REASONS_MAX} node-group pairs plus the newest group. Both caches use LRU eviction.
 * Failures expire after five minutes. All other data belongs to an existing node, service or task and is removed with
 * it. The constructor rebuilds everything from the state.
 */
public final class Scheduler implements Loop {
    static final int RETRY_DELAY_MILLIS = 50;
    /** A node with at least this many recent failures of a service version is ranked last for it. */
    static final int FAILURES_MAX = 5;

    private static final int POOLED_PER_NODE_MAX = 8;
    private static final int REASONS_MAX = 4_000_000;
    private static final Duration RETRY_DELAY = Duration.ofMillis(RETRY_DELAY_MILLIS);
    private static final String ASSIGNED = "scheduler assigned task to node";
    private static final String CONFIRMED = "scheduler confirmed task can run on preassigned node";

    /**
     * Identifies tasks with the same requirements: those of one service version, or one task without a service. Ports
     * can differ within a version, because a task gets those that its service has when the task is allocated.
     */
    private record Group(String serviceId, Version version, List<PortConfig> ports, String taskId) {
        static Group of(Task task) {
            String service = task.getServiceId();
            return new Group(
                    service,
                    task.getSpecVersion(),
                    task.getEndpoint().getPortsList(),
                    service.isEmpty() ? task.getId() : "");
        }
    }

    /** The pending tasks of a group and the reason why they are pending. */
    private static final class PendingGroup {
        final Map<String, Task> tasks = new LinkedHashMap<>();
        /** The reason that the last attempt wrote to all tasks; null if some task may have another. */
        @Nullable
        String explained;

        void put(Task task) {
            tasks.put(task.getId(), task);
            if (explained != null && !explained.equals(task.getStatus().getErr())) {
                explained = null;
            }
        }
    }

    /** Caches the filters of the last task, which the following tasks usually share. */
    private static final class LastFilters {
        private @Nullable Task task;
        private @Nullable NodeFilters filters;

        NodeFilters of(Task asking) {
            NodeFilters known = filters;
            if (known == null || task == null || !isAlike(task, asking)) {
                known = NodeFilters.of(asking);
                filters = known;
            }
            task = asking;
            return known;
        }

        private static boolean isAlike(Task a, Task b) {
            return a.getServiceId().equals(b.getServiceId())
                    && a.getSpec().equals(b.getSpec())
                    && a.getEndpoint().equals(b.getEndpoint())
                    && a.getLogDriver().equals(b.getLogDriver())
                    && a.getNetworksCount() == 0
                    && b.getNetworksCount() == 0;
        }
    }

    private record Failure(Task task, Instant at) {}

    private final NodeLoads loads = new NodeLoads();
    private final NodeIndex index = new NodeIndex(loads);
    /** The number of desired tasks on each node, by service ID. */
    private final Map<String, SlotCounts> ofService = new HashMap<>();

    private final NearGroups nearGroups;
    private final TaskFailureHistory failures = new TaskFailureHistory();
    private final LruCache<NodeRequirement, NodePool> pools = new LruCache<>(NodePool::size);
    private final LruCache<NodeFilters, NodeRejections> rejections = new LruCache<>(NodeRejections::size);
    private final LastFilters lastFilters = new LastFilters();
    /** Tasks that were counted at assignment, and must not be counted again when their event arrives. */
    private final Set<Task> countedAhead = Collections.newSetFromMap(new IdentityHashMap<>());

    private final Map<Group, PendingGroup> waiting = new LinkedHashMap<>();
    private final Set<Group> groupsToTry = new LinkedHashSet<>();
    private final Map<String, Set<String>> boundByNode = new HashMap<>();
    private final Set<String> boundToTry = new LinkedHashSet<>();
    private final Set<String> neverStarted = new LinkedHashSet<>();
    private boolean capacityChanged;
    /** Whether a volume, a network group or a stack's isolation changed, which can affect any pending task. */
    private boolean obstaclesChanged;

    private @Nullable Instant retryAt;

    public Scheduler(ClusterState state, Instant now) {
        nearGroups = new NearGroups(state);
        for (Node node : state.nodes().values()) {
            setNode(node.getId(), node);
        }
        List<Failure> failed = new ArrayList<>();
        for (Task task : state.tasks().values()) {
            count(null, task);
            trackPending(null, task);
            if (failed(task)) {
                Instant failedAt = ProtoTimes.instant(task.getMeta().getUpdatedAt());
                if (failedAt.plus(TaskFailureHistory.REMEMBERED_FOR).isAfter(now)) {
                    failed.add(new Failure(task, failedAt));
                }
            }
        }
        failed.sort(Comparator.comparing(Failure::at));
        failed.forEach(failure -> recordFailure(failure.task(), failure.at()));
        capacityChanged = false;
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        nearGroups.observe(event);
        Event<Node> node = event.as(Kind.NODE);
        if (node != null) {
            observeNode(node);
            // The outgoing writer of a volume counts as stopped once its node is down.
            obstaclesChanged |= state.volumes().size() > 0 && Nodes.affectsPlacement(node);
            obstaclesChanged |= BindSources.changedBy(node);
        }
        Event<Task> task = event.as(Kind.TASK);
        if (event.kind() == Kind.VOLUME
                || event.kind() == Kind.DATA
                || event.kind() == Kind.STACK_UPDATE
                || (task != null && task.object().getVolumeClaimsCount() > 0)) {
            obstaclesChanged = true;
        }
        if (event.object() instanceof Service service
                && (changesNetworkGroup(event, service, state) || BindSources.changedBy(event))) {
            obstaclesChanged = true;
        }
        if (task != null) {
            observeTask(task.before(), task.after() == null ? asOrphaned(task.object()) : task.after());
        }
    }

    private static boolean changesNetworkGroup(Event<?> event, Service service, ClusterState state) {
        return NetworkModes.isCompanion(service.getSpec().getTask())
                || (event.before() instanceof Service before
                        && NetworkModes.isCompanion(before.getSpec().getTask()))
                || !state.companionsOf(DisplayFormat.serviceName(service)).isEmpty();
    }

    private void observeNode(Event<Node> event) {
        if (Nodes.affectsPlacement(event)) {
            setNode(event.id(), event.after());
            capacityChanged = true;
            boundToTry.addAll(boundByNode.getOrDefault(event.id(), Set.of()));
        }
    }

    private void setNode(String id, @Nullable Node node) {
        NodeLoad load = loads.getOrCreate(id);
        load.setNode(node, loads.changeCount());
        loads.markChanged(load);
    }

    private void observeTask(@Nullable Task before, Task after) {
        if (!countedAhead.remove(after)) {
            count(before, after);
        }
        trackPending(before, after);
        if (failed(after) && (before == null || !TaskStates.isTerminal(before))) {
            recordFailure(after, ProtoTimes.instant(after.getMeta().getUpdatedAt()));
        }
    }

    private void recordFailure(Task failed, Instant at) {
        NodeLoad load = loads.get(failed.getNodeId());
        if (load != null) {
            failures.add(failed, load, at);
        }
    }

    private static boolean failed(Task task) {
        return !task.getNodeId().isEmpty()
                && switch (task.getStatus().getState()) {
                    case FAILED, REJECTED -> true;
                    default -> false;
                };
    }

    private static Task asOrphaned(Task task) {
        return task.toBuilder()
                .setStatus(TaskStatus.newBuilder().setState(TaskState.ORPHANED))
                .build();
    }

    /** Updates the sets of pending tasks after a task change. */
    private void trackPending(@Nullable Task before, Task task) {
        String id = task.getId();
        boolean waits = isSchedulable(task);
        boolean waited = before != null && before.getStatus().getState() == TaskState.PENDING;
        if (before != null
                && waited
                && before.getNodeId().isEmpty()
                && (!waits || !task.getNodeId().isEmpty() || !Group.of(before).equals(Group.of(task)))) {
            stopWaiting(Group.of(before), id);
        }
        if (waits && task.getNodeId().isEmpty()) {
            Group group = Group.of(task);
            PendingGroup tasks = waiting.computeIfAbsent(group, key -> new PendingGroup());
            if (!tasks.tasks.containsKey(id) || !waited) {
                groupsToTry.add(group);
            }
            tasks.put(task);
        } else if (waits) {
            if (boundByNode
                            .computeIfAbsent(task.getNodeId(), key -> new LinkedHashSet<>())
                            .add(id)
                    || !waited) {
                boundToTry.add(id);
            }
        } else if (!task.getNodeId().isEmpty()) {
            stopWaitingFor(task.getNodeId(), id);
        }
        if (isShutDownUnassigned(task)) {
            neverStarted.add(id);
        }
    }

    /** A task is held while it waits for the dependencies of its service. */
    private static boolean isSchedulable(Task task) {
        return task.getStatus().getState() == TaskState.PENDING && TaskStates.isDesired(task) && !task.getHeld();
    }

    private static boolean isShutDownUnassigned(Task task) {
        return task.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE
                && task.getDesiredState() == TaskState.SHUTDOWN;
    }

    private void stopWaiting(Group group, String taskId) {
        PendingGroup tasks = waiting.get(group);
        if (tasks != null && tasks.tasks.remove(taskId) != null && tasks.tasks.isEmpty()) {
            waiting.remove(group);
            groupsToTry.remove(group);
        }
    }

    private void stopWaitingFor(String nodeId, String taskId) {
        Set<String> bound = boundByNode.get(nodeId);
        if (bound != null && bound.remove(taskId) && bound.isEmpty()) {
            boundByNode.remove(nodeId);
        }
    }

    /** Updates the node loads after a task change. */
    private void count(@Nullable Task before, Task after) {
        boolean took = before != null && usesNodeResources(before);
        boolean takes = usesNodeResources(after);
        if ((!took && !takes) || (took && takes && before != null && usesSameResources(before, after))) {
            return;
        }
        if (took && before != null) {
            NodeLoad load = loads.getOrCreate(before.getNodeId());
            if (TaskStates.isDesired(before)) {
                countOfService(before.getServiceId(), load, -1);
            }
            load.remove(before);
            loads.markChanged(load);
            capacityChanged = true;
            boundToTry.addAll(boundByNode.getOrDefault(before.getNodeId(), Set.of()));
        }
        if (takes) {
            NodeLoad load = loads.getOrCreate(after.getNodeId());
            load.add(after);
            if (TaskStates.isDesired(after)) {
                countOfService(after.getServiceId(), load, 1);
            }
            loads.markChanged(load);
            // This makes no pending task schedulable, but may change the reason in its status.
            capacityChanged = true;
            boundToTry.addAll(boundByNode.getOrDefault(after.getNodeId(), Set.of()));
        }
    }

    private void countOfService(String serviceId, NodeLoad load, int change) {
        SlotCounts counts = ofService.computeIfAbsent(serviceId, id -> new SlotCounts());
        counts.add(load.slot(), change);
        if (counts.isEmpty()) {
            ofService.remove(serviceId);
        }
    }

    public static boolean usesNodeResources(Task task) {
        return !task.getNodeId().isEmpty()
                && task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE
                && !TaskStates.isTerminal(task);
    }

    private static boolean usesSameResources(Task before, Task after) {
        return before.getNodeId().equals(after.getNodeId())
                && TaskStates.isDesired(before) == TaskStates.isDesired(after)
                && before.getSpec().equals(after.getSpec())
                && before.getEndpoint().equals(after.getEndpoint())
                && before.getAssignedGenericResourcesList().equals(after.getAssignedGenericResourcesList());
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        failures.expire(now);
        if (obstaclesChanged) {
            obstaclesChanged = false;
            capacityChanged = true;
            boundByNode.values().forEach(boundToTry::addAll);
        }
        while (!neverStarted.isEmpty() && !transaction.isFull()) {
            shutDownUnassigned(transaction, now, removeFirst(neverStarted));
        }
        while (!boundToTry.isEmpty() && !transaction.isFull()) {
            confirm(transaction, now, removeFirst(boundToTry));
        }
        if (capacityChanged && !waiting.isEmpty() && retryAt == null) {
            retryAt = now.plus(RETRY_DELAY);
        }
        capacityChanged = false;
        if (retryAt != null && !retryAt.isAfter(now)) {
            retryAt = null;
            groupsToTry.addAll(waiting.keySet());
        }
        while (!groupsToTry.isEmpty() && !transaction.isFull()) {
            Group group = removeFirst(groupsToTry);
            PendingGroup tasks = waiting.get(group);
            if (tasks != null && !place(transaction, now, group, tasks)) {
                groupsToTry.add(group);
            }
        }
    }

    private static <T> T removeFirst(Set<T> set) {
        Iterator<T> iterator = set.iterator();
        T first = iterator.next();
        iterator.remove();
        return first;
    }

    @Override
    public @Nullable Instant nextWake() {
        return retryAt;
    }

    /** Visits a node together with a task's filters. */
    @FunctionalInterface
    public interface NodeVisitor {
        /**
         * Visits one node.
         *
         * @param ofService the number of the service's tasks on the node
         */
        void visit(NodeLoad load, NodeFilters filters, int ofService);
    }

    /** Visits each node with the task's filters. */
    public void forEachNode(Task task, NodeVisitor visitor) {
        NodeFilters filters = lastFilters.of(task);
        loads.forEach(load -> visit(task, filters, load, visitor));
    }

    /** Visits one node with the task's filters, if the node exists. */
    public void visitNode(Task task, String nodeId, NodeVisitor visitor) {
        visit(task, lastFilters.of(task), loads.get(nodeId), visitor);
    }

    private void visit(Task task, NodeFilters filters, @Nullable NodeLoad load, NodeVisitor visitor) {
        if (load != null && load.node() != null) {
            visitor.visit(load, filters, countOn(load, task));
        }
    }

    /** Returns the number of entries held for nodes, services and tasks, excluding the size-bounded caches. */
    int retainedEntries() {
        return loads.size()
                + ofService.size()
                + failures.size()
                + countedAhead.size()
                + waiting.size()
                + groupsToTry.size()
                + boundByNode.size()
                + boundToTry.size()
                + neverStarted.size();
    }

    /** Sets the final status of a task that was shut down before its assignment, because no agent will report one. */
    private void shutDownUnassigned(Transaction transaction, Instant now, String taskId) {
        Task task = transaction.state().tasks().get(taskId);
        if (task != null && isShutDownUnassigned(task)) {
            TaskStatus status = status(TaskState.SHUTDOWN, "shut down before it was assigned to a node", now);
            transaction.put(Kind.TASK, task.toBuilder().setStatus(status).build());
        }
    }

    private static TaskStatus status(TaskState state, String message, Instant now) {
        return TaskStatus.newBuilder()
                .setState(state)
                .setTimestamp(ProtoTimes.timestamp(now))
                .setMessage(message)
                .build();
    }

    private void confirm(Transaction transaction, Instant now, String taskId) {
        Task task = transaction.state().tasks().get(taskId);
        if (task == null || !isSchedulable(task)) {
            return;
        }
        NodeLoad load = loads.get(task.getNodeId());
        if (load == null || load.node() == null) {
            // The removal of the node also terminates its tasks.
            explain(transaction, now, task, TaskWait.NONE);
            return;
        }
        ClusterState state = transaction.state();
        TaskPlacement rules =
                TaskPlacement.of(state, nearGroups, new NetworkGroups(state), VolumePlacement.of(state, task));
        VolumeObstacle obstacle = obstacle(rules);
        if (obstacle != null) {
            explain(transaction, now, task, obstacle.asWait());
            return;
        }
        NodeFilter reason = lastFilters.of(task).rejection(load, countOn(load, task));
        if (reason != null) {
            explain(transaction, now, task, new TaskWait(WaitingReason.NO_SUITABLE_NODE, reason.explain(1)));
            return;
        }
        VolumeObstacle byBinds = select(rules).obstacle();
        if (byBinds != null) {
            explain(transaction, now, task, byBinds.asWait());
            return;
        }
        assign(transaction, rules.claim(transaction, load.nodeId()), load, status(TaskState.ASSIGNED, CONFIRMED, now));
    }

    private @Nullable VolumeObstacle obstacle(TaskPlacement rules) {
        VolumeObstacle obstacle = rules.obstacle();
        return obstacle != null ? obstacle : providerRejection(rules.task(), rules.network());
    }

    /** Returns why a task stays pending because of its bind mounts or its unpinned data, or null. */
    public @Nullable VolumeObstacle bindObstacle(ClusterState state, NetworkGroups groups, Task task) {
        TaskPlacement rules = TaskPlacement.of(state, nearGroups, groups, VolumePlacement.of(state, task));
        return obstacle(rules) == null ? select(rules).obstacle() : null;
    }

    /** Returns why this scheduler has left a task pending, without the commands that its status suggests. */
    String cause(ClusterState state, Task task) {
        TaskPlacement rules =
                TaskPlacement.of(state, nearGroups, new NetworkGroups(state), VolumePlacement.of(state, task));
        VolumeObstacle obstacle = obstacle(rules);
        obstacle = obstacle != null ? obstacle : select(rules).obstacle();
        if (obstacle != null) {
            return obstacle.cause();
        }
        NodeLoad owner = loads.get(rules.volumes().ownerId());
        NodeFilter filter = owner == null ? null : rejection(task, owner, false);
        return filter == null
                ? task.getStatus().getErr()
                : "node " + Nodes.name(state, rules.volumes().ownerId()) + " cannot run it (" + filter.explain(1) + ")";
    }

    private NodeSelection select(TaskPlacement rules) {
        return rules.select(() -> suitableNodes(rules.task()));
    }

    private List<String> suitableNodes(Task task) {
        List<String> suitable = new ArrayList<>();
        forEachNode(task, (load, filters, count) -> {
            if (filters.rejection(load, count) == null) {
                suitable.add(load.nodeId());
            }
        });
        return suitable;
    }

    /** Returns why a task stays pending because it shares a network namespace, or null. */
    public @Nullable VolumeObstacle networkObstacle(ClusterState state, NetworkGroups groups, Task task) {
        NetworkPlacement network = new NetworkPlacement(state, groups, task, VolumePlacement.of(state, task));
        VolumeObstacle obstacle = network.obstacle();
        if (obstacle == null) {
            obstacle = providerRejection(task, network);
        }
        if (obstacle != null || !task.getNodeId().isEmpty() || !network.nodeId().isEmpty()) {
            return obstacle;
        }
        List<String> suitable = suitableNodes(task);
        return suitable.isEmpty() || suitable.stream().anyMatch(nodeId -> network.exclusion(nodeId) == null)
                ? null
                : network.exclusion(suitable.getFirst());
    }

    /** Returns the obstacle of a companion whose provider's node fails a filter, or null. */
    private @Nullable VolumeObstacle providerRejection(Task task, NetworkPlacement network) {
        NodeLoad load = loads.get(network.nodeId());
        if (load == null) {
            return null;
        }
        NodeFilter reason = rejection(task, load, network.staysOnDrainedNode());
        return reason == null ? null : network.nodeRejected(reason.explain(1));
    }

    private @Nullable NodeFilter rejection(Task task, NodeLoad load, boolean despiteDrain) {
        Node node = load.node();
        boolean onlyDrained = despiteDrain && node != null && Nodes.blockingCondition(node) == null;
        return lastFilters.of(task).rejections(load, countOn(load, task)).stream()
                .filter(filter -> filter != NodeFilter.READY || !onlyDrained)
                .findFirst()
                .orElse(null);
    }

    private int countOn(NodeLoad load, Task task) {
        SlotCounts counts = ofService.get(task.getServiceId());
        return counts == null ? 0 : counts.get(load.slot());
    }

    /** Tries to place the tasks of a group; returns false if the transaction filled up first. */
    private boolean place(Transaction transaction, Instant now, Group group, PendingGroup waitingTasks) {
        Task sample = waitingTasks.tasks.values().iterator().next();
        NodeFilters filters = lastFilters.of(sample);
        // Register the counts even if they are empty, so that assignments update this same object.
        SlotCounts counts = ofService.computeIfAbsent(group.serviceId(), id -> new SlotCounts());
        boolean done;
        if (TaskPlacement.isNeeded(transaction.state(), nearGroups, sample)) {
            done = placeOneByOne(transaction, now, waitingTasks, counts);
        } else {
            NodeRejections rejected = rejections.get(filters);
            done = (rejected != null && !rejected.acceptsAny(counts))
                    ? explain(transaction, now, waitingTasks, rejected)
                    : place(transaction, now, waitingTasks, filters, counts);
        }
        if (counts.isEmpty()) {
            ofService.remove(group.serviceId());
        }
        return done;
    }

    private boolean place(
            Transaction transaction, Instant now, PendingGroup waitingTasks, NodeFilters filters, SlotCounts counts) {
        Task sample = waitingTasks.tasks.values().iterator().next();
        GroupPlacement placement = beginPlacement(filters, counts, sample, now);
        TaskStatus status = status(TaskState.ASSIGNED, ASSIGNED, now);
        boolean done = true;
        boolean full = false;
        for (Task task : waitingTasks.tasks.values()) {
            if (transaction.isFull()) {
                done = false;
                break;
            }
            NodeLoad load = placement.takeBestNode();
            if (load == null) {
                full = true;
                break;
            }
            assign(transaction, task, load, status);
            placement.offerAgain(load);
        }
        placement.finish();
        return full ? explain(transaction, now, waitingTasks, rejections(filters, counts)) : done;
    }

    private GroupPlacement beginPlacement(NodeFilters filters, SlotCounts counts, Task sample, Instant now) {
        NodePool pool = pools.getOrCreate(
                filters.requirement(),
                requirement -> new NodePool(requirement, loads, index),
                (long) POOLED_PER_NODE_MAX * loads.size());
        pool.catchUp();
        return new GroupPlacement(pool, loads, filters, counts, failures, sample, now);
    }

    private NodeRejections rejections(NodeFilters filters, SlotCounts counts) {
        NodeRejections rejected =
                rejections.getOrCreate(filters, unknown -> new NodeRejections(unknown, loads), REASONS_MAX);
        rejected.acceptsAny(counts);
        return rejected;
    }

    /** Places tasks that may each have their own volumes or provider, and may decide a volume's owner for the next. */
    private boolean placeOneByOne(Transaction transaction, Instant now, PendingGroup waitingTasks, SlotCounts counts) {
        waitingTasks.explained = null;
        // Tasks that have no choice of node go first, so that the others spread around them.
        List<VolumePlacement> ordered = new ArrayList<>();
        List<VolumePlacement> free = new ArrayList<>();
        for (Task task : waitingTasks.tasks.values()) {
            VolumePlacement initial = VolumePlacement.of(transaction.state(), task);
            (initial.ownerId().isEmpty() ? free : ordered).add(initial);
        }
        ordered.addAll(free);
        NetworkGroups groups = new NetworkGroups(transaction.state());
        for (VolumePlacement initial : ordered) {
            if (transaction.isFull()) {
                return false;
            }
            // An earlier task may have claimed one of its volumes.
            TaskPlacement rules =
                    TaskPlacement.of(transaction.state(), nearGroups, groups, initial.withState(transaction.state()));
            VolumeObstacle obstacle = obstacle(rules);
            NodeSelection selection = obstacle != null ? NodeSelection.none(obstacle) : select(rules);
            obstacle = selection.obstacle();
            TaskWait why;
            if (obstacle != null) {
                why = obstacle.asWait();
            } else if (!rules.network().nodeId().isEmpty()) {
                why = placeWithProvider(transaction, now, rules);
            } else {
                why = rules.volumes().ownerId().isEmpty()
                        ? placeOnAnyNode(transaction, now, rules, selection.allows(), counts)
                        : placeOnOwner(transaction, now, rules);
            }
            if (why != null) {
                explain(transaction, now, rules.task(), why);
            }
        }
        return true;
    }

    /** Returns why the task stays pending, or null if it was assigned. */
    private @Nullable TaskWait placeWithProvider(Transaction transaction, Instant now, TaskPlacement rules) {
        VolumeObstacle exclusion = rules.volumes().exclusion(rules.network().nodeId());
        NodeLoad load = loads.get(rules.network().nodeId());
        if (exclusion != null || load == null) {
            return exclusion == null ? TaskWait.NONE : exclusion.asWait();
        }
        assign(transaction, rules.claim(transaction, load.nodeId()), load, status(TaskState.ASSIGNED, ASSIGNED, now));
        return null;
    }

    /** Returns why the task stays pending, or null if it was assigned. */
    private @Nullable TaskWait placeOnOwner(Transaction transaction, Instant now, TaskPlacement rules) {
        NodeLoad load = Objects.requireNonNull(loads.get(rules.volumes().ownerId()));
        NodeFilter reason = rejection(rules.task(), load, rules.volumes().staysOnDrainedOwner());
        if (reason != null) {
            return rules.volumes().ownerRejected(reason.explain(1)).asWait();
        }
        assign(transaction, rules.claim(transaction, load.nodeId()), load, status(TaskState.ASSIGNED, ASSIGNED, now));
        return null;
    }

    /** Returns why the task stays pending, or null if it was assigned. */
    private @Nullable TaskWait placeOnAnyNode(
            Transaction transaction, Instant now, TaskPlacement rules, Predicate<String> selected, SlotCounts counts) {
        NodeFilters filters = lastFilters.of(rules.task());
        NodeRejections known = rejections.get(filters);
        if (known != null && !known.acceptsAny(counts)) {
            return noSuitableNode(known);
        }
        GroupPlacement placement = beginPlacement(filters, counts, rules.task(), now);
        TaskWait excluded = null;
        NodeLoad load = placement.takeBestNode();
        while (load != null) {
            VolumeObstacle exclusion = rules.exclusion(load.nodeId());
            if (exclusion == null && selected.test(load.nodeId())) {
                assign(
                        transaction,
                        rules.claim(transaction, load.nodeId()),
                        load,
                        status(TaskState.ASSIGNED, ASSIGNED, now));
                break;
            }
            // Pick the same reason at every attempt, regardless of node ranks, so that the status is not rewritten.
            TaskWait why = exclusion == null ? excluded : exclusion.asWait();
            excluded = excluded == null || (why != null && why.text().compareTo(excluded.text()) < 0) ? why : excluded;
            load = placement.takeBestNode();
        }
        placement.finish();
        if (load != null) {
            return null;
        }
        return excluded != null ? excluded : noSuitableNode(rejections(filters, counts));
    }

    private static TaskWait noSuitableNode(NodeRejections rejected) {
        String reasons = rejected.explanation();
        return new TaskWait(
                WaitingReason.NO_SUITABLE_NODE,
                reasons.isEmpty() ? "no suitable node" : "no suitable node (" + reasons + ")");
    }

    private void assign(Transaction transaction, Task task, NodeLoad load, TaskStatus status) {
        Task.Builder assigned = task.toBuilder().setNodeId(load.nodeId()).setStatus(status);
        List<GenericResource> claimed = load.claim(task.getSpec().getResources().getReservations());
        if (claimed != null) {
            assigned.clearAssignedGenericResources().addAllAssignedGenericResources(claimed);
        }
        Task written = transaction.put(Kind.TASK, assigned.build());
        count(task, written);
        countedAhead.add(written);
    }

    /** Writes the reason to the tasks that stay pending; returns false if the transaction filled up first. */
    private boolean explain(Transaction transaction, Instant now, PendingGroup waitingTasks, NodeRejections rejected) {
        TaskWait why = noSuitableNode(rejected);
        if (why.text().equals(waitingTasks.explained)) {
            return true;
        }
        for (Task task : waitingTasks.tasks.values()) {
            if (transaction.isFull()) {
                return false;
            }
            Task current = transaction.state().tasks().get(task.getId());
            // Tasks that were just assigned are still in the list.
            if (current != null && current.getNodeId().isEmpty()) {
                explain(transaction, now, current, why);
            }
        }
        waitingTasks.explained = why.text();
        return true;
    }

    private void explain(Transaction transaction, Instant now, Task task, TaskWait why) {
        if (!task.getStatus().getErr().equals(why.text())) {
            transaction.put(Kind.TASK, TaskWaits.with(task, why, now));
        }
    }
}
