package io.skep.control.service.orchestrator;

import io.skep.control.model.Loop;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.JobRuns;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Removes terminated tasks beyond the task history retention limit.
 *
 * <p>Tasks with desired state REMOVE that have terminated or never started are removed at once. History is trimmed in
 * batches: {@link #BATCH_DELAY} after the first change, or at once when {@link #BATCH_MAX} slots are waiting.
 *
 * <p>Some tasks are kept regardless of the limit, because other decisions depend on them. A terminated task that may
 * not be restarted occupies its slot; without it the slot would look empty or not yet updated. The predecessor of a
 * waiting replacement determines the restart delay. Where restart attempts are limited, the terminated tasks determine
 * how many are left. A deployment counts the failures of its stack's tasks.
 */
public final class TaskReaper implements Loop {
    static final Duration BATCH_DELAY = Duration.ofMillis(250);
    static final int BATCH_MAX = 1000;
    private static final int JUDGED_MIN = StackUpdates.CRASHES_MAX + 1;

    private final Slots slots;
    private final RestartSupervisor restarts;
    private final Set<String> toRemove = new LinkedHashSet<>();
    private final Set<SlotKey> dirty = new HashSet<>();
    private @Nullable Instant due;
    private boolean historyLimitChanged;

    public TaskReaper(ClusterState state, Slots slots, RestartSupervisor restarts) {
        this.slots = slots;
        this.restarts = restarts;
        for (Task task : state.tasks().values()) {
            consider(task, state);
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Task> task = event.as(Kind.TASK);
        if (task != null && task.after() != null) {
            // A task matters when it is created, and again when it terminates or is shut down.
            boolean waits = task.before() != null
                    && TaskStates.isDesired(task.object())
                    && !TaskStates.isTerminal(task.object());
            if (!waits) {
                consider(task.object(), state);
            }
            considerStart(task, state);
        }
        // Which tasks are kept beyond the limit depends on the service's version and on its last update.
        if (event.before() instanceof Service before
                && event.after() instanceof Service after
                && (!before.getSpecVersion().equals(after.getSpecVersion())
                        || (after.hasSchedule() && !before.getJobStatus().equals(after.getJobStatus()))
                        || !before.getUpdateStatus().equals(after.getUpdateStatus()))) {
            dirty.addAll(slots.of(after.getId()));
        }
        if (event.before() instanceof StackUpdate before
                && !before.hasFinishedAt()
                && !StackUpdates.isActive(state, before.getStack())) {
            StackUpdates.services(state, before.getStack()).forEach(service -> dirty.addAll(slots.of(service.getId())));
        }
        Event<Cluster> cluster = event.as(Kind.CLUSTER);
        if (cluster != null && cluster.after() != null && cluster.before() != null) {
            historyLimitChanged |= historyLimit(cluster.object()) != historyLimit(cluster.before());
        }
    }

    private void consider(Task task, ClusterState state) {
        if (isRemovable(task, state)) {
            toRemove.add(task.getId());
        }
        Service service = state.services().get(task.getServiceId());
        boolean isNew = task.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE;
        if (service != null && (TaskStates.isTerminal(task) || isNew || !TaskStates.isDesired(task))) {
            dirty.add(SlotKey.of(service, task));
        }
    }

    /** Once a replacement starts, the predecessors that it waited for can be removed. */
    private void considerStart(Event<Task> event, ClusterState state) {
        Task before = event.before();
        Service service = state.services().get(event.object().getServiceId());
        if (service != null
                && before != null
                && before.getDesiredState() == TaskState.READY
                && event.object().getDesiredState() != TaskState.READY) {
            dirty.add(SlotKey.of(service, event.object()));
        }
    }

    private static boolean isRemovable(Task task, ClusterState state) {
        int reached = task.getStatus().getStateValue();
        boolean unwanted = task.getDesiredStateValue() == TaskState.REMOVE_VALUE
                && (reached < TaskState.ASSIGNED_VALUE || reached >= TaskState.COMPLETE_VALUE);
        boolean lost = reached == TaskState.ORPHANED_VALUE
                && (task.getServiceId().isEmpty() || state.services().get(task.getServiceId()) == null);
        return unwanted || lost;
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        Iterator<String> ids = toRemove.iterator();
        while (ids.hasNext() && !transaction.isFull()) {
            Task task = transaction.state().tasks().get(ids.next());
            ids.remove();
            if (task != null && isRemovable(task, transaction.state())) {
                transaction.remove(Kind.TASK, task.getId());
            }
        }
        if (historyLimitChanged) {
            historyLimitChanged = false;
            for (Task task : transaction.state().tasks().values()) {
                consider(task, transaction.state());
            }
        }
        if (dirty.isEmpty()) {
            due = null;
        } else if (due == null && dirty.size() < BATCH_MAX) {
            due = now.plus(BATCH_DELAY);
        } else if (dirty.size() >= BATCH_MAX || (due != null && !now.isBefore(due))) {
            due = null;
            trimHistory(transaction);
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return due;
    }

    private void trimHistory(Transaction transaction) {
        Cluster cluster = transaction.state().cluster();
        if (cluster == null) {
            return;
        }
        Iterator<SlotKey> keys = dirty.iterator();
        while (keys.hasNext() && !transaction.isFull()) {
            SlotKey key = keys.next();
            keys.remove();
            Service service = transaction.state().services().get(key.serviceId());
            long limit = service == null ? -1 : limit(transaction.state(), service, cluster);
            if (service != null && service.hasSchedule()) {
                trimRuns(transaction, service, key, limit);
            } else if (service != null && limit >= 0 && slots.size(key) > limit) {
                trim(transaction, service, slots.tasks(transaction.state(), key), limit);
            }
        }
    }

    /** A scheduled job keeps the tasks of its kept runs, for their logs. The limit applies within each run. */
    private void trimRuns(Transaction transaction, Service job, SlotKey key, long limit) {
        Map<Long, List<Task>> runs = new TreeMap<>();
        for (Task task : slots.tasks(transaction.state(), key)) {
            if (task.getDesiredState() == TaskState.REMOVE) {
                // It is removed once it has stopped, and must not displace the task that did the work.
                continue;
            }
            if (JobRuns.isKept(job, task)) {
                runs.computeIfAbsent(task.getJobIteration().getIndex(), _ -> new ArrayList<>())
                        .add(task);
            } else if (TaskStates.isTerminal(task)) {
                transaction.remove(Kind.TASK, task.getId());
            }
        }
        if (limit >= 0) {
            runs.values().forEach(tasks -> trim(transaction, job, tasks, Math.max(1, limit)));
        }
    }

    private void trim(Transaction transaction, Service service, List<Task> tasks, long limit) {
        if (tasks.size() <= limit) {
            return;
        }
        List<Task> filling = restarts.current(transaction.state(), service, tasks);
        Task last = restarts.lastServingTask(transaction.state(), service, tasks);
        long surplus = tasks.size() - limit;
        int end = restarts.isUpdateAbandoned(transaction.state(), service, tasks) ? tasks.size() - 1 : tasks.size();
        for (int i = 0; i < end && surplus > 0; i++) {
            Task task = tasks.get(i);
            boolean awaited = i + 1 < tasks.size() && tasks.get(i + 1).getDesiredState() == TaskState.READY;
            if (!awaited
                    && !filling.contains(task)
                    && isHistory(task, service)
                    && !countsTowardMaxAttempts(task, tasks, last)) {
                transaction.remove(Kind.TASK, task.getId());
                surplus--;
            }
        }
        if (surplus > 0 && surplus < tasks.size() - limit) {
            // A task may have been kept only because of a later one that is gone now.
            List<Task> left = tasks.stream()
                    .filter(task -> transaction.state().tasks().get(task.getId()) != null)
                    .toList();
            trim(transaction, service, left, limit);
        }
    }

    /**
     * Returns whether a task is needed to count the remaining restart attempts: it terminated on its own, its version
     * may still be restarted, and at most the maximum number of attempts terminated after it. The order is that of the
     * status times, which the restart window also uses. It can differ from creation order, because a lost node reports
     * late.
     */
    private static boolean countsTowardMaxAttempts(Task task, List<Task> slot, Task servedLast) {
        long attempts = task.getSpec().getRestart().getMaxAttempts();
        if (attempts == 0 || !TaskStates.terminatedOnItsOwn(task)) {
            return false;
        }
        long later = 0;
        // After a rollback, the task that served last can be older than the newest one.
        boolean goesOn = TaskStates.sameVersion(task, slot.getLast()) || TaskStates.sameVersion(task, servedLast);
        boolean newer = false;
        for (Task other : slot) {
            if (other.getId().equals(task.getId())) {
                newer = true;
            } else if (TaskStates.sameVersion(task, other)) {
                int order = TaskStates.statusTime(other).compareTo(TaskStates.statusTime(task));
                later += TaskStates.terminatedOnItsOwn(other) && (order > 0 || (order == 0 && newer)) ? 1 : 0;
                goesOn |= TaskStates.isDesired(other);
            }
        }
        return goesOn && later <= attempts;
    }

    private static boolean isHistory(Task task, Service service) {
        boolean neverBegan = task.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE && !TaskStates.isDesired(task);
        return neverBegan || (TaskStates.isTerminal(task) && !isWorkDone(task, service));
    }

    /** Returns whether a task is a completion of the job's current iteration. Without it, the job would run again. */
    private static boolean isWorkDone(Task task, Service service) {
        return TaskStates.isJob(service)
                && task.getStatus().getState() == TaskState.COMPLETE
                && task.getJobIteration().getIndex()
                        == service.getJobStatus().getJobIteration().getIndex();
    }

    /** Returns how many tasks of a slot are kept, or a negative number for all. */
    private static long limit(ClusterState state, Service service, Cluster cluster) {
        long attempts = service.getSpec().getTask().getRestart().getMaxAttempts();
        long limit = attempts > 0 ? attempts + 1 : historyLimit(cluster);
        return limit >= 0 && limit < JUDGED_MIN && StackUpdates.active(state, service) != null ? JUDGED_MIN : limit;
    }

    private static long historyLimit(Cluster cluster) {
        return cluster.getSpec().getOrchestration().getTaskHistoryRetentionLimit();
    }
}
