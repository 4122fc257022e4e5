package io.skep.control.service.scheduler;

import io.skep.control.model.Constraint;
import io.skep.control.model.Constraints;
import io.skep.control.model.HostOptionSupport;
import io.skep.control.model.Loop;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Placement;
import io.skep.wire.Resources;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Evicts tasks from nodes that no longer satisfy their constraints or resource reservations, or lost their devices.
 *
 * <p>A task is checked against its own constraints, not its service's current ones: replacing outdated tasks is the job
 * of the updater, which respects parallelism and paused updates. If reservations exceed a node's resources, the newest
 * tasks are evicted. Paused nodes keep their tasks. Only changed nodes are checked, except that a new leader checks all
 * nodes once, because its predecessor may not have processed the last change.
 */
public final class ConstraintEnforcer implements Loop {
    private static final Comparator<Task> OLDEST_FIRST =
            Comparator.comparing(TaskStates::createdAt).thenComparing(Task::getId);

    private final Set<String> nodesToCheck = new LinkedHashSet<>();

    public ConstraintEnforcer(ClusterState state) {
        for (Node node : state.nodes().values()) {
            nodesToCheck.add(node.getId());
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Node> node = event.as(Kind.NODE);
        if (node != null && node.after() != null && Nodes.affectsPlacement(node)) {
            nodesToCheck.add(node.id());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        Map<Placement, List<Constraint>> parsed = new HashMap<>();
        Iterator<String> ids = nodesToCheck.iterator();
        while (ids.hasNext() && !transaction.isFull()) {
            Node node = transaction.state().nodes().get(ids.next());
            ids.remove();
            if (node != null && node.getSpec().getAvailability() == Availability.ACTIVE) {
                check(transaction, now, node, parsed);
            }
        }
    }

    private static void check(
            Transaction transaction, Instant now, Node node, Map<Placement, List<Constraint>> parsed) {
        List<Task> fitting = new ArrayList<>();
        List<Task> others = new ArrayList<>();
        for (Task task : transaction.state().tasksOfNode(node.getId())) {
            if (TaskStates.isDesired(task)
                    && !TaskStates.isTerminal(task)
                    && task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE) {
                Placement placement = task.getSpec().getPlacement();
                boolean fits = placement.getConstraintsCount() == 0
                        || Constraints.match(parsed.computeIfAbsent(placement, Constraints::of), node);
                (fits && HostOptionSupport.fits(task.getSpec(), node) ? fitting : others).add(task);
            }
        }
        if (!allFit(node, fitting)) {
            fitting.sort(OLDEST_FIRST);
            NodeLoad load = new NodeLoad(node.getId(), 0, 0);
            load.setNode(node, 0);
            for (Task task : fitting) {
                if (fits(load, task)) {
                    load.add(task);
                } else {
                    others.add(task);
                }
            }
        }
        others.sort(OLDEST_FIRST);
        others.forEach(task -> reject(transaction, now, task, node));
    }

    /** A fast path for the common case in which all reservations fit, which avoids sorting the tasks. */
    private static boolean allFit(Node node, List<Task> tasks) {
        Resources all = node.getDescription().getResources();
        long nanoCpus = 0;
        long memoryBytes = 0;
        for (Task task : tasks) {
            Resources reserved = task.getSpec().getResources().getReservations();
            nanoCpus += reserved.getNanoCpus();
            memoryBytes += reserved.getMemoryBytes();
            if (reserved.getGenericCount() > 0
                    || (nanoCpus > 0 && nanoCpus > all.getNanoCpus())
                    || (memoryBytes > 0 && memoryBytes > all.getMemoryBytes())) {
                return false;
            }
        }
        return true;
    }

    private static boolean fits(NodeLoad load, Task task) {
        Resources reserved = task.getSpec().getResources().getReservations();
        boolean reservesAnything =
                reserved.getNanoCpus() > 0 || reserved.getMemoryBytes() > 0 || reserved.getGenericCount() > 0;
        return !reservesAnything || load.hasResources(reserved);
    }

    private static void reject(Transaction transaction, Instant now, Task task, Node node) {
        List<String> lost =
                HostOptionSupport.missingDevices(task.getSpec().getContainer().getHostOptions(), node);
        String error = lost.isEmpty()
                ? "assigned node no longer meets constraints"
                : "assigned node no longer has the device " + lost.getFirst();
        transaction.put(
                Kind.TASK,
                task.toBuilder()
                        .setStatus(TaskStatus.newBuilder()
                                .setState(TaskState.REJECTED)
                                .setTimestamp(ProtoTimes.timestamp(now))
                                .setMessage("task rejected by constraint enforcer")
                                .setErr(error))
                        .build());
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
