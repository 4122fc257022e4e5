package io.skep.control.service.orchestrator;

import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.Loop;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Handover;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.RestartPolicy;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Applies restart policies: replaces tasks that terminated or lost their node, and starts replacements when they are
 * due.
 *
 * <p>A replacement is created at once with desired state READY, so that its node can prepare it. Its start time and the
 * number of earlier restarts are always derived from the tasks of the slot, so a new leader continues where the
 * previous one stopped. This class caches only which tasks are waiting, and until when.
 *
 * <p>A replacement starts once the restart delay since its creation has passed and all outgoing tasks of the slot have
 * stopped; it waits at most a minute for those. The delay exists to slow down crash loops. It does not apply when the
 * predecessor's node is drained, when the predecessor was lost or shut down with its node, or when it belongs to
 * another service version: an update is not a restart.
 */
public final class RestartSupervisor implements Loop {
    static final Duration DELAY_DEFAULT = Duration.ofSeconds(5);
    static final Duration STOP_WAIT_MAX = Duration.ofMinutes(1);

    private record Waiting(Instant until, String taskId) implements Comparable<Waiting> {
        @Override
        public int compareTo(Waiting other) {
            int byTime = until.compareTo(other.until);
            return byTime != 0 ? byTime : taskId.compareTo(other.taskId);
        }
    }

    private final Slots slots;
    private final Map<String, Instant> waiting = new HashMap<>();
    private final TreeSet<Waiting> byTime = new TreeSet<>();
    private final Set<String> toCheck = new LinkedHashSet<>();
    private boolean nodesChanged;

    public RestartSupervisor(ClusterState state, Slots slots) {
        this.slots = slots;
        for (Task task : state.tasks().values()) {
            if (task.getDesiredState() == TaskState.READY) {
                toCheck.add(task.getId());
            }
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Task> task = event.as(Kind.TASK);
        if (task != null) {
            observeTask(task, state);
        }
        Event<Node> node = event.as(Kind.NODE);
        if (node != null && !waiting.isEmpty() && changesTasks(node)) {
            nodesChanged = true;
        }
    }

    private static boolean changesTasks(Event<Node> node) {
        Node before = node.before();
        Node after = node.after();
        return before == null
                || after == null
                || before.getStatus().getState() != after.getStatus().getState()
                || before.getSpec().getAvailability() != after.getSpec().getAvailability();
    }

    private void observeTask(Event<Task> event, ClusterState state) {
        Task after = event.after();
        if (after != null && after.getDesiredState() == TaskState.READY) {
            toCheck.add(after.getId());
        } else {
            stopWaiting(event.id());
        }
        Service service = state.services().get(event.object().getServiceId());
        if (service != null && !waiting.isEmpty()) {
            for (Task other : slots.tasks(state, SlotKey.of(service, event.object()))) {
                if (waiting.containsKey(other.getId())) {
                    toCheck.add(other.getId());
                }
            }
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        while (!byTime.isEmpty() && !byTime.first().until().isAfter(now)) {
            String due = byTime.first().taskId();
            stopWaiting(due);
            toCheck.add(due);
        }
        if (nodesChanged) {
            nodesChanged = false;
            toCheck.addAll(waiting.keySet());
        }
        Iterator<String> ids = toCheck.iterator();
        while (ids.hasNext() && !transaction.isFull()) {
            String id = ids.next();
            ids.remove();
            startOrWait(transaction, now, id);
        }
    }

    private void startOrWait(Transaction transaction, Instant now, String taskId) {
        stopWaiting(taskId);
        Task task = transaction.state().tasks().get(taskId);
        if (task == null || task.getDesiredState() != TaskState.READY) {
            return;
        }
        Service service = transaction.state().services().get(task.getServiceId());
        if (service == null) {
            return;
        }
        if (isJobSlotComplete(transaction.state(), service, task)) {
            TaskStates.raiseDesiredState(transaction, task, TaskState.REMOVE);
            return;
        }
        Instant startAt = startAt(transaction.state(), service, task);
        if (startAt.isAfter(now)) {
            waiting.put(taskId, startAt);
            byTime.add(new Waiting(startAt, taskId));
        } else {
            TaskStates.raiseDesiredState(
                    transaction, task, TaskStates.isJob(service) ? TaskState.COMPLETE : TaskState.RUNNING);
        }
    }

    /** Returns whether the slot of a job's task has completed, possibly through a task that was being shut down. */
    private boolean isJobSlotComplete(ClusterState state, Service service, Task task) {
        if (!TaskStates.isJob(service)) {
            return false;
        }
        for (Task other : slots.tasks(state, SlotKey.of(service, task))) {
            if (other.getStatus().getState() == TaskState.COMPLETE
                    && other.getJobIteration().equals(task.getJobIteration())) {
                return true;
            }
        }
        return false;
    }

    private void stopWaiting(String taskId) {
        Instant until = waiting.remove(taskId);
        if (until != null) {
            byTime.remove(new Waiting(until, taskId));
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return byTime.isEmpty() ? null : byTime.first().until();
    }

    /** Shuts a task down, and creates its replacement if the slot needs one and the restart policy allows it. */
    void restart(Transaction transaction, Instant now, Service service, Task task) {
        ClusterState state = transaction.state();
        boolean replace = !hasSubstitute(state, service, task)
                && !isJobSlotComplete(state, service, task)
                && mayRestart(state, service, task);
        TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
        if (replace) {
            slots.create(transaction, now, service, SlotKey.of(service, task), TaskState.READY);
            recordRepetition(transaction, task);
        }
    }

    /** The task history is too short to tell later that a service is a worker. */
    private static void recordRepetition(Transaction transaction, Task task) {
        Service service = transaction.state().services().get(task.getServiceId());
        if (service != null
                && !service.getRepeats()
                && ComposeBehaviour.appliesTo(service)
                && ComposeBehaviour.hasExitedWithoutPolicy(task)) {
            transaction.put(Kind.SERVICE, service.toBuilder().setRepeats(true).build());
        }
    }

    /**
     * Returns whether another task takes over the slot: a newer one that a start-first update created, an older one
     * that is up to date again after a rollback, or the one that a rebalance was moving.
     */
    private boolean hasSubstitute(ClusterState state, Service service, Task task) {
        boolean newer = false;
        for (Task other : slots.tasks(state, SlotKey.of(service, task))) {
            if (other.getId().equals(task.getId())) {
                newer = true;
            } else if (TaskStates.isDesired(other) && (newer || canKeepRunning(state, service, other))) {
                return true;
            }
        }
        return false;
    }

    private static boolean canKeepRunning(ClusterState state, Service service, Task task) {
        return !TaskStates.isJob(service)
                && !TaskStates.isTerminal(task)
                && !TaskStates.outlastsDrain(task)
                && (task.getHandover().getReason() == Handover.Reason.REBALANCE
                        || !TaskFreshness.isDirty(state, service, task));
    }

    /** Returns whether the restart policy allows replacing a task that has terminated or must stop. */
    public boolean mayRestart(ClusterState state, Service service, Task task) {
        RestartPolicy policy = task.getSpec().getRestart();
        RestartCondition condition = task.getSpec().hasRestart() ? policy.getCondition() : RestartCondition.ANY;
        boolean completed = task.getStatus().getState() == TaskState.COMPLETE;
        if (condition == RestartCondition.NONE
                || ComposeBehaviour.hasFinishedSetup(service, task)
                || (completed && (condition != RestartCondition.ANY || TaskStates.isJob(service)))) {
            return false;
        }
        if (policy.getMaxAttempts() == 0 || !TaskStates.terminatedOnItsOwn(task)) {
            return true;
        }
        Duration window = ProtoTimes.duration(policy.getWindow());
        Instant since =
                window.isZero() ? Instant.MIN : TaskStates.statusTime(task).minus(window);
        long restarts = 0;
        for (Task earlier : slots.tasks(state, SlotKey.of(service, task))) {
            if (!earlier.getId().equals(task.getId())
                    && TaskStates.sameVersion(earlier, task)
                    && TaskStates.terminatedOnItsOwn(earlier)
                    && !predatesStart(service, earlier)
                    && TaskStates.statusTime(earlier).isAfter(since)) {
                restarts++;
            }
        }
        return restarts < policy.getMaxAttempts();
    }

    /**
     * Returns the tasks that occupy a slot: those that should run, or else the last terminated task if it may not be
     * restarted.
     */
    List<Task> current(ClusterState state, Service service, List<Task> slot) {
        if (slot.size() == 1 && slot.getFirst().getDesiredStateValue() <= TaskState.RUNNING_VALUE) {
            return slot;
        }
        List<Task> runnable = slot.stream()
                .filter(task -> task.getDesiredStateValue() <= TaskState.RUNNING_VALUE)
                .toList();
        if (!runnable.isEmpty() || slot.isEmpty()) {
            return runnable;
        }
        Task last = lastServingTask(state, service, slot);
        if (predatesStart(service, last)
                || (Updater.isRollingBack(service) && !belongsToRollback(state, service, last))) {
            return runnable;
        }
        return last.getDesiredState() == TaskState.REMOVE || mayRestart(state, service, last)
                ? List.of()
                : List.of(last);
    }

    /** Returns whether a task is from before its service was last stopped and started. */
    static boolean predatesStart(Service service, Task task) {
        return service.hasStartedAt()
                && TaskStates.createdAt(task).isBefore(ProtoTimes.instant(service.getStartedAt()));
    }

    /**
     * A rollback gives each slot one new try, and the restart policy applies to the tasks of that try. These include an
     * up-to-date task that was still desired when the rollback started; shutting it down was its last change.
     */
    private static boolean belongsToRollback(ClusterState state, Service service, Task task) {
        Instant startedAt = ProtoTimes.instant(service.getUpdateStatus().getStartedAt());
        return !TaskFreshness.isDirty(state, service, task)
                && (!TaskStates.createdAt(task).isBefore(startedAt)
                        || (TaskStates.terminatedOnItsOwn(task)
                                && ProtoTimes.instant(task.getMeta().getUpdatedAt())
                                        .isAfter(startedAt)));
    }

    /**
     * Returns the task that decides whether a slot without desired tasks is refilled. That is the newest one, unless an
     * older, up-to-date task kept running beside it, as after a rolled-back start-first update. Of several up-to-date
     * tasks, one that may not be restarted wins, so that a finished slot stays finished.
     */
    Task lastServingTask(ClusterState state, Service service, List<Task> slot) {
        Task newest = slot.getLast();
        if (slot.size() == 1 || TaskStates.isJob(service) || newest.getDesiredState() == TaskState.REMOVE) {
            return newest;
        }
        List<Task> upToDate = slot.reversed().stream()
                .filter(task -> task.getId().equals(newest.getId()) || outlived(service, task, newest))
                .filter(task -> !TaskFreshness.isDirty(state, service, task))
                .toList();
        return upToDate.stream()
                .filter(task -> !mayRestart(state, service, task))
                .findFirst()
                .orElse(upToDate.isEmpty() ? newest : upToDate.getFirst());
    }

    /**
     * Returns whether a task terminated on its own after a newer one was created. The newer task's final status can
     * arrive much later, so it is used only to distinguish a rollback from a later update back to the old spec.
     */
    private static boolean outlived(Service service, Task task, Task newer) {
        boolean superseded =
                TaskStates.terminatedOnItsOwn(newer) && !task.getSpecVersion().equals(service.getSpecVersion());
        return task.getDesiredState() != TaskState.REMOVE
                && TaskStates.terminatedOnItsOwn(task)
                && TaskStates.statusTime(task)
                        .isAfter(superseded ? TaskStates.statusTime(newer) : TaskStates.createdAt(newer));
    }

    /**
     * Returns whether the last update failed for good in a slot: its new task terminated and may not be restarted. The
     * old task of a start-first update then keeps running until the next update.
     */
    boolean isUpdateAbandoned(ClusterState state, Service service, List<Task> slot) {
        Task newest = slot.isEmpty() ? null : slot.getLast();
        return newest != null
                && newest.getSpecVersion().equals(service.getSpecVersion())
                && newest.getDesiredState() != TaskState.REMOVE
                && TaskStates.terminatedOnItsOwn(newest)
                && !TaskStates.createdAt(newest)
                        .isBefore(ProtoTimes.instant(service.getUpdateStatus().getStartedAt()))
                && !mayRestart(state, service, newest);
    }

    /** Returns whether a slot has no desired task, and is neither finished nor being removed. */
    boolean needsRefill(ClusterState state, Service service, List<Task> slot) {
        if (TaskStates.isJob(service) || slot.isEmpty() || slot.stream().anyMatch(TaskStates::isDesired)) {
            return false;
        }
        Task last = lastServingTask(state, service, slot);
        return last.getDesiredState() != TaskState.REMOVE
                && (TaskFreshness.isDirty(state, service, last)
                        || current(state, service, slot).isEmpty());
    }

    /** Returns whether a replacement is waiting for its start time. Until then, it is not replaced even if it fails. */
    boolean isDelayed(ClusterState state, Instant now, Service service, Task task) {
        return task.getDesiredState() == TaskState.READY
                && startAt(state, service, task).isAfter(now);
    }

    /** The task of a former primary can write nothing, and its node may have shut down without reporting it. */
    private static boolean hasLostReplica(ClusterState state, Task task) {
        return task.getVolumeClaimsList().stream()
                .filter(claim -> !claim.getReplicaId().isEmpty())
                .map(claim -> state.volumes().get(claim.getName()))
                .anyMatch(volume -> volume != null && !volume.getNodeId().equals(task.getNodeId()));
    }

    /** Returns when a replacement may start. */
    public Instant startAt(ClusterState state, Service service, Task task) {
        Instant created = TaskStates.createdAt(task);
        Instant startAt = created;
        Task predecessor = null;
        for (Task other : slots.tasks(state, SlotKey.of(service, task))) {
            if (other.getId().equals(task.getId())) {
                break;
            }
            predecessor = other;
            if (other.getDesiredStateValue() > TaskState.RUNNING_VALUE
                    && !TaskStates.isStopped(state, other)
                    && !hasLostReplica(state, other)) {
                startAt = created.plus(STOP_WAIT_MAX);
            }
        }
        if (predecessor != null && TaskStates.sameVersion(predecessor, task) && !lostNode(state, predecessor)) {
            Instant delayed = created.plus(delay(task));
            return delayed.isAfter(startAt) ? delayed : startAt;
        }
        return startAt;
    }

    /** Returns whether a task was stopped because of its node, rather than terminating on its own. */
    private static boolean lostNode(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        boolean drained = node != null
                && node.getSpec().getAvailability() == Availability.DRAIN
                && TaskStates.isEvicted(state, task);
        // A node reports SHUTDOWN on its own when its host shuts down.
        boolean stopped = task.getStatus().getState() == TaskState.SHUTDOWN;
        return drained || stopped || (TaskStates.evictsTasks(node) && !TaskStates.isTerminal(task));
    }

    private static Duration delay(Task task) {
        RestartPolicy policy = task.getSpec().getRestart();
        return policy.hasDelay() ? ProtoTimes.duration(policy.getDelay()) : DELAY_DEFAULT;
    }
}
