package io.skep.control.service.orchestrator;

import io.skep.control.model.Constraints;
import io.skep.control.model.HostOptionSupport;
import io.skep.control.model.Loop;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Handover;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the tasks of start-first services running on a drained node until their replacements run.
 *
 * <p>It marks them with a {@link Handover} before the orchestrators' turn, which would stop them. A replacement that
 * fails is restarted by the service's restart policy. At the deadline the old task is stopped anyway, and if the drain
 * ends first, the old task stays.
 */
public final class StartFirstDrainer implements Loop {
    private final Slots slots;
    private final RestartSupervisor restarts;
    private final Set<String> drainedNodes = new LinkedHashSet<>();
    /** The marked task of each slot. */
    private final Map<SlotKey, String> leaving = new HashMap<>();

    private final SequencedSet<String> toCheck = new LinkedHashSet<>();
    private final Deadlines deadlines = new Deadlines();

    public StartFirstDrainer(ClusterState state, Slots slots, RestartSupervisor restarts) {
        this.slots = slots;
        this.restarts = restarts;
        state.nodes().values().stream()
                .filter(StartFirstDrainer::isDrained)
                .forEach(node -> drainedNodes.add(node.getId()));
        state.tasks().values().stream().filter(StartFirstDrainer::isLeaving).forEach(this::track);
    }

    /** Returns whether a drain would keep a task running until its replacement runs. */
    public static boolean applies(ClusterState state, Service service, Task task) {
        return service.getSpec().hasReplicated()
                && service.getSpec().getUpdate().getOrder() == UpdateConfig.UpdateOrder.START_FIRST
                && !NetworkModes.requiresStopFirst(state, service)
                && TaskStates.isServing(task)
                && TaskStates.isReplacedWhenEvicted(task)
                // Such a replacement would wait for this task to stop, or for the volume to move.
                && task.getVolumeClaimsList().stream()
                        .allMatch(claim -> claim.getKind() == VolumeRecord.Kind.SHARED && !claim.getWriter())
                && !MoveLabels.drainTimeout(service.getSpec()).isZero();
    }

    private static boolean isDrained(@Nullable Node node) {
        return node != null
                && node.getSpec().getAvailability() == NodeSpec.Availability.DRAIN
                && !Nodes.isDown(node)
                && Nodes.withoutExecutor(node).isEmpty();
    }

    private static boolean isLeaving(@Nullable Task task) {
        return task != null && TaskStates.outlastsDrain(task) && TaskStates.isServing(task);
    }

    private static SlotKey slot(Task task) {
        return new SlotKey(task.getServiceId(), task.getSlot(), "");
    }

    private void track(Task task) {
        leaving.put(slot(task), task.getId());
        toCheck.add(task.getId());
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Node> node = event.as(Kind.NODE);
        if (node != null && Nodes.affectsPlacement(node)) {
            if (isDrained(node.after())) {
                drainedNodes.add(node.id());
            }
            if (!leaving.isEmpty()) {
                state.tasksOfNode(node.id()).stream()
                        .filter(StartFirstDrainer::isLeaving)
                        .forEach(this::track);
            }
        }
        Event<Task> task = event.as(Kind.TASK);
        if (task == null) {
            return;
        }
        if (isLeaving(task.after())) {
            track(task.object());
        } else if (isLeaving(task.before())) {
            leaving.remove(slot(task.object()), task.id());
            deadlines.remove(task.id());
        } else if (!leaving.isEmpty()) {
            String old = leaving.get(slot(task.object()));
            if (old != null) {
                toCheck.add(old);
            }
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        deadlines.takeDue(now, toCheck);
        while (!toCheck.isEmpty() && !transaction.isFull()) {
            Task task = transaction.state().tasks().get(toCheck.removeFirst());
            Service service =
                    task == null ? null : transaction.state().services().get(task.getServiceId());
            if (task != null && service != null && isLeaving(task)) {
                advance(transaction, now, service, task);
            }
        }
        // Ignores the transaction's budget, because the orchestrators would stop the tasks that it has not reached.
        for (String nodeId : drainedNodes) {
            if (isDrained(transaction.state().nodes().get(nodeId))) {
                transaction.state().tasksOfNode(nodeId).forEach(task -> mark(transaction, now, task));
            }
        }
        drainedNodes.clear();
    }

    private void mark(Transaction transaction, Instant now, Task task) {
        ClusterState state = transaction.state();
        Service service = state.services().get(task.getServiceId());
        if (service == null || TaskStates.outlastsDrain(task) || !applies(state, service, task)) {
            return;
        }
        if (others(state, task).stream()
                .noneMatch(other ->
                        isLeaving(other) || (TaskStates.isServing(other) && !TaskStates.isEvicted(state, other)))) {
            Instant deadline = now.plus(MoveLabels.drainTimeout(service.getSpec()));
            transaction.put(
                    Kind.TASK,
                    task.toBuilder()
                            .setHandover(Handover.newBuilder()
                                    .setReason(Handover.Reason.DRAIN)
                                    .setDeadline(ProtoTimes.timestamp(deadline)))
                            .build());
        }
    }

    private void advance(Transaction transaction, Instant now, Service service, Task task) {
        ClusterState state = transaction.state();
        Node node = state.nodes().get(task.getNodeId());
        List<Task> others = others(state, task);
        Instant deadline = ProtoTimes.instant(task.getHandover().getDeadline());
        if (others.stream().anyMatch(other -> takesOver(state, other))) {
            TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
        } else if (!isDrained(node)) {
            transaction.put(Kind.TASK, task.toBuilder().clearHandover().build());
            // If the old task is outdated, its replacement continues as part of the update.
            if (!TaskStates.evictsTasks(node) && !TaskFreshness.isDirty(state, service, task)) {
                others.forEach(other -> TaskStates.raiseDesiredState(transaction, other, TaskState.SHUTDOWN));
            }
        } else if (!deadline.isAfter(now)) {
            TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
        } else {
            deadlines.put(task.getId(), deadline);
            if (others.isEmpty() && !hasNoAttemptsLeft(state, service, task)) {
                slots.create(transaction, now, service, slot(task), TaskState.RUNNING);
            }
        }
    }

    /** Returns whether a task runs and is not about to be stopped. On a drained node it gets a handover of its own. */
    private static boolean takesOver(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        return TaskStates.isServing(task)
                && node != null
                && !Nodes.isDown(node)
                && Constraints.match(Constraints.of(task.getSpec().getPlacement()), node)
                && HostOptionSupport.fits(task.getSpec(), node);
    }

    private boolean hasNoAttemptsLeft(ClusterState state, Service service, Task task) {
        Task newest = slots.tasks(state, slot(task)).getLast();
        return TaskStates.terminatedOnItsOwn(newest)
                && !TaskFreshness.isDirty(state, service, newest)
                && !restarts.mayRestart(state, service, newest);
    }

    /** Returns the other desired tasks of a task's slot. */
    private List<Task> others(ClusterState state, Task task) {
        return slots.tasks(state, slot(task)).stream()
                .filter(other -> !other.getId().equals(task.getId()) && TaskStates.isDesired(other))
                .toList();
    }

    @Override
    public @Nullable Instant nextWake() {
        return deadlines.earliest();
    }
}
