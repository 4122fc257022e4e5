package io.skep.manager.dispatcher;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import io.grpc.Status;
import io.skep.control.data.ledger.ExpectedPaths;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.volume.UpdateOperations;
import io.skep.control.deployment.isolation.StackIsolation;
import io.skep.control.model.IdSource;
import io.skep.control.model.Shutdowns;
import io.skep.manager.rpc.ConnectionLiveness;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Store;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.WeightedPeer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the sessions of the nodes connected to this manager, which need not be the leader.
 *
 * <p>Sessions are indexed by node, so a commit touches only the sessions whose node or tasks changed. The leader
 * decides each node's state from the live and lost nodes that every manager's {@link SessionReporter} sends.
 *
 * <p>A node is lost when it has been unreachable for {@link #UNREACHABLE_TIMEOUT}. TCP keepalive probes
 * ({@link ConnectionLiveness}) detect a power loss, a network failure or a killed daemon within that time. A node that
 * returns earlier, on the same or a new connection, is unaffected. Heartbeats are then only needed to detect a hung
 * daemon on a live host, and since each costs an RPC they are sent at a third of the rate or less. On connections
 * without TCP monitoring, heartbeats work as in Docker.
 *
 * <p>If a single manager loses contact with all of several nodes, it may well be the isolated one. It then also waits
 * for the heartbeat timeouts before all tasks are rescheduled.
 *
 * <p>One timer serves all sessions. It fires when the earliest session needs checking, and is rescheduled by each
 * check.
 */
public final class Dispatcher implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Dispatcher.class);
    private static final Duration DEFAULT_PERIOD = Duration.ofSeconds(5);
    private static final int JITTER_MILLIS = 500;
    private static final int GRACE_PERIODS = 3;

    /** The minimum number of periods between heartbeats on a monitored connection. */
    private static final int LINKED_PERIODS = 3;

    /** The target heartbeat rate of all monitored nodes together. Larger clusters get a longer period. */
    private static final int LINKED_HEARTBEATS_PER_SECOND = 20;

    private static final int LINKED_PERIOD_SECONDS_MAX = 120;

    /**
     * How late a heartbeat may be on a monitored connection. TCP backoff can delay a heartbeat that was in flight
     * during an outage by the length of that outage again.
     */
    private static final Duration LATENESS_MAX = Duration.ofSeconds(10);

    /** How long a node may be unreachable. Covers a three-second outage plus one second until the next probe. */
    static final Duration UNREACHABLE_TIMEOUT = Duration.ofMillis(4200);

    /** How long a node may wait after a failed registration, in Docker and in Skep. */
    private static final Duration REGISTRATION_BACKOFF_MAX = Duration.ofSeconds(8);

    /** How long before the timeout an unresponsive node is probed more often than once a second. */
    private static final long SUSPICION_NANOS = 1_000_000_000L;

    private static final long SUSPICION_CHECK_NANOS = 200_000_000L;

    /** A timer this late means that the whole manager was stalled and could not hear any node. */
    private static final long STALL_NANOS = 1_000_000_000L;

    private static final Duration REGISTRATION_INTERVAL = Duration.ofSeconds(8);
    private static final int REGISTRATIONS_MAX = 3;

    /** Notified when a node's session expires. */
    @FunctionalInterface
    public interface LossListener {
        /** Reports a lost node. {@code exited} means that its host closed the connection, and so was still up. */
        void onLost(String nodeId, boolean exited);
    }

    private static final class Entry {
        final NodeSession session;
        final long registeredNanos;
        final int attempts;

        Entry(NodeSession session, long registeredNanos, int attempts) {
            this.session = session;
            this.registeredNanos = registeredNanos;
            this.attempts = attempts;
        }
    }

    private final Store store;
    private final Supplier<List<WeightedPeer>> managers;
    private final ManagerEnvironment ports;
    private final IdSource ids;
    private final Deadline.Ticker ticker;
    private final LossListener lost;
    private final ConcurrentHashMap<String, Entry> byNode = new ConcurrentHashMap<>();
    private final ProxyConfigs proxyConfigs = new ProxyConfigs();
    private final ProbePlans probePlans = new ProbePlans();
    private final WindowsNodes windowsNodes = new WindowsNodes();
    private final NodeClaims nodeClaims = new NodeClaims();
    private volatile boolean closed;

    // Guarded by this: the timer of the next check for expired sessions.
    private volatile @Nullable ScheduledFuture<?> sweep;
    private volatile long sweepNanos;
    private boolean stalledBefore;

    /**
     * Creates a dispatcher.
     *
     * @param managers supplies the manager list for nodes
     * @param lost called for each node whose session expires
     */
    public Dispatcher(ManagerEnvironment ports, Supplier<List<WeightedPeer>> managers, LossListener lost) {
        this.ports = ports;
        this.store = ports.store();
        this.managers = managers;
        this.ids = ports.ids();
        this.ticker = ports.ticker();
        this.lost = lost;
        this.sweepNanos = ticker.nanoTime();
    }

    /** Returns the ids of the nodes that hold a session here. */
    public List<String> liveNodes() {
        return new ArrayList<>(byNode.keySet());
    }

    /**
     * Rejects a node that registers too often.
     *
     * @param sessionId the session that the node wants to resume
     */
    void checkRateLimit(String nodeId, String sessionId) {
        requireOpen();
        Entry known = byNode.get(nodeId);
        if (known == null || known.session.id().equals(sessionId)) {
            return;
        }
        if (attempts(known) > REGISTRATIONS_MAX) {
            throw Status.UNAVAILABLE
                    .withDescription("node " + nodeId + " exceeded rate limit count of registrations")
                    .asRuntimeException();
        }
    }

    private int attempts(Entry known) {
        boolean soon = ticker.nanoTime() - known.registeredNanos <= REGISTRATION_INTERVAL.toNanos();
        return soon ? known.attempts + 1 : 1;
    }

    /**
     * Returns the session that a registered node resumes, if it is still valid, or a new one.
     *
     * @param link the liveness of the node's connection, or null if it is not monitored
     */
    NodeSession open(String nodeId, String sessionId, @Nullable ConnectionLiveness link) {
        requireOpen();
        NodeSession[] ended = new NodeSession[1];
        Entry entry = byNode.compute(nodeId, (id, known) -> {
            if (known != null && known.session.id().equals(sessionId)) {
                return known;
            }
            NodeSession made = new NodeSession(
                    nodeId, ids.nextId(), managers, proxyConfigs, probePlans, windowsNodes, nodeClaims, ports);
            made.setDeadline(deadline(made, period(made)));
            if (known != null) {
                ended[0] = known.session;
            }
            return new Entry(made, ticker.nanoTime(), known == null ? 0 : attempts(known));
        });
        if (ended[0] != null) {
            ended[0].close(invalidSession());
        }
        entry.session.setLiveness(link);
        extendDeadline(entry.session, period(entry.session));
        if (link != null) {
            sweepBefore(ticker.nanoTime() + scaledTimeoutNanos(UNREACHABLE_TIMEOUT) - SUSPICION_NANOS);
        }
        return entry.session;
    }

    /** Returns the session that a node holds here, if any. */
    @Nullable
    NodeSession session(String nodeId) {
        Entry known = byNode.get(nodeId);
        return known == null ? null : known.session;
    }

    /** Returns the session with this ID, or throws the gRPC status that agents expect. */
    NodeSession require(String nodeId, String sessionId) {
        requireOpen();
        Entry known = byNode.get(nodeId);
        if (known == null) {
            throw Status.NOT_FOUND.withDescription("node not registered").asRuntimeException();
        }
        if (!known.session.id().equals(sessionId)) {
            throw invalidSession().asRuntimeException();
        }
        return known.session;
    }

    /** Extends a session and returns the period until the next heartbeat. */
    Duration heartbeat(NodeSession session) {
        session.confirm();
        Duration period = period(session).plusMillis((long) ids.nextInt(2 * JITTER_MILLIS + 1) - JITTER_MILLIS);
        if (period.isNegative() || period.isZero()) {
            period = heartbeatPeriod();
        }
        extendDeadline(session, period);
        return period;
    }

    /** Closes all sessions, so that their nodes reconnect to this or another manager. */
    public void closeAllSessions() {
        for (Entry entry : List.copyOf(byNode.values())) {
            drop(entry.session, mustDisconnect());
        }
    }

    /** Closes a session so that its node registers again, for example after its status updates were lost. */
    public void drop(NodeSession session, Status status) {
        if (byNode.computeIfPresent(session.nodeId(), (id, known) -> known.session == session ? null : known) == null) {
            session.close(status);
        }
    }

    /** Closes the session of a departing node, if this manager holds it. */
    public void closeSessionOf(String nodeId) {
        Entry known = byNode.get(nodeId);
        if (known != null) {
            drop(known.session, mustDisconnect());
        }
    }

    private void extendDeadline(NodeSession session, Duration period) {
        long deadline = deadline(session, period);
        session.setDeadline(deadline);
        sweepBefore(deadline);
    }

    /**
     * Applies a longer heartbeat period immediately, since whoever raised it expects an outage. A shorter period
     * applies to each node from its next heartbeat, whose time it has already been given.
     */
    private void applyLongerHeartbeatPeriod(Event<Cluster> cluster) {
        if (cluster.before() == null
                || cluster.after() == null
                || cluster.before()
                        .getSpec()
                        .getDispatcher()
                        .equals(cluster.after().getSpec().getDispatcher())) {
            return;
        }
        for (Entry entry : byNode.values()) {
            long deadline = deadline(entry.session, period(entry.session));
            if (deadline - entry.session.deadlineNanos() > 0) {
                entry.session.setDeadline(deadline);
            }
        }
    }

    private void sweepBefore(long deadline) {
        if (sweep == null || sweepNanos - deadline > 0) {
            sweepAt(deadline);
        }
    }

    /** Returns the heartbeat period of a session. */
    private Duration period(NodeSession session) {
        if (session.liveness() == null) {
            return heartbeatPeriod();
        }
        Duration usual = heartbeatPeriod().multipliedBy(LINKED_PERIODS);
        Duration shared = Duration.ofSeconds(
                Math.min(byNode.mappingCount() / LINKED_HEARTBEATS_PER_SECOND, LINKED_PERIOD_SECONDS_MAX));
        return usual.compareTo(shared) < 0 ? shared : usual;
    }

    /** Returns the heartbeat period from the cluster spec, or the default. */
    public Duration heartbeatPeriod() {
        Cluster cluster = store.state().cluster();
        if (cluster == null || !cluster.getSpec().getDispatcher().hasHeartbeatPeriod()) {
            return DEFAULT_PERIOD;
        }
        var set = cluster.getSpec().getDispatcher().getHeartbeatPeriod();
        Duration period = Duration.ofSeconds(set.getSeconds(), set.getNanos());
        return period.isPositive() ? period : DEFAULT_PERIOD;
    }

    private long deadline(NodeSession session, Duration period) {
        return ticker.nanoTime()
                + (session.liveness() == null
                        ? GRACE_PERIODS * period.toNanos()
                        : period.toNanos() + scaledTimeoutNanos(LATENESS_MAX));
    }

    /** Returns how long a host may be unreachable before its node is lost. */
    public Duration unreachableTimeout() {
        return Duration.ofNanos(scaledTimeoutNanos(UNREACHABLE_TIMEOUT));
    }

    /** Scales a timeout up if the cluster's heartbeat period is longer than the default. */
    private long scaledTimeoutNanos(Duration byDefault) {
        double longer = (double) heartbeatPeriod().toNanos() / DEFAULT_PERIOD.toNanos();
        return (long) (byDefault.toNanos() * Math.max(1, longer));
    }

    private synchronized void sweepAt(long deadline) {
        if (sweep != null) {
            if (sweepNanos - deadline <= 0) {
                return;
            }
            sweep.cancel(false);
        }
        try {
            sweep = ports.executor().schedule(this::sweep, deadline - ticker.nanoTime(), TimeUnit.NANOSECONDS);
            sweepNanos = deadline;
        } catch (RejectedExecutionException e) {
            LOG.debug("dispatcher: stopping, session check not scheduled");
        }
    }

    /** Closes the sessions of lost nodes and schedules the next check. */
    private void sweep() {
        long now = ticker.nanoTime();
        boolean stalled;
        synchronized (this) {
            sweep = null;
            // Not twice in a row: a manager that is always late must still detect failures.
            stalled = !stalledBefore && now - sweepNanos > STALL_NANOS;
            stalledBefore = stalled;
        }
        boolean cutOff = isIsolated();
        long next = now;
        boolean more = false;
        for (Map.Entry<String, Entry> each : byNode.entrySet()) {
            NodeSession session = each.getValue().session;
            long due = stalled ? now + STALL_NANOS : nextCheckNanos(session, now, cutOff);
            if (due - now > 0) {
                next = more && due - next > 0 ? next : due;
                more = true;
            } else if (byNode.remove(each.getKey(), each.getValue())) {
                boolean silent = session.deadlineNanos() - now > 0;
                LOG.info(
                        "dispatcher: session expired node.id={}: {}",
                        session.nodeId(),
                        silent ? "node is unreachable" : "heartbeat timeout");
                ConnectionLiveness link = session.liveness();
                lost.onLost(session.nodeId(), link != null && link.hasExited());
                session.close(mustDisconnect());
            }
        }
        if (more) {
            sweepAt(next);
        }
    }

    /** Samples all connections; returns whether all are unresponsive, which suggests that this manager is isolated. */
    private boolean isIsolated() {
        long suspicious = scaledTimeoutNanos(UNREACHABLE_TIMEOUT) - SUSPICION_NANOS;
        int links = 0;
        boolean heard = false;
        for (Entry entry : byNode.values()) {
            ConnectionLiveness link = entry.session.liveness();
            if (link != null) {
                links++;
                entry.session.sampleLiveness();
                heard |= entry.session.idleNanos() < suspicious || !link.isOpen();
            }
        }
        // With several managers, an isolated one neither reaches the leader nor leads.
        return !heard && links > 1 && ports.consensus().members().size() == 1;
    }

    /** Returns when a session must be checked next; no later than now if its node is lost. */
    private long nextCheckNanos(NodeSession session, long now, boolean cutOff) {
        long deadline = session.deadlineNanos();
        if (session.liveness() == null) {
            return deadline;
        }
        long left = scaledTimeoutNanos(UNREACHABLE_TIMEOUT) - session.idleNanos();
        if (session.isAbandoned()) {
            left += REGISTRATION_BACKOFF_MAX.toNanos();
        }
        if (left <= 0 && !cutOff) {
            return now;
        }
        long look = now + Math.max(left - SUSPICION_NANOS, SUSPICION_CHECK_NANOS);
        return look - deadline < 0 ? look : deadline;
    }

    /** Called by the consensus for each commit. */
    public void committed(Commit commit) {
        boolean windowsChanged = windowsNodes.committed(commit);
        boolean claimsChanged = nodeClaims.committed(commit);
        if (byNode.isEmpty()) {
            return;
        }
        if (commit.reset()) {
            byNode.values().forEach(entry -> entry.session.markAllChanged(commit));
            return;
        }
        // Collected first, so that a node receives all changes of a commit in one message.
        Map<NodeSession, Set<String>> touched = new LinkedHashMap<>();
        boolean names = false;
        for (Event<?> event : commit.events()) {
            names = names || LanDnsNames.isAffectedBy(commit.after(), event);
            Event<Task> task = event.as(Kind.TASK);
            if (task != null) {
                gather(task.before(), task.id(), touched);
                gather(task.after(), task.id(), touched);
                continue;
            }
            Event<Node> node = event.as(Kind.NODE);
            if (node != null) {
                touchNode(node);
                if (renamesManager(node.before(), node.after())) {
                    managersChanged();
                }
                continue;
            }
            Event<StackUpdate> update = event.as(Kind.STACK_UPDATE);
            if (update != null) {
                UpdateOperations.affectedNodes(update)
                        .map(byNode::get)
                        .filter(Objects::nonNull)
                        .forEach(entry -> entry.session.markChanged());
                continue;
            }
            Event<VolumeRecord> volume = event.as(Kind.VOLUME);
            if (volume != null) {
                touchOperators(commit, volume);
                continue;
            }
            Event<Cluster> cluster = event.as(Kind.CLUSTER);
            if (cluster != null) {
                applyLongerHeartbeatPeriod(cluster);
                if (affectsSessionMessage(cluster.before(), cluster.after())
                        || Shutdowns.isPoweringOff(commit.before()) != Shutdowns.isPoweringOff(commit.after())) {
                    managersChanged();
                }
            }
        }
        StackIsolation.affectedBy(commit).forEach(task -> gather(task, task.getId(), touched));
        ExpectedPaths.affectedBy(commit).forEach(task -> gather(task, task.getId(), touched));
        touched.forEach(NodeSession::markTasksChanged);
        if (windowsChanged || claimsChanged || ProxyConfigs.isAffectedBy(commit) || probePlans.isAffectedBy(commit)) {
            byNode.values().forEach(entry -> entry.session.markChanged());
        } else if (names) {
            byNode.values().forEach(entry -> entry.session.markNamesChanged());
        }
    }

    /** Notifies the nodes whose operations on a volume have changed. */
    private void touchOperators(Commit commit, Event<VolumeRecord> volume) {
        List<VolumeOperation> before = operations(commit.before(), volume.id());
        List<VolumeOperation> after = operations(commit.after(), volume.id());
        if (!before.equals(after)) {
            Stream.concat(before.stream(), after.stream())
                    .map(operation -> byNode.get(operation.getNodeId()))
                    .filter(Objects::nonNull)
                    .forEach(entry -> entry.session.markChanged());
        }
    }

    private static List<VolumeOperation> operations(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        return volume == null ? List.of() : VolumeOperations.of(state, volume);
    }

    private void gather(@Nullable Task task, String taskId, Map<NodeSession, Set<String>> touched) {
        Entry entry = task == null || task.getNodeId().isEmpty() ? null : byNode.get(task.getNodeId());
        if (entry != null) {
            touched.computeIfAbsent(entry.session, session -> new LinkedHashSet<>(2))
                    .add(taskId);
        }
    }

    private static boolean renamesManager(@Nullable Node before, @Nullable Node after) {
        return before != null
                && after != null
                && after.getRole() == NodeRole.MANAGER
                && !before.getDescription()
                        .getHostname()
                        .equals(after.getDescription().getHostname());
    }

    /**
     * Closes a session whose node has since registered with another manager from a different address. If the session is
     * still in use, two hosts share the identity, and this one is rejected when it registers again.
     */
    private void dropIfSuperseded(NodeSession session) {
        Node node = store.state().nodes().get(session.nodeId());
        if (node != null && session.isConnected() && !node.getStatus().getAddr().equals(session.address())) {
            drop(session, mustDisconnect());
        }
    }

    private void touchNode(Event<Node> node) {
        Entry entry = byNode.get(node.id());
        if (entry == null) {
            return;
        }
        if (node.after() != null) {
            entry.session.markChanged();
            if (node.before() != null
                    && !node.before()
                            .getStatus()
                            .getAddr()
                            .equals(node.after().getStatus().getAddr())) {
                // Later, because a session that is being resumed here takes its new address after this commit.
                var _ = ports.executor().schedule(() -> dropIfSuperseded(entry.session), 1, TimeUnit.SECONDS);
            }
        } else if (byNode.remove(node.id(), entry)) {
            ports.executor()
                    .execute(() -> entry.session.close(Status.PERMISSION_DENIED.withDescription(
                            "Permission denied: node " + node.id() + " was removed from swarm")));
        }
    }

    private static boolean affectsSessionMessage(@Nullable Cluster before, @Nullable Cluster after) {
        return before == null
                || after == null
                || !before.getNetworkBootstrapKeysList().equals(after.getNetworkBootstrapKeysList())
                || !before.getAccess().equals(after.getAccess())
                || !before.getRegistry().equals(after.getRegistry())
                || !root(before).equals(root(after));
    }

    private static ByteString root(Cluster cluster) {
        return cluster.getRootCa().getCaCert();
    }

    /** Sends the manager list to every node. */
    public void managersChanged() {
        byNode.values().forEach(entry -> entry.session.markChanged());
    }

    private void requireOpen() {
        if (closed) {
            throw Status.ABORTED.withDescription("dispatcher is stopped").asRuntimeException();
        }
    }

    private static Status invalidSession() {
        return Status.INVALID_ARGUMENT.withDescription("session invalid");
    }

    private static Status mustDisconnect() {
        return Status.ABORTED.withDescription("node must disconnect");
    }

    /** Closes all sessions, after sending each node the current manager addresses. */
    @Override
    public void close() {
        closed = true;
        synchronized (this) {
            if (sweep != null) {
                sweep.cancel(false);
            }
        }
        for (Entry entry : byNode.values()) {
            entry.session.sendMessage();
            entry.session.close(mustDisconnect());
        }
        byNode.clear();
    }
}
