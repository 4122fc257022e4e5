package io.skep.control.service.orchestrator;

import io.skep.control.model.Loop;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.JobRuns;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Instant;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Base class of the control loops that reconcile the tasks of one service mode with the service spec.
 *
 * <p>Tasks that terminated or lost their node are restarted individually. A whole service is reconciled only when its
 * spec or its set of slots changes.
 */
abstract class Orchestrator implements Loop {
    protected final Slots slots;
    protected final RestartSupervisor restarts;
    private final Set<String> servicesToReconcile = new LinkedHashSet<>();
    private final Set<String> tasksToRestart = new LinkedHashSet<>();

    protected Orchestrator(ClusterState state, Slots slots, RestartSupervisor restarts) {
        this.slots = slots;
        this.restarts = restarts;
    }

    /** Queues the work that earlier leaders may have left unfinished. Each subclass constructor calls it once. */
    protected final void resume(ClusterState state) {
        for (Service service : state.services().values()) {
            if (handles(service)) {
                servicesToReconcile.add(service.getId());
            }
        }
        for (Task task : state.tasks().values()) {
            queueRestartIfNeeded(state, task);
        }
    }

    /** Returns whether the service has this orchestrator's mode. A service's mode never changes. */
    protected abstract boolean handles(Service service);

    /** Creates, removes and updates the tasks of a service; returns false if the transaction filled up first. */
    protected abstract boolean reconcile(Transaction transaction, Instant now, Service service);

    /** Returns whether a task must be replaced. */
    protected boolean mustRestart(ClusterState state, Task task) {
        return task.getDesiredStateValue() <= TaskState.RUNNING_VALUE
                && (TaskStates.isTerminal(task) || TaskStates.isEvicted(state, task));
    }

    protected void restart(Transaction transaction, Instant now, Service service, Task task) {
        restarts.restart(transaction, now, service, task);
    }

    protected void observeNode(Event<Node> event, ClusterState state) {
        // A drained node can keep tasks, and loses them when it goes down.
        if (TaskStates.evictsTasks(event.after()) && Nodes.affectsPlacement(event)) {
            for (Task task : state.tasksOfNode(event.id())) {
                queueRestartIfNeeded(state, task);
            }
        }
    }

    /** Schedules a reconciliation of the task's slot, which may have to be refilled. */
    protected void reconcileSlotLater(Service service, Task task) {
        servicesToReconcile.add(service.getId());
    }

    @Override
    public final void observe(Event<?> event, ClusterState state) {
        Event<Service> service = event.as(Kind.SERVICE);
        if (service != null) {
            observeService(service);
            return;
        }
        Event<Node> node = event.as(Kind.NODE);
        if (node != null) {
            observeNode(node, state);
            return;
        }
        Event<Task> task = event.as(Kind.TASK);
        if (task == null) {
            return;
        }
        Service owner = state.services().get(task.object().getServiceId());
        if (owner == null || !handles(owner)) {
            return;
        }
        Task changed = task.object();
        if (owner.getStopped()) {
            if (TaskStates.isDesired(changed)) {
                servicesToReconcile.add(owner.getId());
            }
            return;
        }
        boolean removed = task.after() == null;
        if (!removed) {
            queueRestartIfNeeded(state, changed);
            observeTask(owner, changed);
        }
        if (TaskStates.isDesired(changed) ? removed : needsRefill(state, owner, changed)) {
            reconcileSlotLater(owner, changed);
        }
    }

    private boolean needsRefill(ClusterState state, Service service, Task task) {
        List<Task> slot = slots.tasks(state, SlotKey.of(service, task));
        return slot.isEmpty() || restarts.needsRefill(state, service, slot);
    }

    /** Observes a created or changed task. */
    protected void observeTask(Service service, Task task) {
        if (TaskStates.isDesired(task)
                && !TaskStates.isTerminal(task)
                && !task.getNodeId().isEmpty()) {
            recheckPlacement(service, task);
        }
    }

    /**
     * Whether a task with older constraints is replaced or adopts the new ones depends on its node, and on the endpoint
     * and image that it gets as it starts.
     */
    protected final void recheckPlacement(Service service, Task task) {
        if (!task.getSpec().getPlacement().equals(service.getSpec().getTask().getPlacement())) {
            reconcileSlotLater(service, task);
        }
    }

    protected final void reconcileLater(String serviceId) {
        servicesToReconcile.add(serviceId);
    }

    protected void observeService(Event<Service> event) {
        Service before = event.before();
        Service after = event.after();
        if (after != null
                && handles(after)
                && (before == null
                        || !before.getSpecVersion().equals(after.getSpecVersion())
                        || after.getStopped()
                        || before.getStopped()
                        || !before.getJobStatus().equals(after.getJobStatus())
                        || JobRuns.isActive(before) != JobRuns.isActive(after)
                        || (before.hasEndpoint() && !before.getEndpoint().equals(after.getEndpoint()))
                        || !before.getSpec().equals(after.getSpec()))) {
            servicesToReconcile.add(after.getId());
        }
    }

    private void queueRestartIfNeeded(ClusterState state, Task task) {
        Service service = state.services().get(task.getServiceId());
        if (service != null && handles(service) && mustRestart(state, task)) {
            tasksToRestart.add(task.getId());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        Iterator<String> tasks = tasksToRestart.iterator();
        while (tasks.hasNext() && !transaction.isFull()) {
            String id = tasks.next();
            tasks.remove();
            restart(transaction, now, id);
        }
        Iterator<String> services = servicesToReconcile.iterator();
        String unfinished = null;
        while (services.hasNext() && unfinished == null && !transaction.isFull()) {
            String id = services.next();
            services.remove();
            Service service = transaction.state().services().get(id);
            if (service != null
                    && !(service.getStopped() ? stop(transaction, service) : reconcile(transaction, now, service))) {
                unfinished = id;
            }
        }
        if (unfinished != null) {
            // Requeue it last, so that a large service does not delay the others.
            servicesToReconcile.add(unfinished);
        }
    }

    /**
     * Shuts down the tasks of a stopped service, which stay as its history unless it is down; returns false if the
     * transaction filled up first.
     */
    private static boolean stop(Transaction transaction, Service service) {
        if (service.hasUpdateStatus()) {
            transaction.put(
                    Kind.SERVICE, service.toBuilder().clearUpdateStatus().build());
        }
        for (Task task : List.copyOf(transaction.state().tasksOfService(service.getId()))) {
            if (transaction.isFull()) {
                return false;
            }
            if (service.getDown()) {
                TaskStates.raiseDesiredState(transaction, task, TaskState.REMOVE);
            } else if (TaskStates.isJob(service)
                    ? task.getStatus().getState() != TaskState.COMPLETE
                    : !awaitsUser(transaction.state(), task)) {
                TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
            }
        }
        return true;
    }

    /** A container that a user has stopped can start again on its node, also after that has been down. */
    private static boolean awaitsUser(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        return TaskStates.isStoppedByUser(task)
                && node != null
                && node.getSpec().getAvailability() != Availability.DRAIN;
    }

    private void restart(Transaction transaction, Instant now, String taskId) {
        ClusterState state = transaction.state();
        Task task = state.tasks().get(taskId);
        Service service = task == null ? null : state.services().get(task.getServiceId());
        if (task == null || service == null || !handles(service) || !mustRestart(state, task)) {
            return;
        }
        if (service.getStopped()) {
            servicesToReconcile.add(service.getId());
            return;
        }
        // A replacement that fails early still waits for its restart delay, or a failing image pull would be retried in
        // a tight loop. It is queued here again when its start is due.
        if (TaskStates.isTerminal(task) && restarts.isDelayed(state, now, service, task)) {
            return;
        }
        restart(transaction, now, service, task);
    }

    @Override
    public final @Nullable Instant nextWake() {
        return null;
    }

    /** Fills a slot, unless the transaction is full; returns whether it did. */
    protected final boolean fillSlot(
            Transaction transaction, Instant now, Service service, SlotKey key, TaskState desired) {
        if (transaction.isFull()) {
            return false;
        }
        boolean free = slots.tasks(transaction.state(), key).stream()
                .allMatch(task -> TaskStates.isStopped(transaction.state(), task));
        slots.create(transaction, now, service, key, free ? desired : TaskState.READY);
        return true;
    }
}
