package io.skep.manager.dispatcher;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.skep.control.data.ledger.ExpectedPaths;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.model.NodeCapabilities;
import io.skep.manager.rpc.ConnectionLiveness;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.wire.AssignmentChange;
import io.skep.wire.AssignmentsMessage;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.ProbePlan;
import io.skep.wire.ProxyConfig;
import io.skep.wire.SessionMessage;
import io.skep.wire.StackClaims;
import io.skep.wire.WeightedPeer;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One node's session on this manager: its deadline and its open streams.
 *
 * <p>No messages are queued. A change only sets a dirty mark, and the message is built from the latest state when the
 * stream is ready. A node that stops reading therefore costs only the IDs of the changed tasks, never unbounded memory.
 */
public final class NodeSession {
    private static final Duration BATCH = Duration.ofMillis(100);
    private static final int BATCH_CHANGES = 100;

    private final String nodeId;
    private final String id;
    private final Supplier<List<WeightedPeer>> managers;
    private final ProxyConfigs proxyConfigs;
    private final ProbePlans probePlans;
    private final WindowsNodes windowsNodes;
    private final NodeClaims nodeClaims;
    private final ManagerEnvironment ports;
    private final CoalescingTask messages;

    private volatile long deadlineNanos;
    private volatile @Nullable ConnectionLiveness link;
    private volatile String address = "";
    private volatile long silentNanos;
    private volatile boolean confirmed;
    private volatile @Nullable MessageStream stream;
    private volatile @Nullable AssignmentStream assignments;
    private volatile boolean answersNames;

    NodeSession(
            String nodeId,
            String id,
            Supplier<List<WeightedPeer>> managers,
            ProxyConfigs proxyConfigs,
            ProbePlans probePlans,
            WindowsNodes windowsNodes,
            NodeClaims nodeClaims,
            ManagerEnvironment ports) {
        this.nodeId = nodeId;
        this.id = id;
        this.managers = managers;
        this.proxyConfigs = proxyConfigs;
        this.probePlans = probePlans;
        this.windowsNodes = windowsNodes;
        this.nodeClaims = nodeClaims;
        this.ports = ports;
        this.messages = new CoalescingTask(ports, Duration.ZERO, this::sendMessage);
    }

    String nodeId() {
        return nodeId;
    }

    String id() {
        return id;
    }

    /** Returns the session's expiry, in ticker time. */
    long deadlineNanos() {
        return deadlineNanos;
    }

    void setDeadline(long nanos) {
        deadlineNanos = nanos;
    }

    /** Returns the liveness of the node's connection, or null if it is not monitored. */
    @Nullable
    ConnectionLiveness liveness() {
        return link;
    }

    /** Returns the IP address that the node opened its session from. */
    String address() {
        return address;
    }

    /** Returns whether the node's session stream is still open. */
    boolean isConnected() {
        MessageStream current = stream;
        return current != null && !current.observer.isCancelled();
    }

    /** Sets the IP address that the node opened its session from. */
    NodeSession withAddress(String next) {
        address = next;
        return this;
    }

    /** Sets the liveness of the connection that the node opened its session on. */
    synchronized void setLiveness(@Nullable ConnectionLiveness next) {
        silentNanos = 0;
        confirmed = false;
        link = next;
    }

    /** Records a heartbeat, which shows that the node has received the session. */
    void confirm() {
        confirmed = true;
    }

    /** Returns whether the connection ended before its first heartbeat, as when the node's registration times out. */
    boolean isAbandoned() {
        ConnectionLiveness current = link;
        return !confirmed && current != null && !current.isOpen();
    }

    /** Samples how long the node's connection has been unresponsive. */
    synchronized void sampleLiveness() {
        ConnectionLiveness current = link;
        silentNanos = current == null ? 0 : current.idleNanos();
    }

    /** Returns how long the connection had been unresponsive at the last sample. */
    long idleNanos() {
        return silentNanos;
    }

    /** Starts a new session stream, closes the previous one and sends the first message. */
    void open(MessageStream next) {
        MessageStream former = stream;
        stream = next;
        if (former != null) {
            end(former.observer, Status.ABORTED.withDescription("replaced by a new session stream from the same node"));
        }
        next.whenReady = messages::wake;
        messages.wake();
    }

    /** Starts a new assignments stream and closes the previous one. */
    void openAssignments(ServerCallStreamObserver<AssignmentsMessage> observer) {
        AssignmentStream former = assignments;
        AssignmentStream next = new AssignmentStream(observer);
        assignments = next;
        if (former != null) {
            end(
                    former.observer,
                    Status.ABORTED.withDescription("replaced by a new assignments stream from the same node"));
        }
        observer.setOnReadyHandler(next.pump::wake);
        next.pump.wake();
    }

    /** The node, the managers, the keys, the root, the proxy or the volume operations may have changed. */
    void markChanged() {
        messages.wake();
    }

    /** The LAN DNS names have changed. */
    void markNamesChanged() {
        if (answersNames) {
            messages.wake();
        }
    }

    /** These tasks of the node changed. */
    void markTasksChanged(Set<String> taskIds) {
        AssignmentStream current = assignments;
        if (current == null) {
            return;
        }
        if (attachesDockerContainer(taskIds)) {
            var _ = ports.executor().schedule(() -> current.touch(taskIds), BATCH.toNanos(), TimeUnit.NANOSECONDS);
        } else {
            current.touch(taskIds);
        }
    }

    /**
     * Docker fails a container's attachment that arrives before the session message with the node's own address in that
     * network. It relies on SwarmKit's batching, which delays every assignment.
     */
    private boolean attachesDockerContainer(Set<String> taskIds) {
        ClusterState state = ports.store().state();
        Node node = state.nodes().get(nodeId);
        return node != null
                && !NodeCapabilities.isSkep(node)
                && taskIds.stream()
                        .map(state.tasks()::get)
                        .anyMatch(task -> task != null && task.getSpec().hasAttachment());
    }

    /** The state was replaced as a whole. */
    void markAllChanged(Commit commit) {
        messages.wake();
        AssignmentStream current = assignments;
        if (current != null) {
            Set<String> all = new LinkedHashSet<>();
            commit.before().tasksOfNode(nodeId).forEach(task -> all.add(task.getId()));
            commit.after().tasksOfNode(nodeId).forEach(task -> all.add(task.getId()));
            current.touch(all);
        }
    }

    /** Ends all streams. */
    void close(Status status) {
        MessageStream session = stream;
        AssignmentStream told = assignments;
        stream = null;
        assignments = null;
        if (session != null) {
            end(session.observer, status);
        }
        if (told != null) {
            end(told.observer, status);
        }
    }

    /** Sends the current session message, unless it equals the last one sent. */
    void sendMessage() {
        MessageStream current = stream;
        if (current == null || current.observer.isCancelled() || !current.observer.isReady()) {
            return;
        }
        Node known = ports.store().state().nodes().get(nodeId);
        // Set before the state is read, so that no later change is missed.
        answersNames = known != null && known.getDescription().getAnswersNames();
        ClusterState state = ports.store().state();
        Node node = state.nodes().get(nodeId);
        Cluster cluster = state.cluster();
        if (node == null || cluster == null) {
            return;
        }
        List<WeightedPeer> peers = managers.get();
        SessionMessage.Builder told = SessionMessage.newBuilder()
                .setSessionId(id)
                .setNode(node)
                .addAllManagers(peers)
                .addAllManagerNames(ManagerList.hostNames(peers, state))
                .addAllNetworkBootstrapKeys(cluster.getNetworkBootstrapKeysList())
                .setRootCA(cluster.getRootCa().getCaCert())
                .setAccess(cluster.getAccess())
                .setRegistry(cluster.getRegistry())
                .addAllWindowsNodes(windowsNodes.addresses(ports.store()))
                .addAllVolumeOperations(ExpectedPaths.applyTo(state, VolumeOperations.ofNode(state, nodeId)));
        if (answersNames) {
            told.setNames(LanDnsNames.of(state));
        }
        ProbePlan probes = probePlans.of(state, nodeId);
        if (probes != null) {
            told.setProbes(probes);
        }
        StackClaims claims = nodeClaims.on(ports.store(), nodeId);
        if (claims.getSerializedSize() > 0 && NodeCapabilities.isSkep(node)) {
            told.setStackClaims(claims);
        }
        SessionMessage message = told.build();
        ProxyConfig proxy = proxyConfigs.of(state, node);
        synchronized (current.observer) {
            if (stream == current && !(message.equals(current.last) && Objects.equals(proxy, current.lastProxy))) {
                if (proxy != null) {
                    told.setProxy(ProxyConfigs.update(current.lastProxy, proxy));
                }
                current.last = message;
                current.lastProxy = proxy;
                current.observer.onNext(told.build());
            }
        }
    }

    private static void end(ServerCallStreamObserver<?> observer, Status status) {
        synchronized (observer) {
            if (!observer.isCancelled()) {
                observer.onError(status.asRuntimeException());
            }
        }
    }

    /** A session stream and the last message sent on it. */
    static final class MessageStream {
        private final ServerCallStreamObserver<SessionMessage> observer;
        private volatile Runnable whenReady = () -> {};
        private @Nullable SessionMessage last;
        private @Nullable ProxyConfig lastProxy;

        /** Must be called before the gRPC service method returns. */
        MessageStream(ServerCallStreamObserver<SessionMessage> observer) {
            this.observer = observer;
            observer.setOnReadyHandler(() -> whenReady.run());
            // Cancelling the stream does not end the session. With a handler, writing to a cancelled stream is not an
            // error.
            observer.setOnCancelHandler(() -> {});
        }
    }

    /** An assignments stream: one complete message, then sequentially numbered incremental ones. */
    private final class AssignmentStream {
        private final ServerCallStreamObserver<AssignmentsMessage> observer;
        private final AssignmentSet set = new AssignmentSet(nodeId);
        private final CoalescingTask pump = new CoalescingTask(ports, BATCH, this::send);
        private Set<String> touched = new LinkedHashSet<>();
        private long sent;

        AssignmentStream(ServerCallStreamObserver<AssignmentsMessage> observer) {
            this.observer = observer;
        }

        void touch(Set<String> taskIds) {
            boolean full;
            synchronized (this) {
                int before = touched.size();
                touched.addAll(taskIds);
                full = before < BATCH_CHANGES && touched.size() >= BATCH_CHANGES;
            }
            if (full) {
                pump.wakeNow();
            } else {
                pump.wake();
            }
        }

        private void send() {
            if (observer.isCancelled() || !observer.isReady()) {
                return;
            }
            Set<String> ids;
            synchronized (this) {
                ids = touched;
                touched = new LinkedHashSet<>();
            }
            // Read after taking the dirty IDs, so that a concurrent change is sent again instead of being missed.
            ClusterState state = ports.store().state();
            List<AssignmentChange> changes = sent == 0 ? set.complete(state) : set.changes(state, ids);
            if (sent > 0 && changes.isEmpty()) {
                return;
            }
            AssignmentsMessage message = AssignmentsMessage.newBuilder()
                    .setType(sent == 0 ? AssignmentsMessage.Type.COMPLETE : AssignmentsMessage.Type.INCREMENTAL)
                    .setAppliesTo(sent == 0 ? "" : Long.toString(sent))
                    .setResultsIn(Long.toString(sent + 1))
                    .addAllChanges(changes)
                    .build();
            synchronized (observer) {
                if (assignments == this && !observer.isCancelled()) {
                    sent++;
                    observer.onNext(message);
                }
            }
        }
    }
}
