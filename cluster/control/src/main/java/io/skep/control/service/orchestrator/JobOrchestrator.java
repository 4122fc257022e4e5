package io.skep.control.service.orchestrator;

import io.skep.control.model.Constraint;
import io.skep.control.model.Constraints;
import io.skep.control.model.HostOptionSupport;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.JobRuns;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Orchestrates jobs: tasks that run to completion, either a fixed number of times or once on each node.
 *
 * <p>Each update of a job starts a new iteration. Only tasks of the current iteration count; earlier ones are stopped
 * and kept as task history. A slot whose task failed and may not be restarted counts as used, so that a failing job
 * terminates.
 *
 * <p>A scheduled job gets its iterations from {@link ScheduleSupervisor}, and has no current tasks between its runs.
 */
public final class JobOrchestrator extends Orchestrator {
    private final long slotsMax;

    private final Set<String> globalJobs = new LinkedHashSet<>();

    public JobOrchestrator(ClusterState state, Slots slots, RestartSupervisor restarts, long slotsMax) {
        super(state, slots, restarts);
        this.slotsMax = slotsMax;
        for (Service service : state.services().values()) {
            trackGlobalJob(service);
        }
        resume(state);
    }

    @Override
    protected boolean handles(Service service) {
        return TaskStates.isJob(service);
    }

    private void trackGlobalJob(Service service) {
        if (service.getSpec().hasGlobalJob()) {
            globalJobs.add(service.getId());
        }
    }

    @Override
    protected void observeService(Event<Service> event) {
        super.observeService(event);
        if (event.after() == null) {
            globalJobs.remove(event.id());
        } else {
            trackGlobalJob(event.object());
        }
    }

    @Override
    protected void observeNode(Event<Node> event, ClusterState state) {
        super.observeNode(event, state);
        if (Nodes.affectsPlacement(event)) {
            globalJobs.forEach(this::reconcileLater);
        }
    }

    @Override
    protected void observeTask(Service service, Task task) {
        if (TaskStates.isTerminal(task) || !TaskStates.isDesired(task)) {
            reconcileLater(service.getId());
        }
    }

    @Override
    protected boolean mustRestart(ClusterState state, Task task) {
        if (!TaskStates.isDesired(task) || task.getStatus().getState() == TaskState.COMPLETE) {
            return false;
        }
        return TaskStates.isTerminal(task) || TaskStates.isEvicted(state, task);
    }

    @Override
    protected void restart(Transaction transaction, Instant now, Service service, Task task) {
        Node node = transaction.state().nodes().get(task.getNodeId());
        if (!JobRuns.isCurrent(service, task)) {
            retire(transaction, task);
        } else if (service.getSpec().hasGlobalJob() && (node == null || TaskStates.evictsTasks(node))) {
            TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
        } else {
            super.restart(transaction, now, service, task);
        }
    }

    @Override
    protected boolean reconcile(Transaction transaction, Instant now, Service service) {
        ClusterState state = transaction.state();
        for (SlotKey key : slots.of(service.getId())) {
            if (transaction.isFull()) {
                return false;
            }
            for (Task task : slots.tasks(state, key)) {
                if (!JobRuns.isCurrent(service, task)) {
                    retire(transaction, task);
                }
            }
        }
        if (!JobRuns.isActive(service)) {
            return true;
        }
        return service.getSpec().hasGlobalJob()
                ? reconcileGlobal(transaction, now, service)
                : reconcileReplicated(transaction, now, service);
    }

    /** Stops a task of an earlier iteration, unless it completed. */
    private static void retire(Transaction transaction, Task task) {
        if (task.getStatus().getState() != TaskState.COMPLETE) {
            TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
        }
    }

    private boolean reconcileReplicated(Transaction transaction, Instant now, Service service) {
        ReplicatedJob job = service.getSpec().getReplicatedJob();
        Set<Long> used = new HashSet<>();
        long running = 0;
        for (SlotKey key : slots.of(service.getId())) {
            List<Task> current = current(transaction.state(), service, key);
            if (!current.isEmpty()) {
                used.add(key.slot());
                running += isInProgress(current) ? 1 : 0;
            }
        }
        long missing = job.getTotalCompletions() > slotsMax
                ? 0
                : Math.min(job.getMaxConcurrent() - running, job.getTotalCompletions() - used.size());
        long number = 0;
        for (long i = 0; i < missing; i++) {
            while (used.contains(number)) {
                number++;
            }
            if (!fillSlot(transaction, now, service, new SlotKey(service.getId(), number, ""), TaskState.COMPLETE)) {
                return false;
            }
            used.add(number);
        }
        return true;
    }

    private boolean reconcileGlobal(Transaction transaction, Instant now, Service service) {
        List<Constraint> constraints =
                Constraints.of(service.getSpec().getTask().getPlacement());
        for (Node node : transaction.state().nodes().values()) {
            SlotKey key = new SlotKey(service.getId(), 0, node.getId());
            boolean fits = Nodes.isReady(node)
                    && node.getSpec().getAvailability() == Availability.ACTIVE
                    && Constraints.match(constraints, node)
                    && HostOptionSupport.fitsFirstTask(service.getSpec().getTask(), node);
            List<Task> current = current(transaction.state(), service, key);
            // An older task may have completed after its replacement was created, which finishes the slot.
            boolean done = current.stream().anyMatch(task -> task.getStatus().getState() == TaskState.COMPLETE);
            boolean open = current.isEmpty() || (!done && mayRetry(transaction.state(), service, current.getLast()));
            if (fits && open && !fillSlot(transaction, now, service, key, TaskState.COMPLETE)) {
                return false;
            }
        }
        return true;
    }

    /**
     * Returns whether to retry a task that was shut down because its node was lost or drained. If it terminated on its
     * own in the meantime, the restart policy decides.
     */
    private boolean mayRetry(ClusterState state, Service service, Task task) {
        return !TaskStates.isDesired(task)
                && (!TaskStates.terminatedOnItsOwn(task) || restarts.mayRestart(state, service, task));
    }

    private List<Task> current(ClusterState state, Service service, SlotKey key) {
        List<Task> current = new ArrayList<>();
        for (Task task : slots.tasks(state, key)) {
            if (JobRuns.isCurrent(service, task) && task.getDesiredState() != TaskState.REMOVE) {
                current.add(task);
            }
        }
        return current;
    }

    private static boolean isInProgress(List<Task> current) {
        return current.stream()
                .anyMatch(task -> TaskStates.isDesired(task) && task.getStatus().getState() != TaskState.COMPLETE);
    }
}
