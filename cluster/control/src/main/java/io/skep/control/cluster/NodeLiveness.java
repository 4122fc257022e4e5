package io.skep.control.cluster;

import io.skep.common.SupportedReleases;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Loop;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.OlderNodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.Shutdowns;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReportSessions;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tracks, on the leader, which nodes have a live session with a manager.
 *
 * <p>Managers report their sessions every few seconds. Only a lost or recovered node changes the cluster state. A node
 * is marked down when the last manager with a session reports it lost, which takes seconds (for a manager's own node,
 * the leader reports it), or when no manager has reported it for {@link #GRACE_PERIODS} heartbeat periods. A node whose
 * manager died has that long to reconnect to another. A Docker Engine gets {@link #GRACE_PERIODS_DOCKER}, because it
 * may notice the failure only through a heartbeat timeout. A new leader has no reports yet and allows
 * {@link #FIRST_GRACE_PERIODS}.
 *
 * <p>Before that, after {@link #UNKNOWN_AFTER_PERIODS} periods without a report, the node's state becomes unknown: it
 * keeps its tasks but gets no new ones.
 *
 * <p>A slow host needs longer to restart its daemon than a manager waits. If the host is still up, the node is unknown
 * for a time that grows with the duration of its last start and with its tasks, and only then down.
 *
 * <p>After a node switches managers, both may list it for a while. It is lost only when all of them have lost it.
 *
 * <p>A stalled leader (a paused VM, a long GC pause) has received no reports. It restarts the grace periods when it
 * detects that it has not run for {@link #STALLED_PERIODS} periods.
 *
 * <p>After a restore from a backup, workers have until the cluster's {@code reconnect_until} to find the new manager. A
 * node that is expected back from a shutdown of the cluster stays unknown.
 *
 * <p>The tasks of a node that has been down for {@link #ORPHANED_AFTER} are orphaned. That timer restarts with each new
 * leader, and does not count a stall or a jump of the leader's clock.
 */
public final class NodeLiveness implements Loop {
    static final int GRACE_PERIODS = 3;
    static final int GRACE_PERIODS_DOCKER = 5;
    static final int FIRST_GRACE_PERIODS = 6;
    static final int UNKNOWN_AFTER_PERIODS = 2;
    static final int STALLED_PERIODS = 2;
    public static final Duration HEARTBEAT_PERIOD_DEFAULT = Duration.ofSeconds(5);
    static final Duration ORPHANED_AFTER = Duration.ofHours(24);
    /**
     * The time that a node which does not list its unconfirmed tasks has to report those that exited while it was off.
     */
    static final Duration REPORTED_AFTER = Duration.ofSeconds(5);

    /** A daemon that starts within this time is back from a restart before its node is reported lost. */
    private static final Duration FAST_START = Duration.ofMillis(1500);

    /** The last start may have been without containers, whose recovery competes with the rest of a start. */
    private static final Duration START_PER_TASK = Duration.ofMillis(10);

    /** A restart includes the stop, the recovery of the containers and the new session, beside the running tasks. */
    private static final int STARTS_PER_RESTART = 10;

    private static final Duration RESTART_GRACE_MAX = Duration.ofSeconds(45);
    private static final String DOWN_MESSAGE = "heartbeat failure";
    private static final String UNKNOWN_MESSAGE = "no manager has a session with the node";

    /** The placeholder manager ID for a session that has not been reported to this leader yet. */
    private static final String UNKNOWN_MANAGER = "";

    /** The placeholder manager ID for a worker that has not reconnected since the cluster was restored. */
    private static final String RESTORE = "(restore)";

    /** The placeholder manager ID for a node whose daemon may be restarting. */
    private static final String RESTART = "(restart)";

    /**
     * One manager's report that a node is alive.
     *
     * @param doubtedAt the time after which the node gets no new tasks
     * @param expiresAt the time at which the report expires
     */
    private record Lease(Instant doubtedAt, Instant expiresAt) {
        Lease orLater(Lease other) {
            return new Lease(later(doubtedAt, other.doubtedAt), later(expiresAt, other.expiresAt));
        }
    }

    /** The latest leases of the nodes that are not down, by node ID and manager ID. */
    private final Map<String, Map<String, Lease>> leases = new HashMap<>();

    /** Nodes that are down, with the start of their orphan timer; the earliest comes first. */
    private final Map<String, Instant> downSince = new LinkedHashMap<>();

    /** The time of each node's last registration with this leader, or else of its first report. Excludes down nodes. */
    private final Map<String, Instant> connectedAt = new HashMap<>();

    private final List<String> justDown = new ArrayList<>();
    private Duration heartbeatPeriod = HEARTBEAT_PERIOD_DEFAULT;
    private Instant lastAct;

    /** A lower bound of all deadlines, recomputed only when it is reached. */
    private Instant nextCheck = Instant.MAX;

    public NodeLiveness(ClusterState state, Instant now) {
        lastAct = now;
        Cluster cluster = state.cluster();
        if (cluster != null) {
            setPeriod(cluster);
        }
        Instant reconnectUntil = cluster == null ? Instant.EPOCH : ProtoTimes.instant(cluster.getReconnectUntil());
        for (Node node : state.nodes().values()) {
            if (Nodes.isDown(node)) {
                downSince.put(node.getId(), now);
            } else if (hasRegistered(node)) {
                recordLease(node.getId(), UNKNOWN_MANAGER, newLease(now, FIRST_GRACE_PERIODS));
                if (node.getStatus().getState() == NodeStatus.State.UNKNOWN && now.isBefore(reconnectUntil)) {
                    recordLease(node.getId(), RESTORE, new Lease(now, reconnectUntil));
                }
            }
        }
    }

    /** Records a new session. */
    public void registered(Node node, String managerId, Instant now) {
        recordLease(node.getId(), managerId, newLease(now, gracePeriods(node)));
        connectedAt.put(node.getId(), now);
    }

    /**
     * Returns whether the stored status of an assigned task is known to be current. After a power cut, all tasks are
     * stored as running until their nodes reconnect and inspect their containers.
     */
    public boolean isStatusCurrent(ClusterState state, Task task, Instant now) {
        Node node = state.nodes().get(task.getNodeId());
        Instant connected = connectedAt.get(task.getNodeId());
        if (node == null || connected == null || !Nodes.isReady(node)) {
            return false;
        }
        return NodeCapabilities.isSkep(node)
                ? !node.getDescription().getRecoveringTasks()
                        && !node.getDescription().getUnconfirmedTasksList().contains(task.getId())
                : !now.isBefore(connected.plus(REPORTED_AFTER));
    }

    /** Returns whether this leader has heard of a session of a node, and has not given it up. */
    public boolean isConnected(String nodeId) {
        return connectedAt.containsKey(nodeId);
    }

    /** Applies a manager's session report, and updates the status of lost and recovered nodes. */
    public CommandResult report(Transaction transaction, Instant now, ReportSessions report) {
        String manager = report.getManagerId();
        for (String id : report.getNodeIdsList()) {
            Node node = transaction.state().nodes().get(id);
            if (node == null || !hasRegistered(node)) {
                continue;
            }
            recordLease(id, manager, newLease(now, gracePeriods(node)));
            connectedAt.putIfAbsent(id, now);
            if (!Nodes.isReady(node)) {
                setState(transaction, node, NodeStatus.State.READY, Nodes.withoutExecutor(node));
            }
        }
        report.getMissingFromGossipMap().forEach((id, missing) -> {
            Node node = transaction.state().nodes().get(id);
            if (node != null && node.getStatus().getMissingFromGossip() != missing) {
                transaction.put(
                        Kind.NODE,
                        node.toBuilder()
                                .setStatus(node.getStatus().toBuilder().setMissingFromGossip(missing))
                                .build());
            }
        });
        report.getUnannouncedMap().forEach((id, tasks) -> {
            Node node = transaction.state().nodes().get(id);
            if (node != null && !node.getStatus().getUnannounced().equals(tasks)) {
                transaction.put(
                        Kind.NODE,
                        node.toBuilder()
                                .setStatus(node.getStatus().toBuilder().setUnannounced(tasks))
                                .build());
            }
        });
        for (String id : report.getLostNodeIdsList()) {
            Map<String, Lease> known = leases.get(id);
            if (known == null) {
                continue;
            }
            known.remove(manager);
            known.remove(UNKNOWN_MANAGER);
            if (known.isEmpty()) {
                Duration grace = report.getExitedNodeIdsList().contains(id)
                        ? restartGrace(transaction.state(), id)
                        : Duration.ZERO;
                if (grace.isPositive()) {
                    recordLease(id, RESTART, new Lease(now, now.plus(grace)));
                } else {
                    markDown(transaction, id, now);
                }
            }
        }
        return CommandResults.empty();
    }

    private static Duration restartGrace(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);
        if (node == null || node.getDescription().getStartMillis() == 0) {
            return Duration.ZERO;
        }
        long tasks =
                state.tasksOfNode(nodeId).stream().filter(TaskStates::isServing).count();
        Duration start = START_PER_TASK
                .multipliedBy(tasks)
                .plusMillis(node.getDescription().getStartMillis());
        Duration grace = start.minus(FAST_START).multipliedBy(STARTS_PER_RESTART);
        return grace.compareTo(RESTART_GRACE_MAX) < 0 ? grace : RESTART_GRACE_MAX;
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Cluster> cluster = event.as(Kind.CLUSTER);
        if (cluster != null && cluster.after() != null) {
            Duration before = heartbeatPeriod;
            setPeriod(cluster.object());
            // A longer period applies at once, because an upgrade raises it just before it stops the first daemon.
            if (heartbeatPeriod.compareTo(before) > 0) {
                restartGracePeriods(lastAct);
            }
        }
        Event<Node> node = event.as(Kind.NODE);
        if (node == null) {
            return;
        }
        Node after = node.after();
        if (after == null) {
            leases.remove(node.id());
            connectedAt.remove(node.id());
        }
        if (after != null && Nodes.isDown(after)) {
            if (!downSince.containsKey(node.id())) {
                justDown.add(node.id());
            }
        } else {
            downSince.remove(node.id());
            justDown.remove(node.id());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (!leases.isEmpty() && now.isAfter(lastAct.plus(heartbeatPeriod.multipliedBy(STALLED_PERIODS)))) {
            Duration skipped = Duration.between(lastAct, now);
            downSince.replaceAll((_, since) -> since.plus(skipped));
            restartGracePeriods(now);
        }
        justDown.forEach(id -> downSince.putIfAbsent(id, now));
        justDown.clear();
        lastAct = now;
        if (!now.isBefore(nextCheck)) {
            expire(transaction, now);
        }
        while (!downSince.isEmpty()) {
            Map.Entry<String, Instant> longest = downSince.entrySet().iterator().next();
            if (now.isBefore(longest.getValue().plus(ORPHANED_AFTER))) {
                return;
            }
            String id = longest.getKey();
            // The timer restarts, as it would with a new leader.
            downSince.remove(id);
            downSince.put(id, now);
            orphanTasks(transaction, id, now);
        }
    }

    /**
     * Wakes at least once per heartbeat period while there are sessions, so that a late turn indicates a stalled
     * leader.
     */
    @Override
    public @Nullable Instant nextWake() {
        Instant wake = Instant.MAX;
        if (!leases.isEmpty()) {
            wake = earlier(nextCheck, lastAct.plus(heartbeatPeriod));
        }
        if (!downSince.isEmpty()) {
            wake = earlier(wake, downSince.values().iterator().next().plus(ORPHANED_AFTER));
        }
        return wake.equals(Instant.MAX) ? null : wake;
    }

    private void expire(Transaction transaction, Instant now) {
        nextCheck = Instant.MAX;
        for (String id : List.copyOf(leases.keySet())) {
            Map<String, Lease> known = leases.getOrDefault(id, Map.of());
            known.values().removeIf(lease -> !now.isBefore(lease.expiresAt()));
            if (known.isEmpty()) {
                markDown(transaction, id, now);
                continue;
            }
            Instant doubted = Instant.MIN;
            for (Lease lease : known.values()) {
                doubted = later(doubted, lease.doubtedAt());
                nextCheck = earlier(nextCheck, lease.expiresAt());
            }
            if (now.isBefore(doubted)) {
                nextCheck = earlier(nextCheck, doubted);
            } else {
                markUnknown(transaction, id);
            }
        }
    }

    private static int gracePeriods(Node node) {
        return NodeCapabilities.isSkep(node) ? GRACE_PERIODS : GRACE_PERIODS_DOCKER;
    }

    private static void markUnknown(Transaction transaction, String id) {
        Node node = transaction.state().nodes().get(id);
        if (node != null && Nodes.isReady(node)) {
            setState(transaction, node, NodeStatus.State.UNKNOWN, UNKNOWN_MESSAGE);
        }
    }

    private void markDown(Transaction transaction, String id, Instant now) {
        leases.remove(id);
        connectedAt.remove(id);
        if (Shutdowns.awaits(transaction.state(), id)) {
            recordLease(id, RESTART, newLease(now, GRACE_PERIODS));
            markUnknown(transaction, id);
            return;
        }
        Node node = transaction.state().nodes().get(id);
        if (node != null && !Nodes.isDown(node)) {
            // Its sessions are refused, so it has no other way to say why.
            setState(
                    transaction,
                    node,
                    NodeStatus.State.DOWN,
                    OlderNodes.isOlder(node) ? SupportedReleases.refusal("it") : DOWN_MESSAGE);
        }
    }

    private static void orphanTasks(Transaction transaction, String nodeId, Instant now) {
        for (Task task : transaction.state().tasksOfNode(nodeId)) {
            int state = task.getStatus().getStateValue();
            if (state >= TaskState.ASSIGNED_VALUE && state <= TaskState.RUNNING_VALUE) {
                transaction.put(Kind.TASK, orphaned(task, now, "the task's node was down for too long"));
            }
        }
    }

    public static Task orphaned(Task task, Instant now, String message) {
        return task.toBuilder()
                .setStatus(TaskStatus.newBuilder()
                        .setState(TaskState.ORPHANED)
                        .setTimestamp(ProtoTimes.timestamp(now))
                        .setMessage(message))
                .build();
    }

    private static void setState(Transaction transaction, Node node, NodeStatus.State state, String message) {
        transaction.put(
                Kind.NODE,
                node.toBuilder()
                        .setStatus(node.getStatus().toBuilder().setState(state).setMessage(message))
                        .build());
    }

    private Lease newLease(Instant now, int periods) {
        return new Lease(
                now.plus(heartbeatPeriod.multipliedBy(UNKNOWN_AFTER_PERIODS)),
                now.plus(heartbeatPeriod.multipliedBy(periods)));
    }

    private void recordLease(String nodeId, String managerId, Lease lease) {
        Map<String, Lease> known = leases.computeIfAbsent(nodeId, id -> new HashMap<>());
        known.remove(RESTORE);
        known.remove(RESTART);
        known.put(managerId, lease);
        nextCheck = earlier(nextCheck, lease.doubtedAt());
    }

    private static Instant later(Instant one, Instant other) {
        return one.isAfter(other) ? one : other;
    }

    private static Instant earlier(Instant one, Instant other) {
        return one.isBefore(other) ? one : other;
    }

    private void restartGracePeriods(Instant from) {
        Lease granted = newLease(from, GRACE_PERIODS);
        for (Map<String, Lease> known : leases.values()) {
            known.replaceAll((manager, lease) -> lease.orLater(granted));
        }
    }

    private void setPeriod(Cluster cluster) {
        Duration period = ProtoTimes.duration(cluster.getSpec().getDispatcher().getHeartbeatPeriod());
        // A shorter period applies only between nodes and their managers: nodes detect a failed manager no faster with
        // it.
        heartbeatPeriod = period.compareTo(HEARTBEAT_PERIOD_DEFAULT) > 0 ? period : HEARTBEAT_PERIOD_DEFAULT;
    }

    private static boolean hasRegistered(Node node) {
        return node.hasDescription();
    }
}
