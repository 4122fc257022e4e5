package io.skep.control.cluster.shutdown;

import io.skep.common.label.ShutdownRecord;
import io.skep.common.label.ShutdownRecord.Phase;
import io.skep.common.label.SkepLabel;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Loop;
import io.skep.control.model.Shutdowns;
import io.skep.control.model.TaskStates;
import io.skep.control.service.orchestrator.TaskReplacer;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Takes the cluster through the phases of a {@link ShutdownRecord}.
 *
 * <p>It replaces each task, in {@link StopOrder}, with one that is bound to the same node, and suspends the later loops
 * so that none starts. No service changes, so there is nothing to restore. The managers power off last. A leader that
 * has booted since therefore lets the loops run again, as does one that no longer hears from the client.
 */
public final class ShutdownSupervisor implements Loop {
    /** The time for the tasks to start once all nodes are back. */
    static final Duration START_LIMIT = Duration.ofMinutes(2);

    /** A turn reads all tasks, and a node's return need not cause an event. */
    private static final Duration PERIOD = Duration.ofMillis(250);

    private final NodeLiveness liveness;
    private final TaskReplacer replacer;
    private final Predicate<ShutdownRecord> bootedSince;
    private @Nullable ShutdownRecord shutdown;
    private boolean clusterChanged = true;
    private Instant deadline = Instant.MAX;
    private Instant nextTurn = Instant.MAX;

    public ShutdownSupervisor(NodeLiveness liveness, TaskReplacer replacer, Predicate<ShutdownRecord> bootedSince) {
        this.liveness = liveness;
        this.replacer = replacer;
        this.bootedSince = bootedSince;
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        clusterChanged |= event.kind() == Kind.CLUSTER;
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (clusterChanged) {
            clusterChanged = false;
            follow(Shutdowns.current(transaction.state()), now);
        }
        ShutdownRecord current = shutdown;
        if (current == null || now.isBefore(nextTurn)) {
            return;
        }
        // A late turn does not count: the clock of a board jumps when it is set after the boot.
        deadline = deadline.plus(Duration.between(nextTurn, now));
        nextTurn = now.plus(PERIOD);
        if (current.phase() == Phase.STARTING) {
            awaitReturn(transaction, now, current);
        } else if (!now.isBefore(deadline) || bootedSince.test(current)) {
            store(transaction, current.with(Phase.STARTING));
        } else {
            stopTasks(transaction, now, current);
        }
    }

    /** Each change of the record restarts the time limit, and so does a new leader. */
    private void follow(@Nullable ShutdownRecord stored, Instant now) {
        if (stored != null && !stored.equals(shutdown)) {
            deadline = now.plus(
                    stored.bootIds().isEmpty() ? START_LIMIT : stored.phase().limit());
            nextTurn = now;
        }
        shutdown = stored;
    }

    private void stopTasks(Transaction transaction, Instant now, ShutdownRecord current) {
        StopOrder order = new StopOrder(transaction.state());
        for (Task task : current.phase() == Phase.OFF ? order.remaining() : order.next()) {
            if (transaction.isFull()) {
                return;
            }
            stop(transaction, now, task);
        }
        if (current.phase() == Phase.STOPPING && order.isComplete()) {
            store(transaction, current.with(Phase.STOPPED));
        }
    }

    private void stop(Transaction transaction, Instant now, Task task) {
        Service service = transaction.state().services().get(task.getServiceId());
        Node node = transaction.state().nodes().get(task.getNodeId());
        if (service != null && TaskStates.isJob(service) && !TaskStates.isReplacedWhenEvicted(task)) {
            // It must not run twice.
            TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
        } else if (node != null && node.getSpec().getAvailability() == NodeSpec.Availability.ACTIVE) {
            replacer.replaceInPlace(transaction, now, task);
        } else {
            replacer.replace(transaction, now, task);
        }
    }

    private void awaitReturn(Transaction transaction, Instant now, ShutdownRecord current) {
        ClusterState state = transaction.state();
        Map<String, String> absent = new TreeMap<>(current.bootIds());
        if (absent.keySet().removeIf(id -> state.nodes().get(id) == null || isBack(state, id))) {
            store(transaction, new ShutdownRecord(Phase.STARTING, current.renewal(), absent));
        } else if (!now.isBefore(deadline)
                || (absent.isEmpty() && starting(state).isEmpty())) {
            finish(transaction, now);
        }
    }

    /** A primary that has not taken its replicas up again would still fail over. */
    private boolean isBack(ClusterState state, String nodeId) {
        return liveness.isConnected(nodeId)
                && state.volumes().values().stream()
                        .noneMatch(volume -> volume.getNodeId().equals(nodeId)
                                && Replicas.pair(volume).getPrimaryUnavailable());
    }

    private static List<Task> starting(ClusterState state) {
        return state.tasks().values().stream()
                .filter(task -> TaskStates.isDesired(task)
                        && !task.getNodeId().isEmpty()
                        && task.getStatus().getStateValue() < TaskState.RUNNING_VALUE)
                .toList();
    }

    /** Frees the tasks that their nodes have not taken. */
    private void finish(Transaction transaction, Instant now) {
        for (Task task : starting(transaction.state())) {
            Service service = transaction.state().services().get(task.getServiceId());
            if (transaction.isFull()) {
                return;
            }
            if (service != null
                    && !TaskStates.isGlobal(service)
                    && (task.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE
                            || !liveness.isConnected(task.getNodeId()))) {
                replacer.replace(transaction, now, task);
            }
        }
        store(transaction, null);
    }

    private static void store(Transaction transaction, @Nullable ShutdownRecord next) {
        Cluster.Builder cluster = Objects.requireNonNull(transaction.state().cluster()).toBuilder();
        if (next == null) {
            cluster.getSpecBuilder().getAnnotationsBuilder().removeLabels(SkepLabel.CLUSTER_SHUTDOWN.key());
        } else {
            cluster.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.CLUSTER_SHUTDOWN.key(), next.text());
        }
        transaction.put(Kind.CLUSTER, cluster.build());
    }

    @Override
    public boolean suspendsLaterLoops() {
        return shutdown != null && shutdown.phase() != Phase.STARTING;
    }

    @Override
    public @Nullable Instant nextWake() {
        return shutdown == null ? null : nextTurn;
    }
}
