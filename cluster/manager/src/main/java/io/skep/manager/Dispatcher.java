package io.skep.manager;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import io.grpc.Status;
import io.skep.control.IdSource;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Store;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Task;
import io.skep.wire.WeightedPeer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The sessions that nodes hold with this manager, which need not lead.
 *
 * <p>Sessions are found by node, so a commit costs only the sessions whose node or tasks it changed. What becomes of a
 * node is the leader's affair: it hears from the {@link SessionReports} of all managers who is alive and who was lost.
 *
 * <p>A node is lost when nothing is heard of it for {@link #SILENCE_MAX}. The kernel's probes of its {@link Link} tell
 * that, so a machine without power, a cut cable and a daemon that was killed are noticed within that time, and a node
 * that is back before, on the same connection or a new one, was never away. Heartbeats only find the daemon that hangs
 * while its kernel answers; they come at a third of the rate then or less, as each costs a call. Where there is no
 * link, heartbeats are all there is, and come and end a session as with Docker.
 *
 * <p>A lone manager that hears none of several nodes any more is itself cut off, as likely as not: it waits for the
 * heartbeats too before it moves all there is.
 *
 * <p>One timer serves all sessions. It is due when the first of them has to be looked at, and each look moves that on.
 */
final class Dispatcher implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Dispatcher.class);
    private static final Duration DEFAULT_PERIOD = Duration.ofSeconds(5);
    private static final int JITTER_MILLIS = 500;
    private static final int GRACE_PERIODS = 3;

    /** For a node with a link: how many periods pass from one heartbeat to the next, at least. */
    private static final int LINKED_PERIODS = 3;

    /** How many heartbeats nodes with links are to send in a second, all together: they come more rarely from many. */
    private static final int LINKED_HEARTBEATS_PER_SECOND = 20;

    private static final int LINKED_PERIOD_SECONDS_MAX = 120;

    /**
     * For a node with a link: how late a heartbeat may be. After an interruption it may come as late again as that was
     * long, when it was on its way.
     */
    private static final Duration LATENESS_MAX = Duration.ofSeconds(10);

    /**
     * How long nothing may be heard of a node. An interruption of three seconds is within that, with a second until the
     * next probe.
     */
    static final Duration SILENCE_MAX = Duration.ofMillis(4200);

    /** How long before that a silent node is probed again and again, not only once a second. */
    private static final long SUSPICION_NANOS = 1_000_000_000L;

    private static final long SUSPICION_LOOK_NANOS = 200_000_000L;

    /** A timer that is that late stood still with the whole manager, which heard nobody meanwhile. */
    private static final long STALL_NANOS = 1_000_000_000L;

    private static final Duration REGISTRATION_INTERVAL = Duration.ofSeconds(8);
    private static final int REGISTRATIONS_MAX = 3;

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
    private final ManagerPorts ports;
    private final IdSource ids;
    private final Deadline.Ticker ticker;
    private final Consumer<String> lost;
    private final ConcurrentHashMap<String, Entry> byNode = new ConcurrentHashMap<>();
    private volatile boolean closed;

    // Under the lock of this object: when sessions are looked through for those that ended.
    private volatile @Nullable ScheduledFuture<?> sweep;
    private volatile long sweepNanos;
    private boolean stalledBefore;

    /**
     * Makes a dispatcher.
     *
     * @param managers what nodes are told about where managers are
     * @param lost hears of each node whose heartbeats stayed away
     */
    Dispatcher(ManagerPorts ports, Supplier<List<WeightedPeer>> managers, Consumer<String> lost) {
        this.ports = ports;
        this.store = ports.store();
        this.managers = managers;
        this.ids = ports.ids();
        this.ticker = ports.ticker();
        this.lost = lost;
        this.sweepNanos = ticker.nanoTime();
    }

    /** Returns the ids of the nodes that hold a session here. */
    List<String> liveNodes() {
        return new ArrayList<>(byNode.keySet());
    }

    /**
     * Refuses a node that registers anew too often.
     *
     * @param sessionId the session that the node would resume
     */
    void admit(String nodeId, String sessionId) {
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
     * Returns the session of a node that has registered: the one it resumes, if that is still valid, or a new one.
     *
     * @param link the connection that it registered over, if more is known of it than that
     */
    NodeSession open(String nodeId, String sessionId, @Nullable Link link) {
        requireOpen();
        NodeSession[] ended = new NodeSession[1];
        Entry entry = byNode.compute(nodeId, (id, known) -> {
            if (known != null && known.session.id().equals(sessionId)) {
                return known;
            }
            NodeSession made = new NodeSession(nodeId, ids.nextId(), managers, ports);
            made.liveUntil(deadline(made, period(made)));
            if (known != null) {
                ended[0] = known.session;
            }
            return new Entry(made, ticker.nanoTime(), known == null ? 0 : attempts(known));
        });
        if (ended[0] != null) {
            ended[0].close(invalidSession());
        }
        entry.session.over(link);
        prolong(entry.session, period(entry.session));
        if (link != null) {
            sweepBefore(ticker.nanoTime() + patienceNanos(SILENCE_MAX) - SUSPICION_NANOS);
        }
        return entry.session;
    }

    /** Returns the session that a node holds here, if any. */
    @Nullable
    NodeSession session(String nodeId) {
        Entry known = byNode.get(nodeId);
        return known == null ? null : known.session;
    }

    /** Returns the session of that id, or fails as agents expect it. */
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

    /** Prolongs a session and returns after what time the next heartbeat should come. */
    Duration heartbeat(NodeSession session) {
        Duration period = period(session).plusMillis((long) ids.nextInt(2 * JITTER_MILLIS + 1) - JITTER_MILLIS);
        if (period.isNegative() || period.isZero()) {
            period = heartbeatPeriod();
        }
        prolong(session, period);
        return period;
    }

    /** Ends all sessions, so that their nodes go to other managers or come again. */
    void endSessions() {
        for (Entry entry : List.copyOf(byNode.values())) {
            drop(entry.session, mustDisconnect());
        }
    }

    /** Ends a session whose node must start over, such as one whose reports were lost. */
    void drop(NodeSession session, Status status) {
        if (byNode.computeIfPresent(session.nodeId(), (id, known) -> known.session == session ? null : known) == null) {
            session.close(status);
        }
    }

    /** Ends the session of a node that leaves, if it has one here. */
    void forget(String nodeId) {
        Entry known = byNode.get(nodeId);
        if (known != null) {
            drop(known.session, mustDisconnect());
        }
    }

    private void prolong(NodeSession session, Duration period) {
        long deadline = deadline(session, period);
        session.liveUntil(deadline);
        sweepBefore(deadline);
    }

    /**
     * Lets a longer period count at once: who asks for patience is about to need it. A shorter one counts for each node
     * from its next heartbeat on, as it was told when to send that.
     */
    private void grantPatience(Event<Cluster> cluster) {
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
                entry.session.liveUntil(deadline);
            }
        }
    }

    private void sweepBefore(long deadline) {
        if (sweep == null || sweepNanos - deadline > 0) {
            sweepAt(deadline);
        }
    }

    /** Returns how often the node of a session is to send a heartbeat. */
    private Duration period(NodeSession session) {
        if (session.link() == null) {
            return heartbeatPeriod();
        }
        Duration usual = heartbeatPeriod().multipliedBy(LINKED_PERIODS);
        Duration shared = Duration.ofSeconds(
                Math.min(byNode.mappingCount() / LINKED_HEARTBEATS_PER_SECOND, LINKED_PERIOD_SECONDS_MAX));
        return usual.compareTo(shared) < 0 ? shared : usual;
    }

    /** Returns how often nodes are to send a heartbeat as the cluster's settings say. */
    Duration heartbeatPeriod() {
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
                + (session.link() == null
                        ? GRACE_PERIODS * period.toNanos()
                        : period.toNanos() + patienceNanos(LATENESS_MAX));
    }

    /** Returns how long nothing may be heard of a machine before its node is lost. */
    Duration silenceMax() {
        return Duration.ofNanos(patienceNanos(SILENCE_MAX));
    }

    /** Returns a time as the cluster's settings have it: a longer period of heartbeats asks for more patience. */
    private long patienceNanos(Duration byDefault) {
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
            LOG.debug("stopping: sessions end anyway");
        }
    }

    /** Ends the sessions whose nodes are lost, and comes again when the next one has to be looked at. */
    private void sweep() {
        long now = ticker.nanoTime();
        boolean stalled;
        synchronized (this) {
            sweep = null;
            // Only once in a row: a manager that is always late has to judge all the same.
            stalled = !stalledBefore && now - sweepNanos > STALL_NANOS;
            stalledBefore = stalled;
        }
        boolean cutOff = hearsNobody();
        long next = now;
        boolean more = false;
        for (Map.Entry<String, Entry> each : byNode.entrySet()) {
            NodeSession session = each.getValue().session;
            long due = stalled ? now + STALL_NANOS : due(session, now, cutOff);
            if (due - now > 0) {
                next = more && due - next > 0 ? next : due;
                more = true;
            } else if (byNode.remove(each.getKey(), each.getValue())) {
                boolean silent = session.deadlineNanos() - now > 0;
                LOG.info("node {} {}", session.nodeId(), silent ? "is silent" : "sent no heartbeat in time");
                lost.accept(session.nodeId());
                session.close(mustDisconnect());
            }
        }
        if (more) {
            sweepAt(next);
        }
    }

    /** Looks at all links, and returns whether all are silent so that the fault is likely to be on this side. */
    private boolean hearsNobody() {
        long suspicious = patienceNanos(SILENCE_MAX) - SUSPICION_NANOS;
        int links = 0;
        boolean heard = false;
        for (Entry entry : byNode.values()) {
            Link link = entry.session.link();
            if (link != null) {
                links++;
                entry.session.listen();
                heard |= entry.session.silentNanos() < suspicious || !link.isOpen();
            }
        }
        // Among several managers, one that is cut off is not heard by the leader, and does not lead.
        return !heard && links > 1 && ports.consensus().members().size() == 1;
    }

    /** Returns when a session has to be looked at again; not after now when its node is lost. */
    private long due(NodeSession session, long now, boolean cutOff) {
        long deadline = session.deadlineNanos();
        if (session.link() == null) {
            return deadline;
        }
        long left = patienceNanos(SILENCE_MAX) - session.silentNanos();
        if (left <= 0 && !cutOff) {
            return now;
        }
        long look = now + Math.max(left - SUSPICION_NANOS, SUSPICION_LOOK_NANOS);
        return look - deadline < 0 ? look : deadline;
    }

    /** Called by the consensus for each commit. */
    void committed(Commit commit) {
        if (byNode.isEmpty()) {
            return;
        }
        if (commit.reset()) {
            byNode.values().forEach(entry -> entry.session.touchAll(commit));
            return;
        }
        // Gathered first, so that a node hears of all that one commit changed in one message.
        Map<NodeSession, Set<String>> touched = new LinkedHashMap<>();
        boolean names = false;
        for (Event<?> event : commit.events()) {
            names = names || LanNames.concerns(commit.after(), event);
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
            Event<Cluster> cluster = event.as(Kind.CLUSTER);
            if (cluster != null) {
                grantPatience(cluster);
                if (concernsNodes(cluster.before(), cluster.after())) {
                    managersChanged();
                }
            }
        }
        touched.forEach(NodeSession::touchTasks);
        if (names) {
            byNode.values().forEach(entry -> entry.session.touchNames());
        }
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
     * Ends a session whose node has since registered from another address, at another manager. If this one is still in
     * use there are two hosts, and it is rejected when it registers again.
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
            entry.session.touch();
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

    private static boolean concernsNodes(@Nullable Cluster before, @Nullable Cluster after) {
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

    /** Every node is told the managers anew. */
    void managersChanged() {
        byNode.values().forEach(entry -> entry.session.touch());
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

    /** Ends all sessions; their nodes go to other managers, of which they are told the newest addresses. */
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
